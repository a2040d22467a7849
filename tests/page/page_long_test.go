//go:build long

package page_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"raftkv/kv/ui/page"
	"raftkv/tests/page/stage"
)

// held is a stage that takes its time for orders.
type held struct {
	*stage.Stage
	goOn chan struct{}
}

func (h held) Press(ctx context.Context, button string) error {
	<-h.goOn
	return h.Stage.Press(ctx, button)
}

// Who opens the page when a leader has died sees what happened, and breaks more.
func TestPage(t *testing.T) {
	b := browser(t)
	s := play(t, "killed") // the leader comes back by itself: the browser must not begin only now
	h := held{s, make(chan struct{})}
	p := open(t, b, serve(t, h, page.Options{}).URL, "1280x720", "light")
	p.sees("n1 died")
	p.sees("answers checked")
	p.sees("Writes median 4.2 ms p99 12 ms")
	p.fits()

	p.wait(`document.querySelector('.axis .fill')`)
	tell[bool](p, `document.querySelector('.axis .fill').focus() ?? true`)
	p.keys(kb.ArrowLeft) // to the newest trouble, which left clients without answers
	// A key of chromedp presses the film's first button, too, which no browser does.
	if tell[bool](p, `document.activeElement.dispatchEvent(new KeyboardEvent('keydown', {key: 'Enter', bubbles: true, cancelable: true}))`) {
		t.Error("Enter plays the film, and presses its first button")
	}
	p.wait(`document.querySelector('.film').open`)
	p.sees("hears from n1 for the last time")
	p.keys(kb.Escape)
	p.wait(`!document.querySelector('.film').open`)

	p.click("[data-button=disk]")
	p.sees("Slow a disk …") // it was heard, though nothing has happened yet
	close(h.goOn)
	p.sees("Let the disk be fast")
	p.sees("or by itself in")
	p.click("[data-button=majority]")
	p.sees("something is broken already: heal it first")
	p.click(".switch")
	p.sees("Test clients are off")

	p.click(".follow input")
	p.keys("INCR visits\r")
	p.sees("2 of 3, a majority")
	p.keys(kb.Escape)
	p.wait(`!document.querySelector('.film').open`)

	p.click("#tab-console")
	p.wait(`document.activeElement.matches('.console input')`)
	p.keys("SET a <b>\r")
	p.sees("you said SET a <b>")
	if got := s.Commands(); !slices.Equal(got, []string{"press disk", "press majority", "traffic false", "INCR visits", "SET a <b>"}) {
		t.Errorf("the orders were %q", got)
	}
}

// Keys, commands and reasons are what users write; none of it may become part of the page.
func TestTextIsNeverMarkup(t *testing.T) {
	p := open(t, browser(t), serve(t, play(t, "hostile"), page.Options{}).URL, "1280x720", "dark")
	whole := fmt.Sprintf("document.querySelector(%%q)?.textContent.includes(%q)", stage.Hostile)
	p.wait(fmt.Sprintf(whole, "h1"))
	p.click("#tab-events")
	p.wait(fmt.Sprintf(whole, ".events"))
	p.click("#tab-load")
	p.wait(fmt.Sprintf(whole, ".says"))
	p.click("[data-part=keys]")
	p.wait(fmt.Sprintf(whole, ".keys"))
	p.click(".check .link")
	p.wait(fmt.Sprintf(whole, "dialog"))
	if n := tell[int](p, `document.querySelectorAll('img, script:not([src])').length + (window.broken ?? 0)`); n != 0 {
		t.Error("a text became markup")
	}
}
