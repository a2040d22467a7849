package suggest

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// variable is a date, a time, a number, an address or a hexadecimal id.
	variable   = regexp.MustCompile(`\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d[\d.,:+-]*\d|\b[0-9a-f]{8,}(?:-[0-9a-f]{4,})*\b|\d+(?:[.:/]\d+)*`)
	termLabel  = wording(`(?:term|epoch|\bt|任期)(?: is)?\W{0,3}$`)
	otherLabel = wording(`(?:votes?|tally|count|index|idx|len|with|got|received|\.\w{1,4}|gid|group|state|from\W*[a-z]*)\W{0,3}$`)
	nodeLabel  = wording(`(?:\b[sn]|node|server|peer|replica|candidate|\b(?:node|server|raft)?_?id|\bme|self|who|raft|\brf|^\W*leader|节点)` +
		`(?: is)?[^\w,]{0,3}$`)
	// leaderLabel precedes the leader in the line of another node.
	leaderLabel = wording(`(?:new leader(?: is| elected)?|leader (?:is now|elected|changed to)|^leader is|elected leader)` +
		`[ :=]+(?:node |server |[a-z]+-?)?$`)
	anyLabel   = regexp.MustCompile(`[a-z][ #]{0,2}[\[(=:-]?$`)
	afterWord  = regexp.MustCompile(`[a-z] $`)
	dateOrTime = regexp.MustCompile(`^\d+(?:/|:\d\d:|-\d\d-|\.\d+$)|^\d{6}$`)
	blanks     = regexp.MustCompile(`\s\s+|\t`)
	plainWord  = regexp.MustCompile(`\b[A-Za-z]{2,}\b`)
)

// expressions generalises a text. The first result ends as early as it can, because the rest often lists state.
// There is none if the leader's name would be a guess.
func (k *lineKind) expressions(text string, oneNode bool) (all []string) {
	word, spans := leaderWord.FindStringIndex(text), variable.FindAllStringIndex(text, -1)
	if won := victory.FindStringIndex(text); won != nil {
		word = won
	}
	if word == nil {
		return nil
	}
	node, sure := k.nodeSpan(text, spans, word)
	if !sure || oneNode != (node < 0 && k.first.Node == "") || oneNode && (k.first.Shared || k.rank < announcing) {
		return nil
	}
	term := slices.IndexFunc(spans, func(s []int) bool { return termLabel.MatchString(text[:s[0]]) })
	quote := func(s string) string { return blanks.ReplaceAllString(regexp.QuoteMeta(s), `\s+`) }
	expr, from := "", 0
	for i, s := range append(spans, []int{len(text), len(text)}) {
		literal, field := text[from:s[0]], map[int]string{node: "{node}", term: "{term}"}[i]
		if s[0] >= word[1] && i > max(node, term) && len(all) < 6 {
			if from >= word[1] {
				all = append(all, expr)
			}
			all = append(all, expr+quote(strings.TrimRight(literal, " -")))
		}
		if field == "" {
			literal, field = strings.TrimSuffix(literal, "-"), `\S+`
		}
		expr, from = expr+quote(literal)+field, s[1]
	}
	if k.rank == repeated && !status.MatchString("x "+text) { // later in a line, the same words name another server
		return []string{"^" + all[0]}
	}
	all = append(all, "^"+all[0], all[len(all)-1]+"$")
	if node < 0 && k.first.Node != "" && k.rank == announcing { // the text before the victory may vary
		all = append(all, quote(text[word[0]:word[1]]))
	}
	return all
}

// nodeSpan returns the variable that names the leader, or -1 if that is the writer of the line. word is the place of the victory.
func (k *lineKind) nodeSpan(text string, spans [][]int, word []int) (node int, sure bool) {
	node, bare, names, unknown := -1, -1, make(map[string]bool), 0
	for i, s := range spans {
		before, value := text[:s[0]], text[s[0]:s[1]]
		adjacent := !plainWord.MatchString(text[min(s[1], word[1]):max(s[0], word[0], min(s[1], word[1]))])
		beside := adjacent && len(value) <= 2 && s[0] <= word[1]+2 && (s[0] > word[0] || !strings.HasSuffix(before, "["))
		switch {
		case termLabel.MatchString(before), otherLabel.MatchString(before), dateOrTime.MatchString(value):
		case leaderLabel.MatchString(before) && k.rank != recognized:
			return i, true
		case k.first.Shared && beside && s[1]+1 == word[0] && text[s[1]] == ' ' && afterWord.MatchString(before), // the subject of the verb
			nodeLabel.MatchString(before), k.first.Node != "" && (beside || k.rank == repeated && before == "["):
			node, names[value] = i, true
		case s[0] <= word[0] && !anyLabel.MatchString(before):
			bare, unknown = i, unknown+1
		case s[0] <= word[0] || adjacent:
			unknown++
		}
	}
	if k.first.Node != "" {
		delete(names, k.first.Node[len(strings.TrimRight(k.first.Node, "0123456789")):])
		return node, len(names) == 0 && k.rank > possible
	}
	if node < 0 && unknown == 1 && bare >= 0 {
		return bare, k.rank > possible
	}
	return node, (len(names) == 1 || len(names)+unknown == 0) && k.rank > possible
}
