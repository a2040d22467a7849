//go:build long

package page_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"raftkv/kv/ui/page"
	"raftkv/tests/cluster"
)

func TestEveryButton(t *testing.T) {
	s := play(t, "well")
	p := open(t, browser(t), serve(t, s, page.Options{}).URL, "1280x720", "light")
	var want []string
	for _, id := range []string{"kill", "freeze", "cut", "majority", "disk", "clock", "rule"} {
		button := "[data-button=" + id + "]"
		// The command line is told before one presses.
		p.hover(button)
		p.wait(fmt.Sprintf("document.querySelector('#tip code')?.textContent === document.querySelector(%q).dataset.command", button))
		p.click(button)
		p.wait(fmt.Sprintf("document.querySelector('%s.on')?.innerText.includes('or by itself in')", button))
		p.fits()
		p.click(button)
		p.wait(fmt.Sprintf("!document.querySelector('%s.on')", button))
		want = append(want, "press "+id, "press "+id)
	}
	if got := s.Commands(); !slices.Equal(got, want) {
		t.Errorf("the orders were %q", got)
	}
}

func (p *tab) hover(selector string) {
	p.t.Helper()
	at := p.middle(selector)
	if err := chromedp.Do(p.ctx, chromedp.MouseEvent("mouseMoved", at[0], at[1])); err != nil {
		p.t.Fatal(err)
	}
}

// A cell of the logs opens its entry, and the keys go from there to others.
func TestEntry(t *testing.T) {
	p := open(t, browser(t), serve(t, play(t, "well"), page.Options{}).URL, "1280x720", "light")
	p.click("[data-control=raft]")
	p.wait(`document.querySelector('.cell.committed bdi')?.textContent`)
	// The log grows while the button is down.
	const index = `document.querySelector('.cell.committed').dataset.index`
	at := p.middle(".cell.committed")
	for _, event := range []input.DispatchMouseEventType{"mousePressed", "mouseReleased"} {
		if err := chromedp.Do(p.ctx, chromedp.MouseEvent(event, at[0], at[1], chromedp.ButtonLeft, chromedp.ClickCount(1))); err != nil {
			t.Fatal(err)
		}
		p.wait(fmt.Sprintf("%s !== %q", index, tell[string](p, index)))
	}
	p.sees("written by n1, committed")
	first := tell[string](p, `document.querySelector('.entry b').textContent`)
	p.keys(kb.ArrowLeft)
	p.wait(fmt.Sprintf("document.querySelector('.entry b').textContent !== %q", first))
	p.keys(kb.Escape)
	p.wait(`!document.querySelector('.entry')`)
}

// A click on a node or link offers its faults, which are lines of the console.
func TestFaultMenus(t *testing.T) {
	s := play(t, "well")
	p := open(t, browser(t), serve(t, s, page.Options{}).URL, "1280x720", "light")
	p.click("[data-control=raft]")
	p.sees("n1 leads group 1 in term")
	p.fits()
	want := []string{"press suspend-traffic"}
	for _, x := range [][2]string{
		{"[data-node=n1] circle", "kill n1"}, {"[data-node=n1] circle", "pause n1"}, {"[data-node=n2] circle", "isolate n2"},
		{"[data-node=n3] circle", "campaign n3 1"}, {"[data-link='n2 n3']", "cut n2 n3"},
	} {
		p.click(x[0])
		p.click("[data-fault=" + strings.Fields(x[1])[0] + "]")
		want = append(want, x[1])
		cluster.Eventually(t, x[1], func() error {
			if got := s.Commands(); !slices.Equal(got, want) {
				return fmt.Errorf("the commands were %q", got)
			}
			return nil
		})
	}
}

// A gap tells its story.
func TestGap(t *testing.T) {
	p := open(t, browser(t), serve(t, play(t, "majority"), page.Options{}).URL, "1280x720", "light")
	p.wait(`document.querySelector('.axis canvas')?.width`)
	at := tell[[]float64](p, `(b => [b.right - 40, b.top + 40])(document.querySelector('.axis canvas').getBoundingClientRect())`)
	if err := chromedp.Do(p.ctx, chromedp.MouseEvent("mouseMoved", at[0], at[1])); err != nil {
		t.Fatal(err)
	}
	p.sees("nobody can get a majority of votes")
}

// A bar says who led which group, and what a term is.
func TestTerm(t *testing.T) {
	p := open(t, browser(t), serve(t, play(t, "well"), page.Options{}).URL, "1280x720", "light")
	p.wait(`document.querySelector('.axis canvas')?.width`)
	at := tell[[]float64](p, `(b => [b.right - 60, b.top + b.height * 0.65])(document.querySelector('.axis canvas').getBoundingClientRect())`)
	if err := chromedp.Do(p.ctx, chromedp.MouseEvent("mouseMoved", at[0], at[1])); err != nil {
		t.Fatal(err)
	}
	p.sees("Each election begins a new term")
}

func TestConsole(t *testing.T) {
	p := open(t, browser(t), serve(t, play(t, "well"), page.Options{}).URL+"/#tab=console", "1280x720", "light")
	p.wait(`document.querySelector('.console input')`)
	p.click(".console input")
	p.keys("PI" + kb.Tab)
	p.wait(`document.querySelector('.console input').value === 'PING'`)
	p.keys("\r")
	p.sees("PONG")
	p.keys("GET a\r")
	p.sees("you said GET a")
	p.keys(kb.ArrowUp + kb.ArrowUp)
	p.wait(`document.querySelector('.console input').value === 'PING'`)
	p.keys(kb.ArrowDown)
	p.wait(`document.querySelector('.console input').value === 'GET a'`)
}

// What one looks at stands in the address, and the arrow keys go from tab to tab.
func TestView(t *testing.T) {
	b := browser(t)
	url := serve(t, play(t, "well"), page.Options{}).URL
	p := open(t, b, url, "1280x720", "light")
	p.click("#tab-load")
	p.keys(kb.ArrowLeft)
	p.wait(`document.activeElement.id === 'tab-snapshots' && location.hash.includes('tab=snapshots')`)
	p.click(".choice button:last-child")
	p.sees("The last 10 minutes")
	p = open(t, b, url+"/"+tell[string](p, "location.hash"), "1280x720", "light")
	p.sees("The last 10 minutes")
	p.wait(`document.querySelector('#tab-snapshots[aria-selected=true]')`)
}

func TestProof(t *testing.T) {
	p := open(t, browser(t), serve(t, play(t, "rule"), page.Options{}).URL, "1024x640", "dark")
	p.sees("A wrong answer")
	p.click(".check .link")
	p.sees("Client 4 asks n1")
	p.sees("was told 7: this is wrong")
	p.sees("was never answered")
	p.wait(`document.querySelector('.proof').innerText.includes('You switched off the rule')`)
	p.keys(kb.Escape)
	p.wait(`!document.querySelector('dialog').open`)
}
