//go:build long

package page_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

const editorText = `document.querySelector('.scenarios textarea')?.value`

// edit replaces the editor's text.
func (p *tab) edit(text string) {
	p.t.Helper()
	p.wait(`document.querySelector('.scenarios textarea')`)
	const set = `(e => (e.value = %q, e.dispatchEvent(new Event('input'))))(document.querySelector('.scenarios textarea'))`
	tell[bool](p, fmt.Sprintf(set, text))
}

func (p *tab) reload() {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, chromedp.Reload()); err != nil {
		p.t.Fatal(err)
	}
}

func (p *tab) expectInEditor(after, want string) {
	p.t.Helper()
	p.wait(`document.querySelector('.scenarios textarea')`)
	if got := tell[string](p, editorText); got != want {
		p.t.Errorf("after %s the editor has %.40q, want %q", after, got, want)
	}
}

func TestTypedScenarioIsKept(t *testing.T) {
	const first, second = "# <b>Mine</b>\nSET x 1\n", "# Another\nSET y 2\n"
	for name, page := range map[string]func(*testing.T) string{"real": realPage, "playground": playground} {
		t.Run(name, func(t *testing.T) {
			p := openReal(t, page(t)+"#tab=scenarios")
			p.edit(first)
			p.reload()
			p.expectInEditor("a reload", first)

			p.choose(".scenarios select", `"stale-leader"`)
			p.wait(editorText + `.includes('isolate')`)
			p.edit(second)
			p.choose(".scenarios select", `"0"`)
			p.expectInEditor("editing a built-in scenario", first)
			if got := p.texts(".scenarios option")[:2]; !slices.Equal(got, []string{"yours 1: <b>Mine</b>", "yours 2: Another"}) {
				t.Fatalf("the list begins with %q", got)
			}
			p.picture(t.Name())

			p.click(".scenarios button")
			p.wait(stepEnded)
			p.reload()
			p.wait(stepEnded + " && " + headline("<b>Mine"))
			p.press("leave")
			p.expectInEditor("leaving it", first)
			p.choose(".scenarios select", `"1"`)
			p.expectInEditor("all that", second)
		})
	}
}

func TestScenarioOfALinkGoesIntoTheEditor(t *testing.T) {
	const text = "# Sent\nSET x 1\n"
	address := playground(t) + link(fmt.Sprintf("playground --build 00 --nodes 3 --seed 1\nscenario %q\n", text))
	p := open(t, browser(t), address, "1280x720", "light")
	p.wait(stepEnded)
	p.press("leave")
	p.click("#tab-scenarios")
	p.expectInEditor("leaving it", text)
}

func TestEditorExplainsMistakes(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#tab=scenarios", "1280x720", "light")
	p.edit("")
	p.click(".scenarios button")
	p.sees("The editor is empty")
	p.picture("editor-empty")

	p.edit(strings.Repeat("SET x 1\n", 39) + "wiat until " + strings.Repeat("long ", 40))
	p.click(".scenarios button")
	p.sees("scenario:40:")
	tell[int](p, `document.querySelector('.scenarios textarea').scrollTop = 10000`)
	p.wait(`(([numbers, text]) => numbers.textContent.endsWith('\n39\n40\n') && text.scrollTop > 0 && numbers.scrollTop === text.scrollTop
		&& getComputedStyle(numbers).font === getComputedStyle(text).font)(document.querySelector('.editor').children)`)
	p.fits()
	p.pictureWithPhone("editor-mistake")
}

// The newest command is readable together with a long error, although the card shares its row with two others.
func TestClientsCardWithAnError(t *testing.T) {
	const text = "SET x 1\nold = leader\nisolate $old\nwait until leader != $old\nat $old: GET x -> error CLUSTERDOWN\n"
	address := playground(t) + link(fmt.Sprintf("playground --build 00 --nodes 3 --seed 1\nscenario %q\n", text))
	p := open(t, browser(t), address, "1280x720", "light")
	p.wait(stepEnded)
	p.press("play")
	p.wait(`document.querySelector('.reply.bad')`)
	const heights = `[document.querySelector('.reply.bad').closest('li').offsetHeight, document.querySelector('.clients ol').clientHeight]`
	if h := tell[[]int](p, heights); h[0] > h[1] {
		t.Errorf("the row is %d pixels high, and the list %d", h[0], h[1])
	}
	p.pictureWithPhone("clients")
}

// The checker and the logs give the same time for a write.
func TestCheckerUsesTheClockOfTheLogs(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#stop=5&step=4", "1280x720", "light")
	p.wait(`document.querySelector('.verdict')`)
	verdict := tell[string](p, `document.querySelector('.verdict').textContent`)
	row := regexp.MustCompile(`([\d.]+)-[\d.]+ +client .*set\(x, B\)`).FindStringSubmatch(verdict)
	if row == nil {
		t.Fatalf("the verdict is: %s", verdict)
	}
	p.picture("checker")
	tell[bool](p, `!import('base/store.js').then(m => { window.known = m.known; })`)
	p.wait("window.known")
	sent := tell[float64](p, `known.live.scenario.exchanges.find(e => e.command === 'SET x B').sent_us % 60e6 / 1e6`)
	if called, err := strconv.ParseFloat(row[1], 64); err != nil || called < sent-0.002 || called > sent+0.002 {
		t.Errorf("SET x B was sent at %.3f s, but the verdict is: %s", sent, verdict)
	}
}
