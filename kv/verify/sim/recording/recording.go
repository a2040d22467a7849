// Package recording describes a run of the playground by its seed and its inputs, and executes it. The browser and
// `raftkv run --sim` share this package, so both get the same history. It has few imports, because the playground's file
// contains it a second time, in the host.
//
// The text of a recording is a special form of scenario file:
//
//	playground --build 3fa9c1d2 --nodes 3 --seed 7
//	at 3.2s: press/kill {}
//	at 9.1s: command {"line":"SET a 1"}
//	end 20s history 5b1e0c77a3d94f02
//
// Each input is a request of the page: its path below /page/, and its body if it is a POST. A line `scenario "TEXT"`
// before the inputs plays a scenario on a cluster of its shape.
package recording

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits of a recording. Logs and disks stay in memory, and a rewind executes the run again.
const (
	MaxLength = 10 * time.Minute
	MaxNodes  = 5 // at the start
	maxSize   = 256 << 10
	maxInputs = 2000
	maxPath   = 200

	// MaxScenario is the size of a scenario on any page, in bytes. Each scene contains its text.
	MaxScenario = 16 << 10
)

// Setup is the start of a run.
type Setup struct {
	Nodes    int
	Seed     uint64
	Scenario string // its text; empty: a cluster like that of `raftkv up`
	// Audited makes the nodes report the ground truth for tests, instead of their replicas and messages. No text has it.
	Audited bool `json:",omitempty"`
}

// Input is a request of the page.
type Input struct {
	At         time.Duration
	Path, Body string
}

// Recording is a complete run.
type Recording struct {
	Setup
	Build   string // see BuildOf
	Inputs  []Input
	End     time.Duration
	History string // Session.History at the end; may be empty
}

// BuildOf names a module by Go's build ID, which the optimizer keeps.
func BuildOf(module []byte) string {
	_, id, _ := bytes.Cut(module[:min(len(module), 1024)], []byte(`Go build ID: "`))
	id, _, _ = bytes.Cut(id, []byte(`"`))
	sum := sha256.Sum256(id)
	return hex.EncodeToString(sum[:4])
}

func (in Input) String() string {
	return strings.TrimSpace(fmt.Sprintf("at %v: %s %s", in.At, in.Path, in.Body))
}

func (r *Recording) String() string {
	var b strings.Builder
	fmt.Fprintln(&b, "# A run of raftkv's playground. The playground opens it, and `raftkv run --sim` repeats it.")
	fmt.Fprintf(&b, "playground --build %s --nodes %d --seed %d\n", r.Build, r.Nodes, r.Seed)
	if r.Scenario != "" {
		fmt.Fprintf(&b, "scenario %q\n", r.Scenario)
	}
	for _, in := range r.Inputs {
		fmt.Fprintln(&b, in)
	}
	if fmt.Fprint(&b, "end ", r.End); r.History != "" {
		fmt.Fprint(&b, " history ", r.History)
	}
	return b.String() + "\n"
}

// Is reports whether a scenario file is a recording.
func Is(text string) bool {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			return strings.HasPrefix(line, "playground --")
		}
	}
	return false
}

// Parse reads a recording.
func Parse(text string) (*Recording, error) {
	switch {
	case len(text) > maxSize:
		return nil, fmt.Errorf("the recording is too large: the limit is %d bytes", maxSize)
	case !utf8.ValidString(text):
		return nil, errors.New("the recording is not valid UTF-8")
	case !Is(text):
		return nil, errors.New("invalid recording: expected a header line starting with `playground --build`")
	}
	r, number := new(Recording), 0
	for line := range strings.Lines(text) {
		number++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := r.parseLine(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return r, nil
}

func (r *Recording) parseLine(line string) (err error) {
	keyword, rest, _ := strings.Cut(line, " ")
	switch words := strings.Fields(rest); {
	case keyword == "playground" && r.Nodes == 0:
		return r.parseSetup(words)
	case keyword == "scenario":
		if r.Scenario, err = strconv.Unquote(rest); err != nil || len(r.Scenario) > MaxScenario {
			return fmt.Errorf("invalid scenario line in the recording: expected `scenario \"TEXT\"` with at most %d bytes of text", MaxScenario)
		}
		return nil
	case keyword == "at" && len(words) >= 2:
		at, rest, _ := strings.Cut(rest, ": ")
		path, body, _ := strings.Cut(rest, " ")
		if err := r.advance(at); err != nil {
			return err
		}
		return r.add(Input{r.End, path, body})
	case keyword == "end" && len(words) == 3 && words[1] == "history" && isHash(words[2]):
		r.History = words[2]
		return r.advance(words[0])
	case keyword == "end" && len(words) == 1:
		return r.advance(words[0])
	}
	return errors.New("invalid line in recording: expected `at TIME: PATH [BODY]` or `end TIME [history HASH]`")
}

func (r *Recording) parseSetup(words []string) error {
	if len(words) == 6 && words[0] == "--build" && words[2] == "--nodes" && words[4] == "--seed" && isHash(words[1]) {
		nodes, errNodes := strconv.Atoi(words[3])
		seed, errSeed := strconv.ParseUint(words[5], 10, 64)
		if errNodes == nil && errSeed == nil && nodes >= 1 && nodes <= MaxNodes {
			r.Build, r.Nodes, r.Seed = words[1], nodes, seed
			return nil
		}
	}
	return fmt.Errorf("invalid recording header: expected `playground --build HASH --nodes COUNT --seed NUMBER`, with 1 to %d nodes",
		MaxNodes)
}

func isHash(word string) bool { return len(word) <= 64 && strings.Trim(word, "0123456789abcdef") == "" }

// advance moves the end to a time that is not earlier.
func (r *Recording) advance(text string) error {
	at, err := time.ParseDuration(text)
	if err != nil || at < r.End || at > MaxLength {
		return fmt.Errorf("invalid recording timestamp %.40q: expected a duration from %v to %v", text, r.End, MaxLength)
	}
	r.End = at
	return nil
}

// add appends an input, if its line can be read again.
func (r *Recording) add(in Input) error {
	unprintable := func(c rune) bool { return c <= ' ' || c > '~' }
	size := len(strconv.Quote(r.Scenario)) + len(in.String())
	for _, earlier := range r.Inputs {
		size += len(earlier.Path) + len(earlier.Body) + len("at 9m59.999999999s:  \n")
	}
	switch {
	case in.Path == "" || len(in.Path) > maxPath:
		return fmt.Errorf("invalid path length %d in a recorded request: expected 1 to %d bytes", len(in.Path), maxPath)
	case strings.ContainsFunc(in.Path, unprintable):
		return fmt.Errorf("invalid path %q: a recorded request must have a path of printable ASCII characters without spaces", in.Path)
	case strings.ContainsAny(in.Body, "\r\n"):
		return errors.New("invalid recorded request: the body contains a line break")
	case len(r.Inputs) == maxInputs:
		return fmt.Errorf("the recording is too long: the limit is %d inputs", maxInputs)
	case size > maxSize-1024: // the rest is for the first and last lines
		return fmt.Errorf("the recording is too large: the limit is %d bytes", maxSize)
	}
	r.Inputs = append(r.Inputs, in)
	return nil
}
