package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/ui/console"
)

// ANSI escape sequences.
const (
	cursorHome = "\x1b[H"
	clearRight = "\x1b[K"
	clearBelow = "\x1b[J"
)

// watchStatus shows the status every second until Ctrl-C. On a terminal it redraws line by line to avoid flicker, and key
// presses inject faults.
func watchStatus(cmd *cobra.Command, c *operate.Target) error {
	screen, inPlace := terminalOf(cmd.OutOrStdout())
	if !inPlace || !canReadKeys(os.Stdin) || !supportsANSI() {
		clock := humanize.NewClock(time.Now())
		return c.Watch(cmd.Context(), func(o operate.Overview) error {
			fmt.Fprintf(cmd.OutOrStdout(), "%s, every second until Ctrl-C\n", clock.Format(time.UnixMilli(o.AtMS)))
			return o.Write(cmd.OutOrStdout())
		})
	}
	before, err := term.MakeRaw(int(os.Stdin.Fd()))
	if err != nil {
		return err
	}
	defer func() { _ = term.Restore(int(os.Stdin.Fd()), before) }() // it fails only if the terminal is gone
	keys, err := openKeyboard(os.Stdin, screen)
	if err != nil {
		return err
	}
	defer keys.close()
	w := &statusScreen{out: screen, paint: coloursOf(cmd.OutOrStdout())}
	w.console = console.New(console.Options{Local: c.Local, Addrs: addrsOf(c), Web: c.Web, Password: c.Password})
	defer w.console.Close()
	fmt.Fprint(screen, cursorHome+clearBelow)
	ctx, end := context.WithCancel(cmd.Context())
	var typing sync.WaitGroup
	defer typing.Wait()
	defer keys.end()
	defer end()
	typing.Go(func() {
		defer end()
		w.handleKeys(ctx, keys)
	})
	return c.Watch(ctx, w.show)
}

// statusScreen is what `raftkv status --watch` shows on a terminal.
type statusScreen struct {
	out     io.Writer
	paint   colours
	console *console.Console

	answers []int // per second, oldest first
	events  []summary.Event

	mu         sync.Mutex // guards the fields below
	lastAction string     // the last command and its result
}

const (
	maxRateSamples = 60
	maxShownEvents = 6
)

// keysHelp is the last line.
const keysHelp = "k kill the leader   f freeze it   h heal all   q quit"

// keyCommands maps keys to console lines.
var keyCommands = map[byte]string{'k': "kill leader", 'f': "pause leader", 'h': "heal"}

// handleKeys executes the commands of pressed keys until one of them quits.
func (w *statusScreen) handleKeys(ctx context.Context, keys io.Reader) {
	var running sync.WaitGroup
	defer running.Wait()
	for key := make([]byte, 1); ; {
		if _, err := keys.Read(key); err != nil || key[0] == 'q' || key[0] == keyInterrupt || key[0] == ctrlD {
			return
		}
		line := keyCommands[key[0]]
		if line == "" {
			continue
		}
		w.setLastAction(line + " ...")
		running.Go(func() {
			text, err := w.console.Run(ctx, line)
			if err != nil {
				text = err.Error()
			}
			first, _, _ := strings.Cut(text, "\n")
			w.setLastAction(line + ": " + first)
		})
	}
}

const ctrlD = 4

func (w *statusScreen) setLastAction(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastAction = text
}

// show redraws the screen.
func (w *statusScreen) show(o operate.Overview) error {
	w.answers = append(w.answers, o.Rates.Reads+o.Rates.Writes)
	w.answers = w.answers[max(0, len(w.answers)-maxRateSamples):]
	w.events = append(w.events, o.Events...)
	w.events = w.events[max(0, len(w.events)-maxShownEvents):]
	text, err := overviewText(o, w.paint)
	if err != nil {
		return err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n", time.UnixMilli(o.AtMS).Format("15:04:05"), text)
	fmt.Fprintf(&b, "  %s  %s replies/s (chart: last minute)\n\n", sparkline(w.answers), humanize.Comma(w.answers[len(w.answers)-1]))
	clock := humanize.NewClock(time.UnixMilli(o.AtMS))
	for _, e := range w.events {
		fmt.Fprintln(&b, " ", w.paint.text(operate.EventLine(clock, e.Event)))
	}
	w.mu.Lock()
	fmt.Fprintf(&b, "\n%s\n%s", w.paint.text(w.lastAction), keysHelp)
	w.mu.Unlock()
	_, err = io.WriteString(w.out, cursorHome+strings.ReplaceAll(b.String(), "\n", clearRight+"\r\n")+clearRight+clearBelow)
	return err
}

// sparkline draws numbers as bars, scaled to the largest.
func sparkline(list []int) string {
	most := 1
	for _, n := range list {
		most = max(most, n)
	}
	steps := []rune(" ▁▂▃▄▅▆▇█")
	var b strings.Builder
	for _, n := range list {
		b.WriteRune(steps[(n*(len(steps)-1)+most-1)/most])
	}
	return b.String()
}
