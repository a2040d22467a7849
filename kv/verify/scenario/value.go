package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv/platform/spelling"
)

// value is a word with variables, or the call of one of the functions. All values are text, and lists have commas.
type value struct {
	word     word
	function *function // nil: the word itself
	args     []value
	sample   string // see parser.samples
	kind     kind
}

func (v *value) constant() bool {
	return v.function == nil && (v.word.quote == '\'' || !variablePattern.MatchString(v.word.text))
}

func (p *parser) parseValue(w word, depth int) (v value, err error) {
	name, inner, call := strings.Cut(w.text, "(")
	v = value{word: w, function: functions[name]}
	if w.quote != 0 || v.function == nil || slices.Contains(needParentheses, w.text) {
		if w.quote == 0 && call && (namePattern.MatchString(name) || functions[strings.ToLower(name)] != nil) {
			return v, spelling.Unknown("function", name, slices.Sorted(maps.Keys(functions)))
		}
		if v.function = nil; !v.constant() && variablePattern.FindString(w.text) == w.text {
			v.kind = p.kinds[strings.Trim(w.text, "${}")]
		}
		v.sample, err = w.expand(p.sample)
		return v, err
	}
	inner, closed := strings.CutSuffix(inner, ")")
	args := splitArguments(inner)
	if call && !closed || len(args) < v.function.least || len(args) > v.function.most || depth == maxNesting {
		return v, fmt.Errorf("invalid function call: expected %s, got %.60q", v.function.syntax, w.text)
	}
	for _, text := range args {
		if strings.IndexAny(text, `"'`+typographicQuotes) == 0 {
			return v, fmt.Errorf("invalid function argument %.40s: quoted strings are not supported; pass a variable instead", text)
		}
		arg, err := p.parseValue(word{text: text}, depth+1)
		if err != nil {
			return v, err
		}
		v.args = append(v.args, arg)
	}
	if v.sample, v.kind = "1", v.function.kind; v.kind == nodesKind {
		v.sample = p.sampleNode()
	}
	return v, nil
}

// splitArguments cuts at the commas outside of parentheses.
func splitArguments(text string) (args []string) {
	depth, start := 0, 0
	for i, c := range text + "," {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == ',' && depth == 0 && text != "":
			args, start = append(args, strings.TrimSpace(text[start:i])), i+1
		}
	}
	return args
}

// parseValues also returns the samples.
func (p *parser) parseValues(words []word) (values []value, samples []string, err error) {
	for _, w := range words {
		v, err := p.parseValue(w, 0)
		if err != nil {
			return nil, nil, err
		}
		values, samples = append(values, v), append(samples, v.sample)
	}
	return values, samples, nil
}

// now evaluates a value once. An error other than a mistake means that it has none at the moment.
func (v *value) now(ctx context.Context, e *env) (string, error) {
	if v.function == nil {
		return v.word.expand(e.lookup)
	}
	args := make([]string, len(v.args))
	for i := range v.args {
		var err error
		if args[i], err = v.args[i].now(ctx, e); err != nil {
			return "", err
		}
	}
	return v.function.call(ctx, e.Runner, args)
}

