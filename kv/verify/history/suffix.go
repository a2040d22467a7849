package history

import (
	"context"
	"time"
)

// To prove a violation, a search must exclude every choice of optional writes before it, although the wrong reply rarely depends
// on them. A read shows the whole state of a single key, so the history from that read on can be searched alone. If even that
// suffix has no linearization, with all earlier optional writes still unused, then the history has none.

// The limits of a search's memory, beyond statesPerOperation states for each operation.
const shortSearchBytes, maxSearchBytes = 16 << 20, 512 << 20

// decide judges a history. If a short search does not end, it tries suffixes that begin shortly before the farthest point of that
// search, and only then a long search.
func (s *search) decide(ctx context.Context, timeout time.Duration) Result {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if result := s.run(ctx, shortSearchBytes); result != Undecided {
		return result
	}
	reads := s.readsUntil(s.farthest)
	for back := 1; back <= len(reads) && ctx.Err() == nil; back *= 3 {
		if s.suffix(reads[len(reads)-back]).run(ctx, shortSearchBytes) == Violated {
			return Violated
		}
	}
	return s.run(ctx, maxSearchBytes)
}

// readsUntil returns the reads of the whole state that were called by some time.
func (s *search) readsUntil(call int64) (reads []*Operation) {
	for i := range s.ops {
		if o := &s.ops[i]; len(s.facts) == 1 && !o.Writes() && o.Call <= call {
			reads = append(reads, o)
		}
	}
	return reads
}

// suffix returns the search for the operations that may follow a read. Those that may also precede it become optional.
func (s *search) suffix(read *Operation) *search {
	key, start := read.Steps[0].Key, make(contents)
	if read.Steps[0].Found {
		start[key] = read.Steps[0].Got
	}
	var ops []Operation
	for _, o := range s.ops {
		if o.Return < read.Call {
			continue
		}
		if o.Call <= read.Return || o.Steps[0].Kind == Expire {
			o.Forget()
		}
		ops = append(ops, o)
	}
	rest := newSearch(ops, start)
	if k := rest.facts[key]; k != nil {
		k.due = s.facts[key].due
	}
	return rest
}
