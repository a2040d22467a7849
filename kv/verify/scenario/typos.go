package scenario

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"raftkv/kv/platform/spelling"
)

// An unquoted word is text unless it means something else. So a typo easily becomes an argument or a constant, and its
// statement passes without checking anything. The functions here refuse such words. They never refuse text in quotes.

const (
	typographicQuotes = "“”„‟‘’‚‛«»‹›″′＂＇"
	unicodeArrow      = `[\x{2190}-\x{21ff}\x{2794}-\x{27bf}\x{27f0}-\x{27ff}\x{2900}-\x{297f}\x{2b05}-\x{2b07}\x{2b95}\x{1f800}-\x{1f8ff}]`
)

var arrowPattern = regexp.MustCompile(`^([\p{Pd}−=~]+([>＞›]|&gt;)|` + unicodeArrow + `)|([-=]>|` + unicodeArrow + `)$`)

// redisCLIForms are words of redis-cli's output, each with an example of the right form.
var redisCLIForms = map[string]string{"(nil)": "nil", "(integer)": "7", "(double)": "1.5", "(error)": "error ERR", "(empty": "[]"}

// checkWords refuses words that were probably meant as syntax.
func checkWords(words []word) error {
	for i, w := range words {
		text := w.text
		if i > 0 && words[i-1].is("-") && w.is(">") {
			text = "- >"
		}
		switch {
		case w.quote != 0 || text == "->":
		case text == "- >" || arrowPattern.MatchString(text):
			return fmt.Errorf("syntax error at %.40q (mistyped `->`?): write `COMMAND -> REPLY`, or quote literal text", text)
		case strings.IndexAny(text, typographicQuotes) == 0:
			return fmt.Errorf(`%.40q begins with a typographic quote: write straight quotes, " or '`, text)
		case redisCLIForms[text] != "":
			return fmt.Errorf("syntax error at %s: write an expected reply like `-> %s`, not as redis-cli prints it",
				text, redisCLIForms[text])
		}
	}
	return nil
}

// statementNames lists the words with which a line that is no Redis command may begin.
func statementNames() []string {
	return slices.Concat(slices.Sorted(maps.Keys(keywords)), faultKinds(), []string{"at", "cluster", "seed", "fails", "schedule"})
}

// checkBeginning refuses the usual wrong beginnings of a statement that is neither an assignment, a keyword nor a fault.
func checkBeginning(words []word) error {
	first, second := words[0].text, ""
	if len(words) > 1 {
		second = strings.ToLower(words[1].text)
	}
	lower := strings.ToLower(first)
	// WAIT and CLUSTER are Redis commands, too.
	statement := !isCommand(words) || lower == "wait" && second == "until" || lower == "cluster" && strings.HasPrefix(second, "--")
	name, value, joined := strings.Cut(first, "=")
	switch {
	case !statement:
	case lower != first && slices.Contains(statementNames(), lower):
		return fmt.Errorf("statements and faults must be in lower case: write `%s`", lower)
	case strings.HasSuffix(first, ">") || first == "$" || first == "redis-cli":
		return fmt.Errorf("unexpected %.40q before the command: write the command without a terminal prompt or redis-cli", first)
	case second == "=":
		return fmt.Errorf("%.40q is not a valid variable name: use lower-case letters, digits and _", first)
	case joined && namePattern.MatchString(name):
		return fmt.Errorf("an assignment needs spaces around =: write %.40s = %.40s", name, value)
	}
	return nil
}

// Constants that a value of nodes or a number can equal. `wait until leader != none` waits for any leader.
var (
	nodesPattern      = regexp.MustCompile(`^([n0-9,]*n[n0-9,]*|none|nil)$`)
	dollarNamePattern = regexp.MustCompile(`^\$[A-Za-z]`)
	numberPattern     = regexp.MustCompile(`^[-+.0-9][-+.0-9eE_]*$`)
)

// checkSides refuses a comparison whose result cannot depend on the cluster.
func (p *parser) checkSides(left, right value) error {
	if err := p.checkConstant(left, right.kind); err != nil {
		return err
	}
	if err := p.checkConstant(right, left.kind); err != nil {
		return err
	}
	switch {
	case left.constant() && right.constant():
		return fmt.Errorf("cannot compare two constants: one side must be a $variable or a function such as `leader`%s",
			p.suggestValue(left.word.text))
	case left.constant() && left.word.quote == 0 && functions[strings.ToLower(left.word.text)] != nil:
		return spelling.Unknown("function", left.word.text, []string{strings.ToLower(left.word.text)})
	}
	return nil
}

// checkConstant refuses an unquoted constant that was meant as a variable, or that the other side can never equal.
func (p *parser) checkConstant(v value, other kind) error {
	if !v.constant() || v.word.quote != 0 {
		return nil
	}
	text := v.word.text
	name := text
	if strings.HasPrefix(text, "$") {
		name = strings.ToLower(strings.Trim(text, "${}()"))
	}
	_, variable := p.samples[name]
	switch {
	case variable:
		return fmt.Errorf("%.40s is ambiguous: write $%s for the variable, or put quotes around literal text", text, name)
	case dollarNamePattern.MatchString(text):
		return fmt.Errorf("unknown variable %.40s: put quotes around it if it is literal text%s", text, p.suggestValue(name))
	case other == nodesKind && !nodesPattern.MatchString(text):
		return fmt.Errorf("invalid value %.40q in a comparison: expected a node name such as n1%s", text, p.suggestValue(text))
	case other == numberKind && !numberPattern.MatchString(text):
		return fmt.Errorf("cannot compare the text %.40q with a number%s", text, p.suggestValue(text))
	}
	return nil
}

// suggestValue returns the end of a message that names a similar variable or function, or "".
func (p *parser) suggestValue(text string) string {
	text = strings.ToLower(fmt.Sprintf("%.40s", text))
	prefix, near := "$", spelling.Nearest(text, slices.Sorted(maps.Keys(p.samples)))
	if len(near) == 0 {
		prefix, near = "", spelling.Nearest(text, slices.Sorted(maps.Keys(functions)))
	}
	if len(near) == 0 {
		return ""
	}
	return "; did you mean " + prefix + near[0] + "?"
}
