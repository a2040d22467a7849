//go:build long

package page_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// Leaving the Raft view for another run adds no input to that run.
func TestNewRunHasNoStrayInput(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#raft=1", "1280x720", "light")
	for _, to := range []struct{ hash, shows string }{{"#stop=1", stepEnded}, {"#tab=events", `document.querySelector('.events')`}} {
		p.visit("#raft=1")
		p.wait(`document.querySelector('.replica.leads') && !document.querySelector('.tour') && ` + virtualTime + ` > 4000`)
		p.visit("#stop=1")
		p.wait(stepEnded)
		p.visit(to.hash)
		p.wait(to.shows)
		if text, _ := p.share(); strings.Contains(text, "-traffic") {
			t.Errorf("the run of %s is:\n%s", to.hash, text)
		}
	}
}

// A link opens with the sender's view and inputs. The notice about it lasts until the recipient acts.
func TestSharedLink(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#raft=1", "1280x720", "light")
	p.wait(`document.querySelector('.replica.leads') && ` + virtualTime + ` > 4000`)
	p.typeLine("SET x 1")
	p.wait(`/SET x 1\s+OK/.test(document.querySelector('.clients').innerText)`)
	sent, address := p.share()

	again := open(t, browser(t), address, "1280x720", "light")
	again.sees("The run repeated exactly")
	if text := tell[string](again, "document.body.innerText"); !strings.Contains(text, "leads group 3") || !again.has(".raftlog") {
		t.Fatalf("the link shows: %s", text)
	}
	again.picture("link")
	again.typeLine("SET x 2")
	again.sees("A client sends SET x 2")
	if again.has(".notice") {
		t.Errorf("the changed run has the notice %q", again.texts(".notice"))
	}

	_, hash, _ := strings.Cut(address, "#")
	again.visit(hash)
	again.sees("The run repeated exactly")
	inputs := regexp.MustCompile(`(?s)\nat .*\nend `)
	if got, _ := again.share(); inputs.FindString(got) != inputs.FindString(sent) {
		t.Errorf("the run\n%s\nbecame\n%s", sent, got)
	}
}

// The browser's Back leaves the Raft view, and keeps the run.
func TestBrowserBackFromTheRaftView(t *testing.T) {
	p := open(t, browser(t), playground(t)+link("playground --build 00 --nodes 3 --seed 1\nend 4s\n"), "1280x720", "light")
	p.wait(virtualTime + " > 3400") // the replay has ended
	entries := tell[int](p, "history.length")
	p.click("[data-control=raft]")
	p.typeLine("SET x 1")
	p.sees("A client sends")
	if added := tell[int](p, "history.length") - entries; added != 1 {
		t.Fatalf("the browser's history has %d new entries", added)
	}
	tell[bool](p, "!history.back()")
	p.sees("Kill the leader")
	if lines, _ := p.savedCommands(); len(lines) != 1 {
		t.Errorf("the run has %q", lines)
	}
}

func TestClockInThePast(t *testing.T) {
	p := open(t, browser(t), playground(t)+link("playground --build 00 --nodes 3 --seed 1\nend 3.45s\n"), "1280x720", "light")
	p.wait(virtualTime + " > 3400") // the replay has ended
	p.callStepping("lookAt(3330)")
	p.wait(`document.querySelector('.transport time').textContent.includes(' of ')`)
	if got := p.texts(".transport time")[0]; got != "3.330 s of 3.450 s" {
		t.Errorf("the clock reads %q", got)
	}
	p.picture("clock")
}

func TestUnknownScenarioInALink(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#scenario=stale-lader", "1280x720", "light")
	p.sees("The simulation has stopped")
	text := tell[string](p, "document.body.innerText")
	if !strings.Contains(text, `unknown scenario "stale-lader"; did you mean stale-leader?`) || strings.Contains(text, "WebAssembly") {
		t.Errorf("the page says: %s", text)
	}
	p.picture("unknown-scenario")
	p.press("leave")
	p.sees("Kill the leader")
}

// The playground of release 1.5.0 has written the file and the link.
func TestRunOfAnEarlierRelease(t *testing.T) {
	const file = "testdata/1.5.0.scenario"
	hash, err := os.ReadFile("testdata/1.5.0.link")
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	p := open(t, browser(t), playground(t)+strings.TrimSpace(string(hash)), "1280x720", "light")
	p.sees("Its history differs from the recorded one")
	p.click("[data-control=raft]")
	p.wait(`document.querySelector('.replica.down') && /SET x 1\s+OK/.test(document.querySelector('.clients').innerText)`)
	got, _ := p.share()
	for _, input := range commandInput.FindAllString(string(want), -1) {
		if !strings.Contains(got, input) {
			t.Errorf("the run lacks %q:\n%s", input, got)
		}
	}
	cluster.Must(t, "run", "--sim", "--out", t.TempDir(), file)
}
