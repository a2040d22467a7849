package scenario

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// loop is "for NAME in VALUE...:" with the indented lines after it. The parser unrolls it into an assignment and the body for each
// value, so the runner, the simulator and Shrink see only plain statements.
type loop struct {
	head   Statement
	indent int
	name   string
	values []string
	body   []Statement // without actions
}

func isLoop(words []word) bool {
	return len(words) > 2 && words[0].is("for") && words[2].is("in") && assigned(words) == 0
}

// addLine parses a line, or keeps it until its loop ends.
func (p *parser) addLine(words []word, st Statement, indent int) (err error) {
	if p.loop != nil && indent > p.loop.indent {
		if isLoop(words) {
			return errors.New("`for` cannot be nested: use `repeat` for the inner loop")
		}
		p.loop.body = append(p.loop.body, st)
		return nil
	}
	if err := p.endLoop(); err != nil {
		return err
	}
	if !isLoop(words) {
		return p.parseLine(words, st)
	}
	head, rest, ok := cutHead(words[3:])
	if !ok || len(head) == 0 || len(rest) > 0 || words[1].quote != 0 || !namePattern.MatchString(words[1].text) {
		return errors.New("invalid loop: expected `for NAME in 1..5:` or `for NAME in VALUE...:`, followed by indented lines")
	}
	p.loop = &loop{head: st, indent: indent, name: words[1].text}
	p.loop.values, err = loopValues(head)
	return err
}

// loopValues expands ranges such as 1..5.
func loopValues(words []word) (values []string, err error) {
	for _, w := range words {
		if w.quote != 0 {
			return nil, errors.New("values in a `for` loop cannot be quoted: assign the text to a variable first")
		}
		from, to, isRange := strings.Cut(w.text, "..")
		if !isRange {
			values = append(values, w.text)
			continue
		}
		first, err := parseNumber(from, 0, maxStatements)
		if err != nil {
			return nil, err
		}
		last, err := parseNumber(to, first, maxStatements)
		if err != nil {
			return nil, err
		}
		for n := first; n <= last; n++ {
			values = append(values, strconv.Itoa(n))
		}
		if len(values) > maxStatements {
			return nil, errTooLong
		}
	}
	return values, nil
}

// endLoop unrolls the open loop, if there is one. After an error, p.line is the line that caused it.
func (p *parser) endLoop() error {
	l, next := p.loop, p.line
	if l == nil {
		return nil
	}
	p.loop, p.line = nil, l.head.Line
	if len(l.body) == 0 {
		return errors.New("empty `for` loop: expected indented lines as the loop body")
	}
	for _, value := range l.values {
		l.head.Text = l.name + " = " + value
		l.head.code = l.head.Text
		for _, st := range append([]Statement{l.head}, l.body...) {
			p.line = st.Line
			p.unrolled += len(st.code)
			if p.unrolled > MaxSize {
				return fmt.Errorf("scenario too large: `for` loops expand to more than %d bytes", MaxSize)
			}
			line, _, err := readLine(st.code)
			if err == nil {
				err = p.parseLine(line.words, st)
			}
			if err != nil {
				return err
			}
		}
	}
	p.line = next
	return nil
}
