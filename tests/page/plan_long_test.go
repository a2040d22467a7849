//go:build long

package page_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// planRow matches a row of the plan for five minutes: its name, the end of its link, and what to press.
var planRow = regexp.MustCompile(`(?m)^\| \[([^]]+)\]\(http://127\.0\.0\.1:8000/([^)]*)\) \| ([^|]+) \|`)

// clientsHaveRun matches 400 or more checked answers, which take longer than two polls. The page dates a death by the node's last
// poll, and says "Nothing was lost" only if the test clients ran before that.
const clientsHaveRun = `(?:[4-9]\d\d|\d,\d{3}) answers checked`

// planShows has, for each row, a regular expression for the page's text after the link and after each press.
var planShows = map[string][]string{
	"Failover":             {clientsHaveRun + ` every one of them was right`, `Nothing was lost.*or by itself in`, `Kill the leader`},
	"The race of restarts": {`(times as fast|no clear gain|Entries that n\d replayed).*A node that restarts.*` + shownAt["Snapshots"][5]},
	"A hot spot":           {shownAt["Sharding"][1], shownAt["Sharding"][2]},
	"A lost write": {
		shownAt["Log filter"][3], shownAt["Log filter"][4], shownAt["Log filter"][5], `lines kept`, `logfilter --why.*both won; n\d voted twice`,
	},
}

// TestPlanForFiveMinutes opens each link of the plan in a new tab, and presses what the plan says. -v logs the waits and words.
func TestPlanForFiveMinutes(t *testing.T) {
	course, err := os.ReadFile("../../docs/course.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := planRow.FindAllStringSubmatch(string(course), -1)
	if len(rows) != len(planShows) {
		t.Fatalf("the plan has %d rows, want %d", len(rows), len(planShows))
	}
	for name, page := range map[string]func(*testing.T) string{"real": realPage, "playground": playground} {
		t.Run(name, func(t *testing.T) {
			address := page(t)
			for _, row := range rows {
				t.Run(row[1], func(t *testing.T) { followPlan(t, address+row[2], planButtons(t, row[3]), planShows[row[1]]) })
			}
		})
	}
}

// planButtons returns the ids of the buttons that a row names.
func planButtons(t *testing.T, text string) []string {
	switch text {
	case "nothing":
		return nil
	case `"Kill the leader", then the same button`:
		return []string{"kill", "kill"}
	case `"Next" once`:
		return []string{"next"}
	}
	var times int
	if _, err := fmt.Sscanf(text, `"Next" %d times`, &times); err != nil {
		t.Fatalf("cannot press %s: %v", text, err)
	}
	return strings.Fields(strings.Repeat("next ", times))
}

func followPlan(t *testing.T, link string, buttons, shows []string) {
	if len(shows) != len(buttons)+1 {
		t.Fatalf("the plan presses %q, but its claim takes %d presses", buttons, len(shows)-1)
	}
	began, words := time.Now(), 0
	p := openReal(t, link)
	for i, pattern := range shows {
		if i > 0 {
			p.press(buttons[i-1])
		}
		p.wait(`!document.querySelector('.guide[aria-busy=true]') && new RegExp(` + strconv.Quote(pattern) +
			`).test(document.body.innerText.replace(/\s+/g, ' '))`)
		if planted := p.texts(".planted"); strings.Contains(link, "stop=5") != slices.Equal(planted, []string{"Planted bug: vote-twice"}) {
			t.Errorf("after %d presses the page has the marks %q", i, planted)
		}
		p.fits()
		p.picture(fmt.Sprint(t.Name(), "-", i))
		words += len(strings.Fields(tell[string](p, `document.querySelector('h1').textContent`)))
	}
	t.Logf("%d presses with the link, %d words of captions, %.1f s of waiting", len(shows), words, time.Since(began).Seconds())
}
