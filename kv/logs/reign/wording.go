package reign

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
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
		return nil, fmt.Errorf(`%w: put \ before brackets and other signs that stand for themselves`, err)
	}
	return &Wording{re}, nil
}

// match returns the statement of a line that fits, and its fields. It tries the message before the whole line.
func (w *Wording) match(e *event.Event) (s statement, fields map[string]string) {
	for _, text := range []string{plain(e.Msg), plain(string(e.Raw))} {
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
		return statement{state: Leads, before: text[:at[0]]}, fields
	}
	return s, nil
}

// likelyLines are messages that may announce a leader, by their first words. They only serve to suggest a Wording.
type likelyLines map[string]*likelyLine

type likelyLine struct {
	examples []string
	raw      string // the first one
	count    int
	score    int
	status   bool // it reports the role again and again
	named    bool // its node is known
	shared   bool // its log is of several
}

const maxLikelyLines, maxExamples, maxSuggestions = 2000, 20, 3

var (
	// variable is a number, an address or a hexadecimal id.
	variable   = regexp.MustCompile(`\b[0-9a-f]{8,}(?:-[0-9a-f]{4,})*\b|\d+(?:[.:/]\d+)*`)
	leaderWord = wording(`leader\w*|elected|\bw[oi]ns?\b|majority|master|primary|领导|当选|选举成功`)
	victory    = wording(`bec[ao]m|elected|\bw[oi]ns?\b|to_? ?leader|(?:new|is|as|am|'m|now)(?: the| a)? leader|` +
		`acquir|promot|new.?role|成为|当选|选举成功|leader!`)
	routine = wording(`\b(?:not?|nil)\b|n't|fail|append|commit|heartbeat|send|sent|reject|lost|follow|` +
		`snapshot|command|wrong|pre.?vote|不|未`)
	// acting begins a line that a leader writes about itself.
	acting = wording(`^\W*leader\W{0,3}\d+\W{1,3}term\W{0,3}\d+`)
	// roleStatus is the role in a line that lists the state of its server.
	roleStatus = wording(`(?:state|role|status)[ :=>"'\[(-]{1,6}leader\b|\bis_?leader\W{1,3}true|\[leader\]`)
	bareLabel  = regexp.MustCompile(`^\[\d\]:? *$`)
	termLabel  = wording(`(?:term|epoch|\bt|任期)(?: is)?\W{0,3}$`)
	otherLabel = wording(`(?:votes?|tally|count|index|idx|len|with|got|received|\.\w{1,4}|gid|group|state)\W{0,3}$`)
	nodeLabel  = wording(`(?:\b[sn]|node|server|peer|id|me|self|who|raft|leader|节点)(?: is)?\W{0,3}$`)
)

// note keeps a line. known says that a built-in wording has recognised it.
func (all likelyLines) note(e *event.Event, known, shared bool) {
	msg := strings.TrimSpace(plain(e.Msg))
	if !hasAny(strings.ToLower(msg), "leader|elected|won|win|majority|master|primary|领导|当选|选举成功") {
		return
	}
	at := leaderWord.FindStringIndex(msg)
	if at == nil {
		return
	}
	// Such lines repeat, but their term tells the reigns apart. So they can stand in for a missing announcement.
	if head := acting.FindString(msg); head != "" && !known && !victory.MatchString(msg) {
		msg = head
	}
	status, named := false, !e.Unattributed && !e.Anonymous
	if role := roleStatus.FindStringIndex(msg); role != nil && !known && !victory.MatchString(msg) {
		status = true
		if named { // the role alone fits all such lines
			// With the server's label before it, the expression also reads lines that concurrent writers have torn.
			label := strings.LastIndexByte(strings.TrimRight(msg[:role[0]], " "), ' ') + 1
			if bareLabel.MatchString(msg[label:role[0]]) && "S"+variable.FindString(msg[label:]) == e.Node {
				role[0], named = label, false
			}
			msg = msg[role[0]:role[1]]
			at = leaderWord.FindStringIndex(msg)
		}
	}
	words := strings.Fields(variable.ReplaceAllString(msg[at[1]:], "0"))
	key := variable.ReplaceAllString(msg[:at[1]], "0") + strings.Join(words[:min(2, len(words))], " ")
	l := all[key]
	if l == nil && len(all) < maxLikelyLines {
		l = &likelyLine{raw: strings.TrimSpace(plain(string(e.Raw))), named: named || knownServers.Match(e.Raw)}
		l.score = 2*min(2, len(victory.FindAllString(msg, -1))) - len(routine.FindAllString(msg, 3))
		l.shared, l.status = shared, status
		if status {
			l.score = 1 // below any announcement
		}
		if known {
			l.score += 10
		}
		all[key] = l
	}
	if l == nil {
		return
	}
	if l.count++; len(l.examples) < maxExamples {
		l.examples = append(l.examples, strings.Clone(msg))
	}
}

