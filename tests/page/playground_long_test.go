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
	if info, err := os.Stat(path); err != nil || info.Size() > 15_500_000 {
		t.Fatalf("the playground may have 15.5 MB: %+v, %v", info, err)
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
	p.wait(`decodeURIComponent(document.querySelector('.share [download="NOTICES.txt"]').href).includes('Mozilla Public License')`)
	p.pictureWithPhone("share")
	p.click(".share .close")
	return text, link
}

// stepUntil clicks "Next event" until an expression holds, and returns the headlines.
func (p *tab) stepUntil(expression string) (events []string) {
	p.t.Helper()
	for {
		p.wait(`document.querySelector('[data-control=step]:enabled') && document.querySelector('.guide')`)
		events = append(events, tell[string](p, `document.querySelector('h1').textContent`))
		if tell[bool](p, "!!("+expression+")") || len(events) > 60 {
			return events
		}
		p.click("[data-control=step]")
	}
}

// stepThroughFailover kills the leader of a paused run from its menu.
func (p *tab) stepThroughFailover() {
	p.t.Helper()
	old := tell[string](p, `document.querySelector('.replica.leads').dataset.node`)
	p.click(".replica.leads circle")
	p.click("[data-fault=kill]")
	p.stepUntil(`document.querySelector('.replica.down')`)
	if !tell[bool](p, fmt.Sprintf(`document.querySelector('[data-node=%s].down') && !document.querySelector('.replica.leads')`, old)) {
		p.t.Errorf("%s is not drawn as down, or a leader is drawn", old)
	}
	if events := p.stepUntil(`document.querySelector('.replica.leads')`); len(events) > 14 {
		p.t.Errorf("an election takes these steps: %q", events)
	}
	p.click("[data-control=back]")
	p.sees("votes for")
	p.click(".raftevents .current .chip")
	p.wait(`/RequestVote.*lastLogTerm.*answers yes/s.test(document.querySelector('.message')?.innerText)`)
	p.fits()
	p.pictureWithPhone("message")
}

// A run with a command, faults, single steps and an action in the past repeats from its link, and on the command line.
func TestPlayground(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#tab=console", "1280x720", "light")
	p.sees("answers checked")
	p.fits()
	p.click(".switch")
	p.sees("Test clients are off")
	p.click("[data-control=play]")
	p.wait(`document.querySelector('[data-control=play]').textContent === 'Play'`)

	// A command waits while the run is paused, and is stepped through in the group of its key.
	p.click(".console input")
	p.keys("SET a <b>\r")
	p.wait(`document.querySelector('.reply.waits')`)
	events := strings.Join(p.stepUntil(`!document.querySelector('.reply.waits')`), " ")
	if !regexp.MustCompile(`appends entry .*stores entry .*commits entry .*reply: OK`).MatchString(events) {
		t.Errorf("the steps of a write are: %s", events)
	}
	p.stepThroughFailover()

	// Looking back replays nothing. An action there replaces the kill.
	before, _ := p.share()
	at := regexp.MustCompile(`at (\S+)s: command {"line":"kill`).FindStringSubmatch(before)
	if at == nil {
		t.Fatalf("the run lacks the kill:\n%s", before)
	}
	look := `(s => (s.value = %s * 1000 - 1, s.dispatchEvent(new Event('input'))))(document.querySelector('.transport input'))`
	tell[bool](p, fmt.Sprintf(look, at[1]))
	if !tell[bool](p, `!document.querySelector('.replica.down, .transport progress') && !!document.querySelector('.replica.leads')`) {
		t.Errorf("the past is not shown at once: %s", tell[string](p, "document.body.innerText"))
	}
	p.press("overview")
	p.press("cut")
	p.wait(`document.querySelector('.transport progress')`)
	p.wait(`document.querySelector('.transport input')`)
	p.stepUntil("true")
	p.press("overview")
	p.click("[data-control=play]")
	p.sees("or by itself in")
	text, address := p.share()
	history := regexp.MustCompile(`history [0-9a-f]{16}`).FindString(text)
	if history == "" || strings.Contains(text, "kill") || !strings.Contains(text, "press/cut") || !strings.Contains(text, "SET a <b>") {
		t.Fatalf("the run is:\n%s", text)
	}

	again := open(t, browser(t), address, "1280x720", "light")
	again.sees("The run repeated exactly: " + history)
	again.sees("SET a <b> OK")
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
		"playground --build 00 --nodes 1 --seed 1\nend <b>11m</b>\n": `"<b>11m</b>": expected a duration from 0s to 10m0s`,
		strings.Repeat("#", 10<<20):                                  "a run has up to 262144 bytes",
	} {
		tell[string](again, fmt.Sprintf("location.hash = %q", link(text)))
		again.sees(want)
	}
	tell[string](again, fmt.Sprintf("location.hash = %q", link("playground --build 00 --nodes 1 --seed 1\n")[:len("#run=")+5]))
	again.sees("it is incomplete")
}

func TestPlaygroundWithFiveNodes(t *testing.T) {
	p := open(t, browser(t), playground(t)+link("playground --build 00 --nodes 5 --seed 1\n"), "1280x720", "light")
	p.sees("leads group")
	p.click("[data-control=raft]")
	p.wait(`document.querySelectorAll('.replica').length === 5`)
	p.fits()
	p.pictureWithPhone("five")
}
