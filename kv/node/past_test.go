package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// A node reports its own clients' commands, including those that another node executed, and its contact with peers.
func TestPast(t *testing.T) { inVirtualTime(t, testPast) }

func testPast(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Groups = 1 }
	all := []*Node{c.open(1, t.TempDir()), c.open(2, t.TempDir())}
	for _, n := range all {
		before := n.Past(0).NowMS
		c.do(n, "SET", "a", "1")
		c.do(n, "GET", "a")
		cluster.Eventually(t, "the past of "+n.ID(), func() error {
			p := n.Past(0)
			var reads, writes, ofGroup uint32
			for _, s := range p.Steps {
				if s.AtMS+p.StepMS > before {
					reads, writes, ofGroup = reads+s.Reads, writes+s.Writes, ofGroup+s.Groups[1]
				}
			}
			if reads != 1 || writes != 1 || ofGroup != 2 {
				return fmt.Errorf("%+v", p.Steps)
			}
			return nil
		})
	}
	cluster.Eventually(t, "replicas and peers", func() error {
		reigns := 0
		for i, n := range all {
			p := n.Past(0)
			reigns += len(p.Reigns)
			if len(p.Peers) != 1 || p.Peers[0].Node != all[1-i].ID() || p.Peers[0].HeardMS < 0 || p.Peers[0].Sent == 0 {
				return fmt.Errorf("%s knows %+v", n.ID(), p.Peers)
			}
			if err := checkTerms(p.Groups); err != nil {
				return fmt.Errorf("%s: %w", n.ID(), err)
			}
		}
		if reigns < 2 {
			return fmt.Errorf("%d reigns of two groups", reigns)
		}
		return nil
	})
}

// checkTerms fails unless all entries of each log have a term, up to the newest one's.
func checkTerms(groups []wire.PastGroup) error {
	if len(groups) == 0 {
		return errors.New("no replica")
	}
	for _, g := range groups {
		if len(g.Terms) == 0 || g.Terms[0].From != g.First || g.Terms[len(g.Terms)-1].Term != g.Term || g.Leader == "" {
			return fmt.Errorf("%+v", g)
		}
	}
	return nil
}

// A node lists the entries of its replica of a log.
func TestEntries(t *testing.T) { inVirtualTime(t, testEntries) }

func testEntries(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Groups = 1 }
	n := c.open(1, t.TempDir())
	c.do(n, "SET", "a b", "1")
	got, err := n.Entries(1, 0, 1000)
	if err != nil || len(got.Entries) == 0 || got.Entries[0].Index != 1 || got.Commit == 0 {
		t.Fatalf("%+v (%v)", got, err)
	}
	if !slices.ContainsFunc(got.Entries, func(e wire.Entry) bool { return slices.Equal(e.Commands, []string{`SET "a b" 1`}) }) {
		t.Errorf("the write is missing: %+v", got.Entries)
	}
	last := got.Entries[len(got.Entries)-1]
	if one, err := n.Entries(1, last.Index, 1); err != nil || len(one.Entries) != 1 || one.Entries[0].Index != last.Index {
		t.Errorf("entry %d: %+v (%v)", last.Index, one, err)
	}
	if _, err := n.Entries(7, 0, 1); err == nil {
		t.Error("it shows the log of a group that it has no replica of")
	}
}
