//go:build long

package page_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"raftkv/tests/cluster"
)

// pageOfUp returns the address of the page of `raftkv up`, whose number of groups grows with its nodes.
func pageOfUp(t *testing.T) string {
	port := cluster.FreePorts(t, 1)
	up := cluster.StartCommand(t, "up", "--data", filepath.Join(t.TempDir(), "data"), "--ports", "auto", "--min-free=1mb",
		"--ui-port", fmt.Sprint(port))
	t.Cleanup(func() {
		up.Signal(os.Interrupt)
		if out, err := up.Wait(); err != nil {
			t.Errorf("raftkv up: %v: %s", err, out)
		}
	})
	return awaitPage(t, port)
}

// After each experiment, the figures of the headline are those of the chart, and the test clients load all nodes evenly again.
func TestHeadlineAgreesWithChartAfterEachExperiment(t *testing.T) {
	const shares = `.bars :is(.before, .after) em`
	for _, x := range []struct {
		button, tab string
		headline    string // its groups are figures
		chart       string // selects the chart's figures
		nodes       int
	}{
		{"race", "snapshots", `(?:as fast|this time): ([\d.]+ m?s) (?:instead of|with it,) ([\d.]+ m?s)`, `.race p b:last-child`, 3},
		{"away", "snapshots", `^(n\d) was away too long for the log, so it received`, `.newest b`, 3},
		{"hot", "load", `resolved: the busiest node's share fell from (\d+%) to (\d+%)`, shares, 3},
		{"hot-key", "load", `One key was hot: at the peak n\d served (\d+%)`, shares, 3},
		{"add", "load", `n4 took its share: (\d+%)`, `.bars > :last-child .after em`, 4},
	} {
		t.Run(x.button, func(t *testing.T) {
			p := openReal(t, pageOfUp(t))
			p.sees("every one of them was right")
			p.openTab("load")
			p.awaitEvenLoad(3) // the balancer knows the test clients' keys, as when a visitor has looked at the page first
			p.openTab(x.tab)
			p.press(x.button)
			pressed := fmt.Sprintf(`document.querySelector('[data-button=%s]').ariaPressed`, x.button)
			p.wait(pressed + ` === 'true'`)
			p.wait(pressed + ` === 'false'`)

			// Trouble on a busy machine displaces the result from the headline into the tab.
			said := tell[string](p, `document.querySelector('.says').textContent.trim() || document.querySelector('h1').textContent`)
			figures := regexp.MustCompile(x.headline).FindStringSubmatch(said)
			if figures == nil {
				t.Fatalf("the page says %q", said)
			}
			cluster.Eventually(t, "the chart has the headline's figures", func() error { // the nodes' state is a poll behind the experiment
				drawn := p.texts(x.chart)
				for _, figure := range figures[1:] {
					if !slices.ContainsFunc(drawn, func(other string) bool { return sameFigure(figure, other) }) {
						return fmt.Errorf("the page says %q, but its chart has %q", said, drawn)
					}
				}
				return nil
			})
			p.fits()
			p.picture(x.button + "-result")

			p.openTab("load")
			p.awaitEvenLoad(x.nodes)
			p.sees("every one of them was right")
			p.picture(x.button + "-afterwards")
		})
	}
}

func (p *tab) openTab(name string) {
	p.t.Helper()
	if selected := "#tab-" + name + "[aria-selected=true]"; !p.has(selected) { // a second click closes it
		p.click("#tab-" + name)
		p.wait(fmt.Sprintf("document.querySelector(%q)", selected))
	}
}

func (p *tab) texts(selector string) []string {
	p.t.Helper()
	return tell[[]string](p, fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.textContent.trim())`, selector))
}

// sameFigure compares two texts, and durations by their value, which the headline rounds more than the chart.
func sameFigure(a, b string) bool {
	x, errX := time.ParseDuration(strings.ReplaceAll(a, " ", ""))
	y, errY := time.ParseDuration(strings.ReplaceAll(b, " ", ""))
	return a == b || errX == nil && errY == nil && (x-y).Abs() <= x/10
}

// awaitEvenLoad waits until the bars "now" have been about equally high for some seconds. The time allowed is that for which the result
// of an experiment stays in the headline.
func (p *tab) awaitEvenLoad(nodes int) {
	p.t.Helper()
	const allowed, steady, margin = 20 * time.Second, 5 * time.Second, 0.45
	even := 100 / float64(nodes)
	isUneven := func(text string) bool {
		share, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
		return err != nil || math.Abs(share-even) > margin*even
	}
	began := time.Now()
	for since := began; time.Since(since) < steady; {
		now := p.texts(".bars .now em")
		if len(now) != nodes || slices.ContainsFunc(now, isUneven) {
			since = time.Now()
		}
		if since.Sub(began) > allowed {
			p.t.Fatalf("the shares of the nodes are %q, under the headline %q", now, p.texts("h1"))
		}
		if err := chromedp.Do(p.ctx, chromedp.Sleep(250*time.Millisecond)); err != nil { // the interval of the scenes
			p.t.Fatal(err)
		}
	}
}
