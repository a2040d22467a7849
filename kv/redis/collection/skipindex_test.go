package collection

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// Old releases could damage the order of a tree. Replicas must agree on such trees, too.
func TestSearchIsTheSameWithAndWithoutIndex(t *testing.T) {
	random, skipped := rand.New(rand.NewPCG(1, 2)), 0
	text := func() (out []byte) {
		for range random.IntN(11) {
			out = append(out, []byte{0, 0, 1, 0x80, 0xff}[random.IntN(5)])
		}
		return out
	}
	for round := range 2000 {
		separators := make([][]byte, 1+random.IntN(100))
		for i := range separators {
			separators[i] = text()
		}
		slices.SortFunc(separators, bytes.Compare)
		for range round % 3 {
			separators[random.IntN(len(separators))] = text()
		}
		branch := node{1}
		for _, separator := range separators {
			branch = appendChild(branch, child{1 + random.Uint64N(20000), random.IntN(300), separator})
		}
		if round%5 == 0 {
			branch[1+random.IntN(len(branch)-1)] ^= 0x80
		}
		index := NewSkipIndex(branch)
		for _, order := range slices.Repeat([]Order{Sorted, Hashed}, 10) {
			p := order.probe(text())
			start := index.start(p.head)
			got, want := branch.childFor(order, &p, start), branch.childFor(order, &p, 1)
			if got != want {
				t.Fatalf("round %d: %q is found at %d, and without the index at %d", round, p.key, got, want)
			}
			skipped += start - 1
		}
	}
	if skipped == 0 {
		t.Error("the index has never skipped a child")
	}
}
