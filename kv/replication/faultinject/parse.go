package faultinject

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/spelling"
)

// A line is the kind, then nodes, then the kind's value; behind them, in any order,
// the words one-way and reset, and "every 1s", "breaking stale-reads", "for 10s" and "seed 7".

// longest is the longest time that a line may name.
const longest = 10 * 365 * 24 * time.Hour

var validNode = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// Parse reads a fault's line. The error says what is expected instead.
func Parse(line string) (Fault, error) { return ParseWords(strings.Fields(line)) }

// ParseWords is Parse for a line in words.
func ParseWords(words []string) (Fault, error) {
	if len(words) == 0 {
		return Fault{}, errors.New("missing fault, e.g. cut n1 n2")
	}
	form := formOf(Kind(strings.ToLower(words[0])))
	if form == nil {
		return Fault{}, fmt.Errorf("%w (see `raftkv fault --help`)", spelling.Unknown("fault", words[0], kindNames()))
	}
	f := Fault{Kind: form.kind}
	rest, err := f.parseOptions(form, words[1:])
	if err == nil {
		err = f.parseRest(form, rest)
	}
	if err != nil {
		return Fault{}, fmt.Errorf("%s: %w; example: %q", form.kind, err, form.example)
	}
	return f, nil
}

func kindNames() []string {
	var out []string
	for _, f := range forms {
		out = append(out, string(f.kind))
	}
	return out
}

// parseOptions takes the options out of words.
func (f *Fault) parseOptions(form *form, words []string) (rest []string, err error) {
	for i := 0; i < len(words); i++ {
		word := strings.ToLower(words[i])
		switch {
		case len(rest) < form.names(): // a node may be called seed
			rest = append(rest, words[i])
			continue
		case word == "one-way" && form.oneWay:
			f.OneWay = true
			continue
		case word == "reset" && form.reset:
			f.Reset = true
			continue
		case word == "once" && f.OfClients():
			f.OneShot = true
			continue
		case (word == "key" || word == "client") && f.OfClients():
		case word == "group" && form.grouped():
		case word == "every" && form.every, word == "breaking" && form.breaks(), word == "for", word == "seed":
		default:
			rest = append(rest, words[i])
			continue
		}
		if i++; i == len(words) {
			return nil, fmt.Errorf("%s needs a value", word)
		}
		switch word {
		case "seed":
			f.Seed, err = strconv.ParseUint(words[i], 10, 64)
		case "breaking":
			f.Rule, err = parseRule(words[i])
		case "key":
			f.Key, err = parsePattern(words[i])
		case "client":
			f.Client, err = parsePattern(words[i])
		case "group":
			f.Group, err = parseGroup(words[i])
		case "every":
			f.Every, err = parseTime(words[i])
		case "for":
			f.For, err = parseTime(words[i])
		}
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", word, words[i], err)
		}
	}
	return rest, nil
}

// parseRest reads nodes and value.
func (f *Fault) parseRest(form *form, words []string) (err error) {
	hasValue := form.value != noValue && (!form.optional || len(words) > form.least)
	switch form.value {
	case aFilter, aDelayAndFilter:
		return f.parseFilter(form, words)
	case someMessages:
		return f.parseMessages(words)
	case aStep:
		return f.parseStep(words)
	case twoSides:
		return f.parseSides(words)
	case aRule:
		if len(words) == 0 {
			return errors.New("missing rule name")
		}
		if f.Rule, err = parseRule(words[0]); err == nil {
			f.Nodes, err = parseNodes(words[1:])
		}
		return err
	}
	if hasValue {
		if len(words) <= form.least {
			return errors.New("too few arguments: expected" + strings.TrimPrefix(form.syntax(), string(form.kind)))
		}
		if err := f.parseValue(form, words[len(words)-1]); err != nil {
			return err
		}
		words = words[:len(words)-1]
	}
	if len(words) < form.least || len(words) > form.most {
		return fmt.Errorf("expected %s", countText(form))
	}
	f.Nodes, err = parseNodes(words)
	return err
}

// parseRule reads a rule's name. Which ones there are, nodes know.
func parseRule(word string) (string, error) {
	if !validNode.MatchString(word) {
		return "", fmt.Errorf("invalid rule name %q", word)
	}
	return strings.ToLower(word), nil
}

func countText(form *form) string {
	switch {
	case form.most == 0:
		return "no nodes"
	case form.most == many:
		return "one or more nodes"
	case form.least == form.most:
		return "one node"
	}
	return fmt.Sprintf("%d to %d nodes", form.least, form.most)
}

func parseNodes(words []string) ([]string, error) {
	for i, word := range words {
		if !validNode.MatchString(word) {
			return nil, fmt.Errorf("invalid node name %q", word)
		}
		if slices.Contains(words[:i], word) {
			return nil, fmt.Errorf("%s is listed twice", word)
		}
	}
	return words, nil
}

func (f *Fault) parseSides(words []string) error {
	if len(words) != 2 {
		return errors.New("expected two lists of nodes")
	}
	a, b := strings.Split(words[0], ","), strings.Split(words[1], ",")
	if _, err := parseNodes(append(slices.Clone(a), b...)); err != nil {
		return err
	}
	f.Sides = [2][]string{a, b}
	return nil
}

func (f *Fault) parseValue(form *form, word string) (err error) {
	switch form.value {
	case aSpan:
		middle, jitter, spread := strings.Cut(strings.Replace(word, "+-", "±", 1), "±")
		if f.Time, err = parseTime(middle); err == nil && spread {
			f.Jitter, err = parseTime(jitter)
		}
		if err == nil && f.Jitter > f.Time {
			err = errors.New("the jitter must not exceed the delay")
		}
	case aDuration:
		f.Time, err = parseTime(word)
	case anOffset:
		if f.Time, err = time.ParseDuration(word); err == nil && (f.Time == 0 || f.Time.Abs() > longest) {
			err = errors.New("the offset must be nonzero and at most ten years")
		}
	case aRate:
		f.Bytes, err = parseSize(strings.TrimSuffix(strings.ToLower(word), "/s"))
	case aSize:
		f.Bytes, err = parseSize(word)
	case aPercent:
		f.Chance, err = parsePercent(word)
	case aGroup:
		f.Group, err = parseGroup(word)
	}
	return err
}

func parseGroup(word string) (*uint32, error) {
	n, err := strconv.ParseUint(word, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("invalid group number %q", word)
	}
	group := uint32(n)
	return &group, nil
}

func parsePercent(word string) (float64, error) {
	number, ok := strings.CutSuffix(word, "%")
	percent, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || math.IsNaN(percent) || percent < 1e-6 || percent > 100 {
		return 0, fmt.Errorf("invalid percentage %q", word)
	}
	return percent / 100, nil
}

func parseTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 || d > longest {
		return 0, fmt.Errorf("invalid duration %q (expected a positive number with a unit)", text)
	}
	return d, nil
}

var sizes = []struct {
	suffix string
	factor int64
}{{"gb", 1 << 30}, {"mb", 1 << 20}, {"kb", 1 << 10}}

func parseSize(text string) (int64, error) {
	if n, ok := humanize.ParseSize(text, 1<<50); ok && n > 0 {
		return n, nil
	}
	return 0, fmt.Errorf("invalid size %q (expected a positive number of b, kb, mb or gb)", text)
}