// evaluate waits until all values exist.
func (e *env) evaluate(ctx context.Context, values ...value) ([]string, error) {
	texts := make([]string, len(values))
	for i := range values {
		err := e.await(ctx, e.opts.Timeout, "a value of "+values[i].word.text, func() (err error) {
			texts[i], err = values[i].now(ctx, e)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return texts, nil
}

// condition returns nil if it holds, a mismatch if it does not, and another error if a value is missing.
type condition func(ctx context.Context, e *env) error

var operators = []string{"==", "!=", "<", "<=", ">", ">=", "has", "lacks"}

// parseCondition reads comparisons that are joined by "and", or a Redis command with its expected reply.
func (p *parser) parseCondition(words []word) (condition, error) {
	if index(words, "->") >= 0 {
		c, err := p.parseCommand(words)
		return func(ctx context.Context, e *env) error {
			_, _, err := c.try(ctx, e)
			return err
		}, err
	}
	var all []condition
	for _, part := range splitAt(words, "and") {
		c, err := p.parseComparison(part)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return func(ctx context.Context, e *env) error {
		for _, c := range all {
			if err := c(ctx, e); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

func (p *parser) parseComparison(words []word) (condition, error) {
	if len(words) != 3 {
		return nil, errors.New(`invalid condition: expected VALUE OPERATOR VALUE (examples: leader != $old; log(n1) has "SET x 1")`)
	}
	operator := words[1].text
	if !slices.Contains(operators, operator) {
		return nil, fmt.Errorf("unknown operator %.40q (choose from %s)", operator, list(operators))
	}
	sides, _, err := p.parseValues([]word{words[0], words[2]})
	if err != nil {
		return nil, err
	}
	for i, v := range sides {
		other := sides[1-i]
		text := other.function == nil && (v.word.quote != 0 || !strings.Contains(operator, "=")) // a variable may hold anything
		if other.kind != roleKind || text || strings.ContainsAny(v.word.text, "$(") {
			continue
		}
		if !slices.Contains(roles, v.word.text) {
			return nil, spelling.Unknown("role", v.word.text, roles)
		}
		sides[i] = value{word: word{v.word.text, '\''}} // here leader and follower are no functions
	}
	if err := p.checkSides(sides[0], sides[1]); err != nil {
		return nil, err
	}
	return func(ctx context.Context, e *env) error {
		a, err := sides[0].now(ctx, e)
		if err != nil {
			return err
		}
		b, err := sides[1].now(ctx, e)
		if err != nil {
			return err
		}
		holds, err := compare(a, operator, b)
		if err != nil || holds {
			return err
		}
		return mismatch{fmt.Sprintf("%s %s %s", words[0].text, operator, b), fmt.Sprintf("%s is %s", words[0].text, tail(a))}
	}, nil
}

func compare(a, operator, b string) (bool, error) {
	switch operator {
	case "==", "!=":
		return (a == b) == (operator == "=="), nil
	case "has", "lacks":
		return strings.Contains(a, b) == (operator == "has"), nil
	}
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	if errX != nil || errY != nil {
		return false, mistake{fmt.Errorf("the operator %s needs two numbers, but got %.40q and %.40q", operator, a, b)}
	}
	return strings.Contains(operator, []string{"<", "=", ">"}[cmp.Compare(x, y)+1]), nil
}

// tail shortens a long value, such as a log, for a message.
func tail(text string) string {
	const most = 300
	if len(text) <= most {
		return text
	}
	return "..." + strings.ToValidUTF8(text[len(text)-most:], "")
}

// assigned returns how many names an assignment "a, b = ..." begins with, or 0.
func assigned(words []word) int {
	n := index(words, "=")
	for i := range max(n, 0) {
		name, comma := strings.CutSuffix(words[i].text, ",")
		if comma != (i < n-1) || !namePattern.MatchString(name) {
			return 0
		}
	}
	return max(n, 0)
}

func (p *parser) parseAssignment(targets, words []word) (action, error) {
	var source action
	sample, kind, err := "1", textKind, error(nil)
	switch {
	case len(words) == 1 && words[0].is("add-node"):
		source, err = p.parse(words)
		sample, kind = p.sampleNode(), nodesKind
	case len(words) == 1 && (words[0].text != strings.ToUpper(words[0].text) || !isCommand(words)):
		var v value
		v, err = p.parseValue(words[0], 0)
		sample, kind = v.sample, v.kind
		source = actionFunc(func(ctx context.Context, e *env) (string, error) {
			texts, err := e.evaluate(ctx, v)
			return strings.Join(texts, ""), err
		})
	case len(words) > 0 && isCommand(words):
		var c *redisCommand
		if c, err = p.parseCommand(words); err == nil {
			source, c.raw = c, true
		}
	default:
		err = errors.New("invalid assignment: expected a single value or a command after `=`; put quotes around text with spaces")
	}
	var names []string
	for _, target := range targets {
		names = append(names, strings.TrimSuffix(target.text, ","))
		if len(targets) > 1 {
			sample = p.sampleNode()
		}
		p.samples[names[len(names)-1]], p.kinds[names[len(names)-1]] = sample, kind
	}
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		text, err := source.run(ctx, e)
		if err != nil {
			return "", err
		}
		return text, e.assign(names, text)
	}), err
}

// assign gives one name the whole text, and several names the first elements of a list.
func (r *Runner) assign(names []string, text string) error {
	values := []string{text}
	if len(names) > 1 {
		values = strings.Split(text, ",")
	}
	if len(values) < len(names) {
		return mistake{fmt.Errorf("cannot assign %.60q to %d variables: too few elements", text, len(names))}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, name := range names {
		r.variables[name] = values[i]
	}
	return nil
}

func (e *env) lookup(name string) (string, error) {
	if name == "i" && e.round > 0 {
		return strconv.Itoa(e.round), nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if text, ok := e.captured[name]; ok {
		return e.expanded.add(text)
	}
	if text, ok := e.variables[name]; ok {
		return e.expanded.add(text)
	}
	return "", fmt.Errorf("variable $%s is used before it is assigned", name)
}

// capture returns the current values of the statement's variables.
func (e *env) capture() map[string]string {
	e.mu.Lock()
	defer e.mu.Unlock()
	values := make(map[string]string)
	for _, reference := range variablePattern.FindAllString(e.statement.code, -1) {
		name := strings.Trim(reference, "${}")
		if text, ok := e.variables[name]; ok {
			values[name] = text
		}
	}
	return values
}
