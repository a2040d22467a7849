package way

import (
	"cmp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/logline"
)

// Finder looks for the entries that carried what somebody asks for. Feed it the
// proposals and answers of the traces in the order of time, then look at Found.
type Finder struct {
	// Name is a key, or the id of a session or of a transaction across groups; Index one of raft's indexes, 0 if a
	// name is looked for.
	Name  string
	Index uint64
	// Most is how many entries are kept: the last ones.
	Most int

	// Found are the entries, Earlier is how many more there were before them.
	Found   []Entry
	Earlier int

	// pending are entries whose answer is not known.
	pending map[place]Entry
}

type place struct {
	node            string
	group, proposal uint64
}

// Event takes the next line.
func (f *Finder) Event(e *event.Event) {
	if f.pending == nil {
		f.pending = make(map[place]Entry)
	}
	at := place{e.Node, e.Group.Value, e.Uint("proposal")}
	switch {
	case isProposal(e):
		f.unanswered(at) // of an earlier process
		if f.Name == "" || names(e, "keys", f.Name) || names(e, "sessions", f.Name) || names(e, "transaction", f.Name) {
			f.pending[at] = proposed(e)
		}
	case e.Msg == sayAppended:
		if x, ok := f.pending[at]; ok {
			x.Term, x.Index = e.Term.Value, e.Index.Value
			f.pending[at] = x
		}
	case isAnswer(e):
		x, ok := f.pending[at]
		if !ok {
			return
		}
		delete(f.pending, at)
		x.Term, x.Index, x.Answered, x.Failure = cmp.Or(e.Term.Value, x.Term), cmp.Or(e.Index.Value, x.Index), e.Time, e.Text("error")
		if f.Name != "" || x.Index == f.Index {
			f.add(x)
		}
	}
}

// Close takes what is still without an answer at the end of the traces.
func (f *Finder) Close() {
	for at := range f.pending {
		f.unanswered(at)
	}
}

// unanswered takes an entry whose answer never came: its node has died.
func (f *Finder) unanswered(at place) {
	x, ok := f.pending[at]
	if ok && (f.Name != "" || x.Index == f.Index) {
		f.add(x)
	}
	delete(f.pending, at)
}

func (f *Finder) add(x Entry) {
	at, _ := slices.BinarySearchFunc(f.Found, x.Proposed+1, func(e Entry, t int64) int { return cmp.Compare(e.Proposed, t) })
	f.Found = slices.Insert(f.Found, at, x)
	if len(f.Found) > f.Most {
		f.Found = slices.Delete(f.Found, 0, 1)
		f.Earlier++
	}
}

// names tells whether a list in e has a name.
func names(e *event.Event, list, name string) bool {
	v, there := e.Attr(list)
	return there && slices.Contains(strings.Fields(v.Text), strings.ReplaceAll(logline.ShortName(name), " ", "_"))
}
