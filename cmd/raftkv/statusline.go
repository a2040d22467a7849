package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/term"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/humanize"
)

// statusLineInterval is the refresh interval of the status line. It is long because the line is shown for hours.
const statusLineInterval = 2 * time.Second

// showStatus shows the nodes and the request rate in the terminal's last line until ctx ends. Other output scrolls
// above it.
func (p *prompt) showStatus(ctx context.Context, c *operate.Target) {
	rows, counted := 0, time.Now().UnixMilli()
	defer func() {
		if rows > 0 {
			fmt.Fprintf(p.keys, "\x1b7\x1b[r\x1b[%d;1H%s\x1b8", rows, clearRight)
		}
	}()
	// It fails if no node answers, which other lines already report.
	_ = c.Poll(ctx, statusLineInterval, func(s *summary.Scene) error {
		width, height, err := term.GetSize(int(p.keys.out.Fd()))
		if err != nil || height < 10 {
			return nil
		}
		if height != rows { // free a line below the cursor
			fmt.Fprintf(p.keys, "\x1bD\x1b[A\x1b7\x1b[1;%dr\x1b8", height-1)
			rows = height
		}
		answers, until := 0, counted
		for _, step := range s.Steps {
			if step.AtMS > counted {
				answers, until = answers+int(step.Reads+step.Writes), max(until, step.AtMS)
			}
		}
		counted = until
		line, length := statusLine(s, answers*int(time.Second)/int(statusLineInterval), coloursOf(p.keys.out))
		if length < width {
			fmt.Fprintf(p.keys, "\x1b7\x1b[%d;1H%s%s\x1b8", height, line, clearRight)
		}
		return nil
	})
}

// statusLine returns a one-line summary of the cluster, and its display width.
func statusLine(s *summary.Scene, answers int, paint colours) (line string, width int) {
	var words []string
	up := 0
	for _, n := range s.Nodes {
		sign := "○"
		if n.State == summary.Up {
			sign = "●"
			up++
		}
		words = append(words, n.ID+" "+sign)
	}
	const mostNamed = 9
	if len(words) > mostNamed {
		words = []string{fmt.Sprintf("%d of %d nodes up", up, len(s.Nodes))}
	}
	words = append(words, humanize.Comma(answers)+"/s")
	if s.Headline.Severity == summary.Critical {
		words = append(words, "keys unavailable")
	}
	plain := strings.Join(words, "  ")
	return paint.text(plain), len([]rune(plain))
}
