package reign

import (
	"fmt"
	"regexp"
	"strings"

	"raftkv/kv/logs/event"
)

// Wording is the user's description of a line that announces a new leader.
type Wording struct{ re *regexp.Regexp }

var placeholders = strings.NewReplacer(
	"{node}", `(?P<node>\w(?:[\w.:@-]*\w)?)`, "{term}", `(?P<term>\d+)`, "{group}", `(?P<group>\w(?:[\w./-]*\w)?)`,
)

// NewWording compiles a regular expression, in which {node}, {term} and {group} stand for these fields.
func NewWording(expr string) (*Wording, error) {
	re, err := regexp.Compile(placeholders.Replace(expr))
	if err != nil {
		return nil, fmt.Errorf(`%w: put \ before brackets and other special characters to match them literally`, err)
	}
	return &Wording{re}, nil
}

// match returns the statement of a line that fits, and its fields. It tries the message before the whole line.
func (w *Wording) match(msg, raw string) (s statement, fields map[string]string) {
	for _, text := range []string{msg, raw} {
		at := w.re.FindStringSubmatchIndex(text)
		if at == nil {
			continue
		}
		fields = make(map[string]string)
		for i, name := range w.re.SubexpNames() {
			if at[2*i] >= 0 {
				fields[name] = strings.Clone(text[at[2*i]:at[2*i+1]])
			}
		}
		changes := hasAny(strings.ToLower(text[at[0]:at[1]]), "becom|becam|elected|won|wins|to leader|toleader|成为|当选")
		return statement{state: Leads, before: text[:at[0]], status: !changes}, fields
	}
	return s, nil
}

// Fields returns the fields of a line that fits, and else nil.
func (w *Wording) Fields(m Mention) map[string]string {
	_, fields := w.match(m.Msg, m.Raw)
	return fields
}

// Mention is a line of another program that has a word for a leader.
type Mention struct {
	Msg, Raw string
	Node     string // "" if it is not known
	Term     event.Number
	Timeline any    // equal for the lines of one group and test
	State    string // by the built-in wordings, whose match follows Before
	Before   string
	// Loose marks a near miss of those wordings, Shared a log of several servers, and Continues a line such as a frame of a stack.
	Loose, Shared, Continues bool
}

func (r *Reader) noteMention(e *event.Event, s statement) {
	msg, raw := plain(e.Msg), plain(string(e.Raw))
	if !hasAny(strings.ToLower(raw+msg), "leader|elected|won|win|majority|master|primary|领导|当选|选举成功") {
		return
	}
	story := r.resolve(timelineKey{group: e.Group, test: r.logs[e.Stream].test})
	m := Mention{
		Msg: strings.Clone(msg), Raw: raw, Term: e.Term, Timeline: story, State: s.state, Before: s.before, Loose: s.loose,
		Shared: e.Shared || r.logs[e.Stream].tester.Marked(), Continues: e.Continues && (!e.Shared || e.Anonymous),
	}
	if !e.Unattributed && !e.Anonymous || !m.Shared && knownServers.Match(e.Raw) {
		m.Node = strings.Clone(e.Node)
	}
	r.OnMention(m)
}
