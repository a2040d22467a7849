package reign

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
)

// subject is the name that a message has for the node whose state changes. It need not be the log's own node.
type subject struct {
	name string // "" if there is none
	// server says that a word such as "server" stands before a number; node, that it is a node for another reason.
	// Without both it may as well be a group or a count.
	server, node bool
}

var (
	// noise are numbers that name no node: terms and places in the source.
	noise = wording(`(?:\b(?:at|in|for|of) )?(?:(?:\bcurrent_?|\b)term\W{0,3}\d+|\bt[:=]?\d+\b)|\S+\.(?:go|cc|rs|java|py|cpp):\d+`)
	words = regexp.MustCompile(`\w(?:[\w.:@/=-]*\w)?|[,;]`)
	// pair is a word with a number, such as node2 and votes=3.
	pair = regexp.MustCompile(`^([A-Za-z_]+?)([:=_-]?)(\d+)$`)
	hex  = regexp.MustCompile(`^[0-9a-f]+$`)
	// filler may stand between a subject and its verb.
	filler = wording(`^(?:ha[sd]|have|is|was|been|just|now|then|successfully|finally|s|state|role|changes?|changed|transitions?|leader|` +
		`candidate|follower|i|m|am|we|are|this|status|completed|(?:chang|convert|switch|transition|turn)(?:e?s|ed|ing)?)$`)
	preposition = wording(`^(?:from|to|for|of|by|with|than|on)$`)
)

// subjectOf finds the subject at the end of the text before a verb.
func subjectOf(before string) subject {
	all := words.FindAllString(noise.ReplaceAllString(before, " "), -1)
	word := func(i int) string {
		if i < 0 {
			return ""
		}
		return all[i]
	}
	for i, name := range slices.Backward(all) {
		parts := pair.FindStringSubmatch(name)
		var s subject
		start := i - 1 // the word before the subject and its label
		switch number := strings.Trim(name, "0123456789") == ""; {
		case filler.MatchString(name):
			continue
		case parts != nil && (format.NamesServer(parts[1]) || parts[1]+parts[2] == "n"):
			s = subject{name: parts[3], server: true}
		case parts != nil && strings.ContainsAny(parts[2], ":="):
			continue
		case format.NamesServer(word(i - 1)):
			s, start = subject{name: name, server: number, node: len(name) == 1 || strings.ContainsAny(name, "0123456789")}, i-2
		case word(i-1) == "at" && format.NamesServer(word(i-2)):
			s = subject{name: name, node: true}
		case strings.ContainsAny(name, "0123456789"):
			s = subject{name: name, node: i == 0 && hex.MatchString(name) && strings.HasPrefix(before, name)} // etcd's
		}
		if preposition.MatchString(word(start)) || s.name == "," || s.name == ";" {
			return subject{}
		}
		return s
	}
	return subject{}
}

// serverOf returns the number of a server of a course project: 1 for S1 and for run2/S1.
func serverOf(node string) (number string, ok bool) {
	number, ok = strings.CutPrefix(node[strings.LastIndexByte(node, '/')+1:], "S")
	_, err := strconv.ParseUint(number, 10, 8)
	return number, ok && err == nil
}

const groupWords = `(?:raft[_-]?)?(queue|group|gid|partition|shard|region|range|tablet)(?:[_ -]?(?:id|name))?`

var (
	groupInText = wording(`\b` + groupWords + `[ :=#_\[-]*('[^']*'(?: in \w+ '[^']*')?|"[^"]*"|[\w./-]*\d\w*)`)
	// groupAndPeer is a replica of SOFAJRaft, as in "Node <orders/10.0.0.1:7848>".
	groupAndPeer = regexp.MustCompile(`\bNode <([^/<> ]+)/[^<> ]+:\d+>`)
	groupKey     = wording(`^` + groupWords + `$`)
)

// groupOf returns the group that a line without the field mentions: its number, or else its name.
func groupOf(e *event.Event) (id event.Number, name string) {
	kind, value := "", ""
	if found := groupInText.FindStringSubmatch(plain(e.Msg)); found != nil {
		kind, value = found[1], found[2]
	}
	if found := groupAndPeer.FindStringSubmatch(plain(e.Msg)); found != nil {
		kind, value = "group", found[1]
	}
	e.Attrs(func(key string, v event.Value) bool {
		if found := groupKey.FindStringSubmatch(key); found != nil && v.Text != "" {
			kind, value = found[1], v.Text
		}
		return true
	})
	if n, err := strconv.ParseUint(value, 10, 64); err == nil {
		return event.Number{Value: n, Set: true}, ""
	}
	if value == "" {
		return id, ""
	}
	return id, strings.ToLower(kind) + " " + value
}
