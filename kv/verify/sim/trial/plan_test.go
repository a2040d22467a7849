package trial

import (
	"testing"
	"time"

	"raftkv/kv/verify/check"
)

func TestSearchDrawsEverySequence(t *testing.T) {
	drawn := make(map[string]bool)
	for seed := range uint64(100) {
		for _, f := range Plan(seed+1, 30*time.Second, Focus{}).Faults {
			drawn[f.Sequence] = true
		}
	}
	for _, kind := range Sequences {
		if !drawn[kind] {
			t.Errorf("%s is never drawn", kind)
		}
	}
}

func TestSkewFollowsTheFaults(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		lines []string // each from 10 s to 12 s
		at    time.Duration
		want  time.Duration
	}{
		{nil, 11 * s, exactSkew},
		{[]string{"kill LEADER", "clock n1 +2s"}, 11 * s, exactSkew},
		{[]string{"clock n1 +2s", "clock n2 +2s"}, 11 * s, check.MaxSkew},
		{[]string{"clock n1 -2s"}, 5 * s, exactSkew},
		{[]string{"clock n1 -2s"}, 20 * s, check.MaxSkew},
		{[]string{"pause LEADER"}, 9 * s, check.MaxSkew},
		{[]string{"pause LEADER"}, 20 * s, exactSkew},
	} {
		trial := Trial{Cluster: Cluster{Nodes: 3}}
		for _, line := range c.lines {
			trial.Faults = append(trial.Faults, Fault{At: 10 * s, For: 2 * s, Lines: []string{line}})
		}
		if got := trial.Skew(c.at, c.at+s); got != c.want {
			t.Errorf("%q at %v: %v, want %v", c.lines, c.at, got, c.want)
		}
	}
}
