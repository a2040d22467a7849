package faultinject

import "strings"

// valueKind is what the last word of a fault's line is.
type valueKind uint8

const (
	noValue         valueKind = iota
	aSpan                     // 20ms or 20ms±5ms
	aDuration                 // 200ms
	anOffset                  // +5s, -1h
	aRate                     // 100kb/s
	aSize                     // 10mb
	aPercent                  // 1%
	aGroup                    // 2
	twoSides                  // n1,n2 n3
	aRule                     // stale-reads; it stands before the nodes
	aFilter                   // INCR,SET key user:* client worker 10% once
	aDelayAndFilter           // 2s, and a filter
	someMessages              // entries,votes from n1 to n2,n3 group 1
	aStep                     // elected; it stands before the nodes
)

// many is more nodes than a line may name.
const many = 64

// filterSyntax is the form of a Filter.
const filterSyntax = "[COMMAND[,COMMAND...]] [key PATTERN] [client PATTERN] [PERCENT%] [once]"

// formOf returns the form of a kind, or nil.
func formOf(kind Kind) *form {
	for i := range forms {
		if forms[i].kind == kind {
			return &forms[i]
		}
	}
	return nil
}

// names is how many words of a line are names in any case, before anything else may come.
func (f *form) names() int {
	switch f.value {
	case twoSides:
		return 2
	case aRule, aStep, someMessages:
		return 1
	}
	return f.least
}

// leads reports whether the value stands before the nodes.
func (f *form) leads() bool { return f.value == aRule || f.value == aStep }

// grouped reports whether the line takes the option "group N".
func (f *form) grouped() bool { return f.value == someMessages || f.value == aStep }

// breaks tells whether a rule can be broken for as long as the fault lasts.
func (f *form) breaks() bool { return f.value != aRule && !(&Fault{Kind: f.kind}).Once() }

// valueWords are what stands for the last word of a line where its form is shown.
var valueWords = map[valueKind]string{
	aSpan: "TIME[±TIME]", aDuration: "TIME", anOffset: "+TIME|-TIME", aRate: "SIZE/s", aSize: "SIZE", aPercent: "PERCENT%", aGroup: "GROUP",
	twoSides: "NODE[,NODE...] NODE[,NODE...]", aRule: "RULE", aFilter: filterSyntax, aDelayAndFilter: "TIME " + filterSyntax,
	someMessages: "KIND[,KIND...] [from NODE[,NODE...]] [to NODE[,NODE...]]", aStep: "STEP",
}

// syntax shows the form of a line, but for what all kinds take: "breaking RULE", "for TIME"
// and "seed N".
func (f *form) syntax() string {
	words := []string{string(f.kind)}
	add := func(word string, optional bool) {
		if optional {
			word = "[" + word + "]"
		}
		words = append(words, word)
	}
	if f.leads() {
		add(valueWords[f.value], false)
	}
	switch {
	case f.most == many:
		add("NODE ...", f.least == 0)
	case f.most == 2 && f.least == 0:
		add("NODE [NODE]", true)
	default:
		for i := range f.most {
			add("NODE", i >= f.least)
		}
	}
	if word := valueWords[f.value]; word != "" && !f.leads() {
		add(word, f.optional)
	}
	for _, option := range []struct {
		word  string
		taken bool
	}{{"one-way", f.oneWay}, {"reset", f.reset}, {"every TIME", f.every}, {"group GROUP", f.grouped()}} {
		if option.taken {
			add(option.word, true)
		}
	}
	return strings.Join(words, " ")
}

// Help is a kind as a person is told of it.
type Help struct {
	Kind                     Kind
	Syntax, Example, Meaning string
}

// Kinds lists what there is.
func Kinds() []Help {
	out := make([]Help, len(forms))
	for i, f := range forms {
		out[i] = Help{f.kind, f.syntax(), f.example, f.meaning}
	}
	return out
}
