// Package suggest proposes a --leader for a log whose victories no built-in wording reads. It proposes an expression only after
// trying it on the log, and only if the line leaves no choice about the leader's name.
package suggest

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"raftkv/kv/logs/reign"
)

// lineKind stands for the lines that mention a leader in the same words.
type lineKind struct {
	Suggestion
	first reign.Mention
	text  string // the part of that line that an expression describes
	rank  int
}

// The ranks of a lineKind. A possible line gets a command only if it names the new leader.
const (
	unrelated = iota
	possible
	repeated // a status
	announcing
	recognized // by a built-in wording
)

// mention is a line on which suggestions are tried. Beyond maxMentions, only the first one of each kind is kept.
type mention struct {
	reign.Mention
	kind *lineKind
}

// Finder collects the lines that mention a leader. No suggested expression can match any other line. The zero value is ready for use.
type Finder struct {
	kinds    map[string]*lineKind
	mentions []mention
	cache    map[string]*lineKind // by a line without its digits, because classify is slow
}

func wording(expr string) *regexp.Regexp { return regexp.MustCompile(`(?i)` + expr) }

const maxKinds, maxMentions, maxSuggestions = 20_000, 100_000, 3

var (
	leaderWord = wording(`leader\w*|elected|\bw[oi]ns?\b|majority|master|primary|领导|当选|选举成功`)
	victory    = wording(`(?:bec[ao]m\w*|(?:\bturn|convert|promot|transi|switch|chang|state|role)\w*[ _]?(?:in)?to|candidate.{1,20}(?:to|>)|` +
		`\b(?:is|am|now|elected|(?:start|serv|select|chos)\w* as)|'m|new.?role)[\W_]*(?:(?:the|a|as|to|new|now) )*(?:leader|master|primary)|` +
		`(?:^|\d\W* |(?:was|is|am|got|been) )elected(?: leader)?|\bw[oi]ns?\b|(?:acquir|gain|assum)\w+ leadership|leadership (?:acquir|gain)|` +
		`\b(?:self is|i am) (?:\w+ ){1,4}leader|(?:^|- )leading\W+leader|` +
		`(?:got|gets?|receive[ds]?|achieved|has) (?:a |the )?majority (?:of )?vote|(?:成为|变成|变为|转为).{0,4}(?:leader|领导)|当选|选举成功|^\W*leader!`)
	routine = wording(`\b(?:no|nil)\b|append|heartbeat|sen[dt]|lost|higher|snapshot|command|wrong|client|clerk|forward|redirect`)
	// reported precedes a victory that is not a fact about the writer of the line.
	reported = wording(`\b(?:that|which|who|no|none|other|(?:wait|think|hear|see|saw|learn|know|check|tr[yi]|want|hope)\w*) (?:\w+ )?$|` +
		`\b(?:to|of|for|from|without|on|after|since) $`)
	// qualified begins with the words of a victory, and means something else.
	qualified = wording(`^\W*(?:\d\W*)?(?:elected|(?:turn|chang|switch)\w* to) (?:a |the |new )+leader|` +
		`^[^,]*leader(?:-\w|'s| candidate| election)|\b(?:but|higher)\b`)
	clauseEnd = regexp.MustCompile(`[,;，{]|$`)
	// status is the beginning of a line that a leader writes about itself, or the role in a line that lists the state of its server.
	status = wording(`^\W*leader\W{0,3}\d+\W{1,3}term\W{0,3}\d+|` +
		`(?:\[\d\]:? *)?(?:\b(?:state|role|status)(?: is)?[ :=>"'\[(-]{1,6}leader\b|\bis_?leader\W{1,3}true|\[leader\])`)
)

// announces reports whether the words of a victory in msg[from:to] may mean one.
func announces(msg string, from, to int) bool {
	clause := msg[strings.LastIndexAny(msg[:from], ",;")+1 : from]
	return !reign.Hedged(clause+msg[from:to+clauseEnd.FindStringIndex(msg[to:])[0]]) && !reported.MatchString(clause) &&
		!routine.MatchString(clause) && !qualified.MatchString(msg[from:])
}

// classify returns the key of a line's kind, and its rank. The key lacks the words before a victory, which may name the server.
func classify(m reign.Mention, text string) (key string, rank int) {
	won := victory.FindStringIndex(text)
	switch role := status.FindString(text); {
	case m.State == reign.Leads:
		return reign.Shape(strings.TrimPrefix(m.Msg, m.Before)), recognized
	case m.State != "", m.Continues, !leaderWord.MatchString(text):
	case won != nil && announces(text, won[0], won[1]) && !strings.HasSuffix(role, text[won[0]:won[1]]):
		return reign.Shape(text[won[0]:]), announcing
	case role != "":
		return reign.Shape(role), repeated
	case !reign.Hedged(text) && !routine.MatchString(text):
		rank = possible
	}
	return reign.Shape(text), rank
}

// Note takes the next line.
func (f *Finder) Note(m reign.Mention) {
	if f.kinds == nil {
		f.kinds, f.cache = make(map[string]*lineKind), make(map[string]*lineKind)
	}
	key := m.State + strings.Join(strings.FieldsFunc(m.Raw+m.Msg, unicode.IsDigit), "0")
	k := f.cache[key]
	if k == nil {
		k = f.kindOf(m)
	}
	if k == nil {
		return
	}
	if len(f.cache) < maxKinds {
		f.cache[key] = k
	}
	k.Count++
	if k.Count == 1 || len(f.mentions) < maxMentions {
		f.mentions = append(f.mentions, mention{m, k})
	}
}

