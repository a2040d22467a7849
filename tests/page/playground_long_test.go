//go:build long

package page_test

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// playground returns the address of the playground beside the program under test, and builds it if make has not.
func playground(t *testing.T) string {
	t.Helper()
	dir := filepath.Dir(cluster.Binary(t))
	path := filepath.Join(dir, "playground.html")
	if _, err := os.Stat(path); err != nil {
		build := exec.Command("sh", "-c", `make -C ../.. playground && cp ../../.build/playground.html ../../.build/raftkv-sim.wasm "$0"`, dir)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	if info, err := os.Stat(path); err != nil || info.Size() > 14_000_000 {
		t.Fatalf("the playground may have 14 MB: %+v, %v", info, err)
	}
	return "file://" + path
}

// link returns the end of an address that opens a run.
func link(text string) string {
	var zipped bytes.Buffer
	w := zlib.NewWriter(&zipped)
	w.Write([]byte(text))
	w.Close()
	return "#run=" + url.QueryEscape(base64.StdEncoding.EncodeToString(zipped.Bytes()))
}

// share returns the run as a file and as a link.
func (p *tab) share() (text, link string) {
	p.t.Helper()
	p.click("[data-control=share]")
	p.wait(`document.querySelector('.share[open] pre')`)
	text = tell[string](p, `document.querySelector('.share pre').textContent`)
	link = tell[string](p, `document.querySelector('.share input').value`)
	p.pictureWithPhone("share")
	p.click(".share .close")
	return text, link
}

// A run with a button, a command, single steps and a rewind repeats from its link, and on the command line.
func TestPlayground(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#tab=console", "1280x720", "light")
	p.sees("leads group")
	t.Logf("a leader is shown after %.0f ms", tell[float64](p, "performance.now()"))
	p.sees("time, network and disks are simulated")
	p.sees("answers checked")
	p.fits()
	p.click(".console input")
	p.keys("SET a <b>\r")
	p.sees("SET a <b> OK")
	p.click("[data-button=cut]")
	p.sees("or by itself in")
	p.click("[data-control=play]")
	p.wait(`document.querySelector('[data-control=play]').textContent === 'Play'`)
	p.click("[data-control=step]")
	p.wait(`/^n\d → n\d: .*(AppendEntries|heartbeats|Vote)/.test(document.querySelector('.message')?.textContent)`)
	p.pictureWithPhone("step")

	// After a rewind to before the cut, another button replaces it.
	before, _ := p.share()
	at := regexp.MustCompile(`at (\S+)s: press/cut`).FindStringSubmatch(before)
	if at == nil {
		t.Fatalf("the run lacks the cut:\n%s", before)
	}
	p.choose(".transport input", at[1]+" * 1000 - 2")
	p.wait(`document.querySelector('.transport progress')`)
	p.wait(`document.querySelector('.transport input')`)
	p.click("[data-button=kill]")
	p.click("[data-control=play]")
	p.sees("in slow motion")
	text, address := p.share()
	history := regexp.MustCompile(`history [0-9a-f]{16}`).FindString(text)
	if history == "" || strings.Contains(text, "press/cut") || !strings.Contains(text, "press/kill") || !strings.Contains(text, "SET a <b>") {
		t.Fatalf("the run is:\n%s", text)
	}

	again := open(t, browser(t), address, "1280x720", "light")
	again.sees("The run repeated exactly: " + history)
	file := filepath.Join(t.TempDir(), "playground.scenario")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out := cluster.Must(t, "run", "--sim", "--out", t.TempDir(), file)
	if !strings.Contains(out, history) || strings.Contains(out, "may differ") {
		t.Errorf("the browser had %s, but the command says: %s", history, out)
	}

	for text, want := range map[string]string{
		"playground --build 00 --nodes 1 --seed 1\n":                 "This run is of build 00",
		"playground --build 00 --nodes 1 --seed 1\nend <b>11m</b>\n": `"<b>11m</b>": times ascend, up to 10m0s`,
		strings.Repeat("#", 10<<20):                                  "a run has up to 262144 bytes",
	} {
		tell[string](again, fmt.Sprintf("location.hash = %q", link(text)))
		again.sees(want)
	}
	tell[string](again, fmt.Sprintf("location.hash = %q", link("playground --build 00 --nodes 1 --seed 1\n")[:len("#run=")+5]))
	again.sees("it is incomplete")
}

// Five nodes start from a link. The log has their speed, which only an idle machine can show.
func TestPlaygroundWithFiveNodes(t *testing.T) {
	p := open(t, browser(t), playground(t)+link("playground --build 00 --nodes 5 --seed 1\n"), "1280x720", "light")
	p.sees("leads group")
	t.Logf("a leader is shown after %.0f ms", tell[float64](p, "performance.now()"))
	p.sees("n5")
	if tell[string](p, `document.querySelector('[data-control=play]').textContent`) == "Play" {
		p.click("[data-control=play]")
	}
	p.click(".transport .choice button:last-child")
	p.wait(virtualTime + " > 3000")
	start := tell[[]float64](p, "["+virtualTime+", performance.now()]")
	p.wait(virtualTime + " > 9000")
	end := tell[[]float64](p, "["+virtualTime+", performance.now()]")
	t.Logf("it runs at %.1f times real time", (end[0]-start[0])/(end[1]-start[1]))
	p.pictureWithPhone("five")
}
