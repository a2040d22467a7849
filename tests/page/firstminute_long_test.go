//go:build long

package page_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFailureToLoadIsShown(t *testing.T) {
	file, err := os.ReadFile(strings.TrimPrefix(playground(t), "file://"))
	if err != nil {
		t.Fatal(err)
	}
	_, host, _ := bytes.Cut(file, []byte(`id="host"`))
	copy(host[bytes.IndexByte(host, '>')+1:], "damaged")
	path := filepath.Join(t.TempDir(), "playground.html")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, hash := range []string{"", "#stop=1"} {
		open(t, browser(t), "file://"+path+hash, "1280x720", "light").sees("it could not be loaded (TypeError")
	}
}

// The times are virtual, so the bounds hold on any machine.
func TestLatencyOfSlowFollowersAndDistance(t *testing.T) {
	p := open(t, browser(t), playground(t), "1280x720", "light")
	expect := func(kind string, least, most float64) {
		t.Helper()
		ms := tell[float64](p, fmt.Sprintf(`parseFloat(document.querySelector('[data-latency=%s] b').textContent)`, kind))
		if ms < least || ms > most {
			t.Errorf("%s take %v ms: %s", kind, ms, tell[string](p, "document.body.innerText"))
		}
	}
	p.sees("simulated times")
	p.press("follower")
	p.sees("1 slow follower: writes to group 1 take")
	expect("writes", 0.1, 20)
	p.fits()
	p.press("follower-second")
	p.sees("2 slow followers: writes to group 1 take")
	expect("writes", 100, 400)
	p.press("follower-second")
	p.sees("1 slow follower")
	p.press("follower")
	p.press("distance")
	p.sees("20 ms apart: writes")
	expect("writes", 40, 100)
	expect("reads", 40, 100)
}

// One rehearsal goes step by step, and the other hurries. They end with the same inputs and the same history.
func TestRehearsalRepeats(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#stop=1", "1280x720", "light")
	p.wait(stepEnded)
	for step := 1; step <= 5; step++ {
		p.click(nextButton)
		p.wait(fmt.Sprintf("/Step %d /.test(%s) && %s", step, stepTitle, stepEnded))
	}
	first, _ := p.share()
	p.press("try")
	p.keys("\r")
	p.typeLine("at n2: GET x")
	p.typeLine("at n3: GET x")
	p.sees("you → n3")
	p.stepUntil(`!document.querySelector('.reply.waits')`)
	p.wait(`/Off script.*you → n2\s+GET x\s+1\s+[\d.]+ ms\s+you → n3\s+GET x\s+1\s/s.test(document.body.innerText)`)
	p.click(nextButton)
	p.wait(fmt.Sprintf("/Step 5 /.test(%s) && %s", stepTitle, stepEnded))
	if second, _ := p.share(); first != second {
		t.Errorf("the rehearsals differ:\n%s\n%s", first, second)
	}
}

// A write survives its leader if its entry is drawn on a link, and is lost if the links are empty.
func TestMessagesInFlightTellTheOutcome(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#stop=1", "1280x720", "light")
	const flying = `[...document.querySelectorAll('.packet.rests')].filter(m => /entry/.test(m.textContent)).length`
	const copies = `[...document.querySelectorAll('.row.running .cell > bdi')].filter(c => c.textContent === 'SET x 2').length`
	for _, want := range []int{2, 0} {
		p.wait(stepEnded)
		leader := tell[string](p, `document.querySelector('.replica.leads').dataset.node`)
		p.typeLine("at " + leader + ": SET x 2")
		p.sees("A client sends")
		p.stepUntil(`/appends/.test(document.querySelector('h1').textContent)`)
		if want == 0 {
			p.typeLine("isolate " + leader)
			// The list of events has the fault before the picture advances to it.
			p.wait(`/is cut off/.test(document.querySelector('h1').textContent)`)
		}
		drawn := tell[int](p, flying)
		p.typeLine("kill " + leader)
		p.sees(leader + " is down")
		p.stepUntil(`document.querySelector('.replica.down') && document.querySelector('.replica.leads')`) // not the old leader
		if stored := tell[int](p, copies); drawn != want || stored != want {
			t.Errorf("%d messages were drawn, and %d followers have the entry; want %d", drawn, stored, want)
		}
		p.click(nextButton)
	}
}