// kindOf returns the kind of a line, or nil if there are too many.
func (f *Finder) kindOf(m reign.Mention) *lineKind {
	text := strings.TrimSpace(m.Msg)
	if !leaderWord.MatchString(text) {
		text = m.Raw
	}
	key, rank := classify(m, text)
	key += strconv.Itoa(rank)
	if f.kinds[key] == nil && len(f.kinds) < maxKinds {
		f.kinds[key] = &lineKind{Suggestion{Line: strings.TrimSpace(m.Raw)}, m, text, rank}
	}
	return f.kinds[key]
}

// Suggestion is a line that may announce a leader.
type Suggestion struct {
	Line  string
	Count int
	Node  string   // that the flags find in the line, if they do
	Flags []string // that read exactly the lines like it; nil if that takes a guess
}

// ranked returns the kinds, the most likely one first.
func (f *Finder) ranked() []*lineKind {
	return slices.SortedFunc(maps.Values(f.kinds), func(a, b *lineKind) int {
		frequent := b.Count - a.Count // it shows the most leaders
		if a.rank == possible || a.rank == announcing {
			frequent = -frequent // an announcement is rare
		}
		return cmp.Or(b.rank-a.rank, frequent, strings.Compare(a.Line, b.Line))
	})
}

// NearMisses returns lines that have the words of a built-in wording, but do not clearly state a victory.
func (f *Finder) NearMisses() (all []Suggestion) {
	for _, k := range f.ranked() {
		if k.first.Loose && len(all) < maxSuggestions {
			all = append(all, k.Suggestion)
		}
	}
	return all
}

// Suggestions returns one line with flags, or else the most likely lines.
func (f *Finder) Suggestions() (all []Suggestion) {
	kinds := slices.DeleteFunc(f.ranked(), func(k *lineKind) bool { return k.rank == unrelated && !k.first.Loose })
	best, most := Suggestion{}, 0
	for _, k := range kinds[:min(len(kinds), 3*maxSuggestions)] {
		all = append(all, k.Suggestion)
		if k.rank == unrelated || k.rank < announcing && kinds[0].rank >= announcing { // such lines show only some of the announced leaders
			continue
		}
		if s, leaders := f.suggest(k); leaders > most && (most == 0 || k.rank == kinds[0].rank) {
			best, most = s, leaders
		}
	}
	if most > 0 {
		return []Suggestion{best}
	}
	return all[:min(len(all), maxSuggestions)]
}

// suggest tries expressions for a kind. It returns the first one that passes, and the number of leaders that it shows, or 0.
func (f *Finder) suggest(k *lineKind) (s Suggestion, leaders int) {
	texts := []string{k.text, k.Line}
	if k.rank == repeated {
		texts = []string{status.FindString(k.text), k.text, k.Line}
	}
	for _, oneNode := range []bool{false, true} {
		for _, text := range texts {
			for _, expr := range k.expressions(text, oneNode) {
				w, err := reign.NewWording(expr)
				if err != nil { // the line is no valid UTF-8
					continue
				}
				leaders = f.try(k, w)
				if leaders > 0 {
					s = Suggestion{k.Line, k.Count, w.Fields(k.first)["node"], []string{"--leader", expr}}
					if oneNode {
						s.Flags = append(s.Flags, "--one-node")
					}
					return s, leaders
				}
			}
		}
	}
	return s, 0
}

// try counts the leaders that a wording finds. It returns 0 if the wording misses a line of its kind, matches another kind,
// or is contradicted by its own result.
func (f *Finder) try(k *lineKind, w *reign.Wording) (leaders int) {
	type leader struct{ node, term string }
	seen, returns := make(map[any][]leader), false
	for _, m := range f.mentions {
		fields := w.Fields(m.Mention)
		if m.kind == k && fields == nil || m.kind != k && fields != nil && k.rank != repeated { // a status is a part of any line
			return 0
		}
		if fields == nil {
			continue
		}
		c := leader{cmp.Or(fields["node"], m.Node), cmp.Or(fields["term"], strconv.FormatUint(m.Term.Value, 10))}
		if c.node == "" && m.Shared {
			return 0
		}
		before, hasTerm := seen[m.Timeline][max(0, len(seen[m.Timeline])-maxRecent):], c.term != "0"
		if k.rank >= announcing && hasTerm { // an earlier one may be of another run
			before = before[max(0, len(before)-1):]
		}
		switch {
		case k.rank != recognized && hasTerm && slices.ContainsFunc(before, func(o leader) bool { return o.term == c.term && o != c }):
			return 0
		case len(before) > 0 && before[len(before)-1] == c, hasTerm && slices.Contains(before, c):
		default:
			returns = returns || slices.Contains(before, c)
			seen[m.Timeline] = append(before, c)
			leaders++
		}
	}
	// Without terms, a deposed leader that repeats its line looks like a new one.
	if returns && (k.rank < announcing || k.rank == announcing && k.Count > 2*leaders) {
		return 0
	}
	return leaders
}

// maxRecent bounds the earlier leaders with which try compares a line.
const maxRecent = 100
