//go:build long

package page_test

import (
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"

	"raftkv/tests/cluster"
)

// TestWalkThrough does the main steps of the walk-through in docs/watching.md. With -count it repeats them.
func TestWalkThrough(t *testing.T) {
	t.Run("real", func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{"--enable-faults=true"}})
		port := cluster.FreePorts(t, 1)
		ui := cluster.StartCommand(t, "ui", "--data", c.Dir(), "--ui-port", fmt.Sprint(port))
		defer func() {
			ui.Signal(os.Interrupt)
			if out, err := ui.Wait(); err != nil {
				t.Errorf("raftkv ui: %v: %s", err, out)
			}
		}()
		address := fmt.Sprint("http://127.0.0.1:", port)
		cluster.Eventually(t, "the page is served", func() error {
			response, err := http.Get(address)
			if err == nil {
				response.Body.Close()
			}
			return err
		})
		p := open(t, browser(t), address, "1280x720", "light")
		p.mu.Lock()
		p.offline, p.refused = true, true // a scenario's page ends before the browser has left it
		p.mu.Unlock()
		p.walkThrough(`/rebuilt its keys|no clear gain/`) // a busy machine distorts the times, and the page says so
	})
	t.Run("playground", func(t *testing.T) {
		p := open(t, browser(t), playground(t), "1280x720", "light")
		p.click(".transport .choice button:last-child")
		p.walkThrough(`/replayed: \d{1,3} with a snapshot, \d{1,3}(,\d{3})? without/`)
	})
}

// press clicks on a button of the cluster as soon as it is enabled.
func (p *tab) press(id string) {
	p.t.Helper()
	p.click(fmt.Sprintf("[data-button=%s]:not([aria-disabled=true], :disabled)", id))
}

// choose sets an input to the value of an expression.
func (p *tab) choose(selector, value string) {
	p.t.Helper()
	tell[bool](p, fmt.Sprintf(`(s => (s.value = %s, s.dispatchEvent(new Event('change'))))(document.querySelector(%q))`, value, selector))
}

// pictureWithPhone is picture, also on a phone's width, which the page must not exceed.
func (p *tab) pictureWithPhone(name string) {
	p.t.Helper()
	p.picture(name)
	p.show("390x1700", "light")
	p.wait(`innerWidth === 390 && document.documentElement.scrollWidth <= innerWidth`)
	p.picture(name + "-phone")
	p.show("1280x720", "light")
	p.wait(`innerWidth === 1280`)
}

func (p *tab) walkThrough(raceResult string) {
	p.sees("every one of them was right")
	p.press("kill")
	p.sees("in slow motion")
	p.sees("or by itself in")
	p.press("kill")
	p.sees("Kill the leader")

	p.click("#tab-snapshots")
	p.press("race")
	p.wait(raceResult + ".test(document.body.innerText)")
	p.pictureWithPhone("race")

	p.click("#tab-load")
	p.press("hot")
	p.sees("The hot spot was cured")
	p.pictureWithPhone("hot-spot")
	p.sees("every one of them was right")

	p.playScenario("figure-8", "c's last entry has the higher term")
	p.playScenario("lost-reply", "The group remembers the reply")
	p.press("leave")
	p.sees("Kill the leader")
}

// playScenario steps through a built-in scenario, which must show a caption and pass.
func (p *tab) playScenario(name, caption string) {
	p.t.Helper()
	p.click("#tab-scenarios")
	p.wait(`document.querySelector('.scenarios select')`)
	p.choose(".scenarios select", strconv.Quote(name))
	p.click(".scenarios button")
	const ready, verdict = `document.querySelector('[data-button=step]:enabled')`, `document.querySelector('.scenario')?.dataset.verdict`
	const current = `document.querySelector('.scenario .current')`
	p.wait(ready)
	p.fits()
	captioned := false
	for tell[bool](p, "!"+verdict) {
		tell[bool](p, "!!(window.stepped = "+current+")")
		p.press("step")
		p.wait(verdict + " || " + ready + " && window.stepped !== " + current)
		p.picture(name + "-" + tell[string](p, current+"?.textContent.slice(0, 12) ?? 'end'"))
		captioned = captioned || tell[bool](p, fmt.Sprintf(`document.querySelector('.caption').textContent.includes(%q)`, caption))
	}
	p.pictureWithPhone(name)
	if got := tell[string](p, verdict); got != "correct" || !captioned {
		p.t.Errorf("%s is %s, and has shown its caption: %v; %s", name, got, captioned, tell[string](p, "document.body.innerText"))
	}
}
