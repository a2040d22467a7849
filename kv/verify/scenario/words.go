package scenario

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"raftkv/kv/platform/spelling"
)

// word is one word of a line. Quotes make it text: never a keyword.
type word struct {
	text  string
	quote byte // 0, ' or "
}

func (w word) is(keyword string) bool { return w.quote == 0 && w.text == keyword }

func index(words []word, keyword string) int {
	return slices.IndexFunc(words, func(w word) bool { return w.is(keyword) })
}

// splitAt cuts words at each occurrence of a keyword.
func splitAt(words []word, keyword string) (parts [][]word) {
	for at := index(words, keyword); at >= 0; at = index(words, keyword) {
		parts, words = append(parts, words[:at]), words[at+1:]
	}
	return append(parts, words)
}

var (
	namePattern     = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	variablePattern = regexp.MustCompile(`\$[a-z][a-z0-9_]*|\$\{[a-z][a-z0-9_]*\}`)
)

// maxExpansion bounds the bytes that replace variables in one scenario: a few lines could otherwise double a value until
// the memory is full.
const maxExpansion = 64 << 20

// expansion counts those bytes.
type expansion struct{ bytes atomic.Int64 }

// add returns the value of a variable, unless it exceeds the limit.
func (x *expansion) add(value string) (string, error) {
	if x.bytes.Add(int64(len(value))) > maxExpansion {
		return "", mistake{fmt.Errorf("scenario too large: variables expand to more than %d MiB in total", maxExpansion>>20)}
	}
	return value, nil
}

// expand replaces the variables in a word, unless it has single quotes.
func (w word) expand(lookup func(name string) (string, error)) (text string, err error) {
	if w.quote == '\'' || !strings.Contains(w.text, "$") {
		return w.text, nil
	}
	text = variablePattern.ReplaceAllStringFunc(w.text, func(reference string) (value string) {
		if err == nil {
			value, err = lookup(strings.Trim(reference, "${}"))
		}
		return value
	})
	return text, err
}

func list(names []string) string { return strings.Join(names, ", ") }

// maxDuration bounds each time in a scenario.
const maxDuration = time.Hour

func parseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > maxDuration {
		return 0, fmt.Errorf("invalid duration %.40q: expected 0s to 1h with a unit, e.g. 200ms", text)
	}
	return d, nil
}

func parseNumber(text string, least, most int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("%.40q is not a number from %d to %d", text, least, most)
	}
	return n, nil
}

func parseSeed(text string) (uint64, error) {
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("invalid seed %.40q: expected a number", text)
	}
	return seed, nil
}

// option is a flag of a statement. It sets either on or, from its value, something else.
type option struct {
	name string
	on   *bool
	set  func(value string) error
}

func numberOption(name string, to *int, most int) option {
	return option{name: name, set: func(value string) (err error) {
		*to, err = parseNumber(value, 1, most)
		return err
	}}
}

func durationOption(name string, to *time.Duration) option {
	return option{name: name, set: func(value string) (err error) {
		if *to, err = parseDuration(value); err == nil && *to == 0 {
			err = errors.New("the duration must be more than 0s")
		}
		return err
	}}
}

func choiceOption(name string, to *string, choices ...string) option {
	return option{name: name, set: func(value string) error {
		if *to = value; !slices.Contains(choices, value) {
			return spelling.Unknown("value", value, choices)
		}
		return nil
	}}
}

// parseOptions reads "--name value" and "--name=value".
func parseOptions(words []word, options ...option) error {
	var names []string
	for _, o := range options {
		names = append(names, o.name)
	}
	for ; len(words) > 0; words = words[1:] {
		name, value, joined := strings.Cut(words[0].text, "=")
		at := slices.Index(names, name)
		switch {
		case at < 0:
			return spelling.Unknown("flag", name, names)
		case options[at].on != nil && joined:
			return fmt.Errorf("flag %s takes no value", name)
		case options[at].on != nil:
			*options[at].on = true
			continue
		case !joined && len(words) == 1:
			return fmt.Errorf("flag %s needs a value", name)
		case !joined:
			words = words[1:]
			value = words[0].text
		}
		if err := options[at].set(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
