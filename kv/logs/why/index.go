package why

import (
	"cmp"
	"slices"
	"sort"
)

// timeIndex finds the items that overlap a time, so that matching thousands of incidents is not quadratic.
type timeIndex[T any] struct {
	items []T
	spans []indexedSpan // sorted by from
}

type indexedSpan struct {
	item     int
	from, to int64
	maxTo    int64 // of this span and all before it
}

func newTimeIndex[T any](items []T, span func(T) (from, to int64)) timeIndex[T] {
	spans := make([]indexedSpan, len(items))
	for i, item := range items {
		from, to := span(item)
		spans[i] = indexedSpan{i, from, to, to}
	}
	slices.SortFunc(spans, func(a, b indexedSpan) int { return cmp.Compare(a.from, b.from) })
	for i := 1; i < len(spans); i++ {
		spans[i].maxTo = max(spans[i].to, spans[i-1].maxTo)
	}
	return timeIndex[T]{slices.Clone(items), spans}
}

// overlapping returns the items in their original order. Both bounds are inclusive.
func (x timeIndex[T]) overlapping(from, to int64) (items []T) {
	var found []int
	end := sort.Search(len(x.spans), func(i int) bool { return x.spans[i].from > to })
	for i := end - 1; i >= 0 && x.spans[i].maxTo >= from; i-- {
		if x.spans[i].to >= from {
			found = append(found, x.spans[i].item)
		}
	}
	slices.Sort(found)
	for _, i := range found {
		items = append(items, x.items[i])
	}
	return items
}

// extent covers an incident and the lines that belong to it.
func (t *Incident) extent() (from, to int64) {
	from, to = cmp.Or(t.since, t.From), t.To
	for _, a := range t.absences {
		from, to = min(from, a.Proof.Time), max(to, a.To, a.Proof.Time)
	}
	for _, at := range t.resignations {
		from, to = min(from, at), max(to, at)
	}
	return from, to
}
