package manual

import (
	"regexp"
	"slices"
	"strings"
)

// What may differ each time a command is run.
var (
	// A word like 3c4ef7 is an id; one like decade has no digit and is none.
	hexWord  = regexp.MustCompile(`^[0-9a-f]{6,}$`)
	varying  = regexp.MustCompile(`\.\.\.|` + duration + `|` + size + `|\b[0-9a-f]{6,}\b|` + number)
	patterns = []struct{ shown, matches string }{
		{`\.\.\.`, `.*`},
		{duration, duration},
		{size, size},
		{number, number},
	}
)

const (
	// number is one number, or several in a list, or an address or version.
	number   = `\d+(?:[.,]\d+)*(?:[kM]\b)?`
	duration = `(?:\d+(?:\.\d+)? ?(?:ns|µs|us|ms|s|m|h))+\b`
	size     = `\d+(?:\.\d+)? ?(?:[kKMGT]i?)?B\b`
)

// anything stands for any number of lines where it is one itself, and for any text
// within a line.
const anything = "..."

// differs returns the first line of what a page shows that is not what was printed,
// and whether there is any difference: if that line is "", more was printed.
func differs(shown []string, printed string) (line string, differ bool) {
	shown = cleaned(shown)
	if matches(shown, printed) {
		return "", false
	}
	for i := range shown {
		if !begins(shown[:i+1], printed) {
			return shown[i], true
		}
	}
	return "", true
}

// begins reports whether what was printed begins with what a page shows.
func begins(shown []string, printed string) bool {
	return matches(append(slices.Clone(shown), anything), printed)
}

func matches(shown []string, printed string) bool {
	var p strings.Builder
	for _, line := range cleaned(shown) {
		if line == anything {
			p.WriteString(`(?:.*\n)*`)
			continue
		}
		p.WriteString(pattern(line) + `\n`)
	}
	var text strings.Builder
	for _, line := range cleaned(strings.Split(printed, "\n")) {
		text.WriteString(line + "\n")
	}
	return regexp.MustCompile(`^` + p.String() + `$`).MatchString(text.String())
}

// pattern returns the regular expression of the lines that count as this one.
func pattern(line string) string {
	var p strings.Builder
	rest := 0
	for _, at := range varying.FindAllStringIndex(line, -1) {
		p.WriteString(regexp.QuoteMeta(line[rest:at[0]]))
		p.WriteString(like(line[at[0]:at[1]]))
		rest = at[1]
	}
	return p.String() + regexp.QuoteMeta(line[rest:])
}

func like(word string) string {
	for _, p := range patterns {
		if regexp.MustCompile(`^(?:` + p.shown + `)$`).MatchString(word) {
			return p.matches
		}
	}
	if hexWord.MatchString(word) && strings.ContainsAny(word, "0123456789") {
		return `[0-9a-f]+`
	}
	return regexp.QuoteMeta(word)
}

// bars are drawn to the length of times.
var bars = regexp.MustCompile(`[\x{2580}-\x{259F}]`)

// progress matches the line that a command prints only if a node takes long.
var progress = regexp.MustCompile(`^waiting for n\d`)

// cleaned returns the lines that say something, with one blank between words.
func cleaned(lines []string) []string {
	var out []string
	for _, line := range lines {
		line = strings.Join(strings.Fields(bars.ReplaceAllString(line, " ")), " ")
		if line != "" && !progress.MatchString(line) {
			out = append(out, line)
		}
	}
	return out
}
