package main

import (
	"cmp"
	"fmt"
	"slices"
)

// shardOf returns the batches of the shard "I/N", in their order. The longest batch goes to the shortest shard, and so on. That
// depends only on the estimates in tiers.go, so separate machines agree on it.
func shardOf(batches []batch, shard string) ([]batch, error) {
	var i, n int
	if _, err := fmt.Sscanf(shard+"\n", "%d/%d\n", &i, &n); err != nil || i < 1 || i > n || n > len(batches) {
		return nil, fmt.Errorf("there is no shard %q: write SHARD=2/6 for the second of six, with at most %d in all", shard, len(batches))
	}
	longestFirst := slices.SortedStableFunc(slices.Values(batches), func(a, b batch) int { return cmp.Compare(b.minutes, a.minutes) })
	minutes, owner := make([]int, n), make(map[string]int)
	for _, b := range longestFirst {
		shortest := slices.Index(minutes, slices.Min(minutes))
		minutes[shortest] += max(1, b.minutes)
		owner[b.name] = shortest + 1
	}
	return slices.DeleteFunc(slices.Clone(batches), func(b batch) bool { return owner[b.name] != i }), nil
}