// rank orders lines of equal score. An announcement is rare, but the most frequent status line shows the most leaders.
func (l *likelyLine) rank() int {
	if l.status {
		return -l.count
	}
	return l.count
}

// Suggestion is a line that may announce a leader, with the flags that read it so.
type Suggestion struct {
	Line  string
	Count int
	Node  string // that the flags find in the line, if they do
	Flags []string
}

// Suggestions returns the most likely lines first.
func (r *Reader) Suggestions() (all []Suggestion) {
	lines := slices.SortedFunc(maps.Values(r.likely), func(a, b *likelyLine) int {
		return cmp.Or(b.score-a.score, a.rank()-b.rank(), strings.Compare(a.raw, b.raw))
	})
	for _, l := range lines {
		if len(all) == maxSuggestions || l.score < 0 || l.score == 0 && lines[0].score > 0 || l.status && len(all) > 0 {
			break
		}
		expr := expressionOf(l.examples, !l.named || acting.MatchString(l.examples[0]))
		if whole := expressionOf([]string{l.raw}, true); !l.named && !strings.Contains(expr, "{node}") && strings.Contains(whole, "{node}") {
			expr = whole
		}
		flags := []string{"--leader", expr}
		if !l.named && !strings.Contains(expr, "{node}") {
			if l.shared {
				continue // no flag can add the server to this line
			}
			flags = append(flags, "--one-node")
		}
		w, err := NewWording(expr)
		if err != nil { // the line is no valid UTF-8
			continue
		}
		if s, fields := w.match(&event.Event{Msg: l.examples[0], Raw: []byte(l.raw)}); s.state == Leads {
			all = append(all, Suggestion{l.raw, l.count, fields["node"], flags})
		}
	}
	return all
}

// expressionOf generalises examples of one message. It ends as early as it can, because the rest often lists state.
func expressionOf(examples []string, needsNode bool) string {
	text := examples[0]
	word := leaderWord.FindStringIndex(text)
	if word == nil {
		return ""
	}
	spans := variable.FindAllStringIndex(text, -1)
	names, end := make(map[int]string), len(text)
	if i := slices.IndexFunc(spans, func(s []int) bool { return s[0] >= word[1] }); i >= 0 {
		end = spans[i][0]
	}
	if i := slices.IndexFunc(spans, func(s []int) bool { return termLabel.MatchString(text[:s[0]]) }); i >= 0 {
		names[i], end = "{term}", max(end, spans[i][1])
	}
	if i := nodeSpan(examples, spans, needsNode); i >= 0 {
		names[i], end = "{node}", max(end, spans[i][1])
	}
	var expr strings.Builder
	from := 0
	for i, s := range spans {
		if s[1] <= end {
			literal := text[from:s[0]]
			if names[i] == "" {
				literal = strings.TrimSuffix(literal, "-")
			}
			expr.WriteString(regexp.QuoteMeta(literal) + cmp.Or(names[i], `\S+`))
			from = s[1]
		}
	}
	expr.WriteString(regexp.QuoteMeta(strings.TrimRight(text[from:end], " -")))
	if acting.FindString(text) == text { // later in a line, the same words name another server
		return "^" + blanks.ReplaceAllString(expr.String(), `\s+`)
	}
	return blanks.ReplaceAllString(expr.String(), `\s+`)
}

var (
	blanks = regexp.MustCompile(`\s\s+|\t`)
	// leaderLabel precedes the leader in the line of another node.
	leaderLabel = wording(`(?:new leader|leader (?:is|elected|changed to)|elected leader)[ :=]+[a-z]*$`)
	dateOrTime  = regexp.MustCompile(`^\d+(?:/|:\d\d:|\.\d+$)`)
)

// nodeSpan returns the variable that most likely names the leader, or -1.
func nodeSpan(examples []string, spans [][]int, needed bool) int {
	text, best, most := examples[0], -1, 0
	for i, s := range spans {
		before, value, score := text[:s[0]], text[s[0]:s[1]], 0
		switch {
		case termLabel.MatchString(before), otherLabel.MatchString(before), dateOrTime.MatchString(value):
			continue
		case leaderLabel.MatchString(before):
			return i
		case nodeLabel.MatchString(before):
			score = 3
		case len(value) == 1:
			score = 1
		}
		if slices.ContainsFunc(examples, func(other string) bool {
			values := variable.FindAllString(other, i+1)
			return len(values) > i && values[i] != value
		}) {
			score++
		}
		if needed && score > most {
			best, most = i, score
		}
	}
	return best
}
