package scenario

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
)

// answer is what a client got for a command.
type answer struct {
	reply   kv.Reply
	err     error // no reply came
	outcome nodeclient.Outcome
	node    string
}

// reserved are the words that mean something in an expectation, unless they have quotes.
var reserved = []string{"nil", "error", "lost", "unknown", "refused", "any", "or", "[", "]"}

// String shows an answer as an expectation that matches it.
func (a *answer) String() string {
	switch {
	case a.err != nil && a.outcome == nodeclient.Refused:
		return "refused: " + a.node + " is not running"
	case a.err != nil:
		return "lost"
	}
	return showTokens(tokens(nil, &a.reply))
}

// tokens flattens a reply. Text has quotes, so that it differs from nil and from brackets.
func tokens(out []word, r *kv.Reply) []word {
	switch r.Kind {
	case kv.Nil, kv.NilArray:
		return append(out, word{text: "nil"})
	case kv.Error:
		return append(out, word{text: "error " + string(r.Str)})
	case kv.Int, kv.Bool:
		return append(out, word{strconv.FormatInt(r.Int, 10), '"'})
	case kv.Array, kv.Set, kv.Map, kv.Push:
		out = append(out, word{text: "["})
		for i := range r.Elems {
			out = tokens(out, &r.Elems[i])
		}
		return append(out, word{text: "]"})
	}
	return append(out, word{string(r.Str), '"'})
}

func showTokens(words []word) string {
	var b strings.Builder
	for i, w := range words {
		if i > 0 && !words[i-1].is("[") && !w.is("]") {
			b.WriteByte(' ')
		}
		quoted := strconv.Quote(w.text)
		plain := w.text != "" && len(quoted) == len(w.text)+2 && !strings.ContainsAny(w.text, " []#'") && !slices.Contains(reserved, w.text)
		if w.quote == 0 || plain {
			quoted = w.text
		}
		b.WriteString(quoted)
	}
	return b.String()
}

// expectation lists the answers that a command may get. None: any reply but an error.
type expectation [][]word

var errExpectation = errors.New(`syntax error: "->" must be followed by one value or a list in brackets ` +
	`(examples: -> OK, -> "two words", -> [a b], -> error)`)

func (p *parser) parseExpectation(words []word) (expectation, error) {
	alternatives := splitAt(words, "or")
	for _, words := range alternatives {
		depth := 0
		for i, w := range words {
			if _, err := w.expand(p.sample); err != nil {
				return nil, err
			}
			if i > 0 && depth == 0 && !words[0].is("error") {
				return nil, errExpectation
			}
			if depth > 0 && w.quote == 0 && strings.HasSuffix(w.text, ",") && i+1 < len(words) && !words[i+1].is("]") {
				return nil, errors.New("unexpected comma in a list: separate elements with spaces, as in [a b], or quote the element")
			}
			if w.is("[") {
				depth++
			} else if w.is("]") {
				depth--
			}
		}
		if len(words) == 0 || depth != 0 {
			return nil, errExpectation
		}
	}
	return alternatives, nil
}

// check returns nil, or a mismatch.
func (x expectation) check(e *env, a *answer) error {
	if len(x) == 0 && (a.err != nil || a.reply.Kind == kv.Error) {
		return mismatch{"any reply except an error", tail(a.String())}
	}
	var shown []string
	for _, words := range x {
		want := make([]word, len(words))
		for i, w := range words {
			text, err := w.expand(e.lookup)
			if err != nil {
				return err
			}
			if want[i] = (word{text, '"'}); w.quote == 0 && slices.Contains(reserved, w.text) {
				want[i] = w
			}
		}
		if matches(want, a) {
			return nil
		}
		shown = append(shown, showTokens(want))
	}
	if shown == nil {
		return nil
	}
	return mismatch{tail(strings.Join(shown, " or ")), tail(a.String())}
}

func matches(want []word, a *answer) bool {
	switch first := want[0]; {
	case first.is("any"):
		return true
	case first.is("unknown"):
		return a.outcome == nodeclient.Unknown
	case first.is("refused"):
		return a.outcome == nodeclient.Refused
	case first.is("lost"):
		return a.outcome == nodeclient.Unknown && a.err != nil
	case a.err != nil:
		return false
	case first.is("error"):
		var prefix []string
		for _, w := range want[1:] {
			prefix = append(prefix, w.text)
		}
		return a.reply.Kind == kv.Error && strings.HasPrefix(string(a.reply.Str), strings.Join(prefix, " "))
	case a.reply.Kind == kv.Simple && len(want) == 1 && first.quote != 0: // a status is no data: ok and +OK mean OK
		return strings.EqualFold(strings.TrimPrefix(first.text, "+"), strings.TrimPrefix(string(a.reply.Str), "+"))
	}
	return slices.Equal(want, tokens(nil, &a.reply))
}
