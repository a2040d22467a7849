//go:build long

package page_test

import (
	"fmt"
	"net/http"
	"os"
	"testing"

	"raftkv/tests/cluster"
)

// TestWalkThrough takes the tour after a failover and the race of two restarts. At each step of a scenario it
// compares the Raft view with the replicas.
func TestWalkThrough(t *testing.T) {
	t.Run("real", func(t *testing.T) {
		p := openReal(t, realPage(t))
		p.sees("key/value store on Raft")
		p.walkThrough()
		p.press("tour")
		p.takeTour()
		p.playScenario("stale-leader")
		p.press("leave")
		p.sees("Kill the leader")
	})
	t.Run("playground", func(t *testing.T) {
		p := open(t, browser(t), playground(t), "1280x720", "light")
		p.sees("Kill the leader")
		t.Logf("a leader is shown after %.0f ms", tell[float64](p, "performance.now()"))
		p.click(".transport .choice button:last-child")
		p.press("kill")
		p.click(".offer")
		p.takeTour()
		p.playScenario("stale-leader")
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

func (p *tab) walkThrough() {
	p.sees("every one of them was right")
	p.press("kill")
	p.sees("See the election")
	p.sees("or by itself in")
	p.press("kill")
	p.sees("Kill the leader")

	p.click("#tab-snapshots")
	p.press("race")
	p.wait(`/rebuilt its keys|no clear gain/.test(document.body.innerText)`) // a busy machine distorts the times, and the page says so
	p.pictureWithPhone("race")
	p.sees("every one of them was right")
}

// realPage returns the address of the page of a new cluster.
func realPage(t *testing.T) string {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: []string{"--enable-faults=true"}})
	port := cluster.FreePorts(t, 1)
	ui := cluster.StartCommand(t, "ui", "--data", c.Dir(), "--ui-port", fmt.Sprint(port))
	t.Cleanup(func() {
		ui.Signal(os.Interrupt)
		if out, err := ui.Wait(); err != nil {
			t.Errorf("raftkv ui: %v: %s", err, out)
		}
	})
	return awaitPage(t, port)
}

// awaitPage returns the address of a page once it is served.
func awaitPage(t *testing.T, port int) string {
	address := fmt.Sprint("http://127.0.0.1:", port)
	cluster.Eventually(t, "the page is served", func() error {
		response, err := http.Get(address)
		if err == nil {
			response.Body.Close()
		}
		return err
	})
	return address
}

func openReal(t *testing.T, address string) *tab {
	p := open(t, browser(t), address, "1280x720", "light")
	p.mu.Lock()
	p.offline, p.refused = true, true // a scenario's page ends before the browser has left it
	p.mu.Unlock()
	return p
}
