package show

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// Flags are the flags that say how text looks.
type Flags struct {
	clock, colour string
	utc, noPager  bool
	width         int
	End           int64 // see Clock.End
}

// Add adds them to those of a command.
func (v *Flags) Add(f *pflag.FlagSet) {
	f.StringVar(&v.clock, "time", "clock", "how times are shown: "+strings.Join(ClockModes(), ", "))
	f.BoolVar(&v.utc, "utc", false, "show and take times as UTC, not as local time")
	f.StringVar(&v.colour, "color", "auto", "auto (on a terminal without NO_COLOR), always, never")
	f.IntVar(&v.width, "width", 0, "width in characters; 0: the terminal's")
	f.BoolVar(&v.noPager, "no-pager", false, "do not run $PAGER, or less, on a terminal")
}

// Check looks for misuse.
func (v *Flags) Check() error {
	if !slices.Contains(ClockModes(), v.clock) {
		return fmt.Errorf("invalid --time %q: use one of %s", v.clock, strings.Join(ClockModes(), ", "))
	}
	if !slices.Contains([]string{"auto", "always", "never"}, v.colour) {
		return fmt.Errorf("invalid --color %q: use auto, always or never", v.colour)
	}
	return nil
}

// Zone is that in which times are given and shown.
func (v *Flags) Zone() *time.Location {
	if v.utc {
		return time.UTC
	}
	return time.Local
}

// Output returns where to write to: standard output, or on a terminal a pager.
// done waits until the user has seen it.
func (v *Flags) Output(out, errs io.Writer, direct bool) (w io.Writer, done func() error) {
	nothing := func() error { return nil }
	if direct || v.noPager || !IsTerminal(out) {
		return out, nothing
	}
	pager := StartPager(out, errs)
	if pager == nil {
		return out, nothing
	}
	// The terminal is behind the pager.
	if v.colour == "auto" && os.Getenv("NO_COLOR") == "" {
		v.colour = "always"
	}
	if v.width == 0 {
		v.width = TerminalWidth(out)
	}
	return pager, pager.Close
}

// Style is what they say of text that goes to w.
func (v *Flags) Style(w io.Writer) Style {
	colour := v.colour == "always"
	if v.colour == "auto" {
		colour = os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && IsTerminal(w)
	}
	width := v.width
	if width <= 0 {
		width = TerminalWidth(w)
	}
	return Style{Colour: colour, Width: width, Clock: Clock{Mode: v.clock, Location: v.Zone(), End: v.End}}
}
