package audit

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// disks is a World whose machines each have one replica of their own name.
type disks struct {
	*Auditor
	group    uint32
	files    map[string][]byte // by machine and path
	unsynced map[string]bool
	violated string // the first check
}

func (*disks) Now() time.Duration { return 0 }

func (d *disks) ReadFile(machine, file string) []byte {
	if path.Base(file) == "replica.json" {
		return fmt.Appendf(nil, `{"replica":%q}`, machine)
	}
	return d.files[machine+file]
}

func (d *disks) ReadDurable(machine, file string) ([]byte, bool) {
	return d.files[machine+file], !d.unsynced[machine+file]
}

func (d *disks) ReadFolder(machine, dir string) (names []string) {
	for file := range d.files {
		if rest, ok := strings.CutPrefix(file, machine+dir+"/"); ok {
			names = append(names, strings.Split(rest, "/")[0])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (d *disks) Violate(check, _ string) {
	if d.violated == "" {
		d.violated = check
	}
}

func (d *disks) dir() string { return fmt.Sprint(groupsDir, d.group, "/") }

// commit appends a record to a journal of the machines, which are single letters.
func (d *disks) commit(machines, journal string, record []byte) {
	for _, machine := range strings.Split(machines, "") {
		file := machine + d.dir() + journal
		d.files[file] = append(binary.BigEndian.AppendUint64(d.files[file], uint64(len(record))<<32), record...)
		d.Synced(machine, d.dir()+journal)
	}
}

// store appends an entry of term 1. With voters it is a configuration.
func (d *disks) store(machines string, index uint64, voters ...string) {
	d.storeOfTerm(machines, index, 1, voters...)
}

func (d *disks) storeOfTerm(machines string, index, term uint64, voters ...string) {
	e := make([]byte, 40)
	binary.LittleEndian.PutUint64(e[8:], index)
	binary.LittleEndian.PutUint64(e[16:], term)
	if voters != nil {
		var c raft.Configuration
		for _, id := range voters {
			c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id)})
		}
		e[5] = byte(raft.LogConfiguration)
		e = append(e, raft.EncodeConfiguration(c)...)
	}
	d.commit(machines, "log.journal", append(binary.BigEndian.AppendUint32([]byte{'A'}, uint32(len(e))), e...))
}

func (d *disks) compact(machine string, to uint64) {
	d.commit(machine, "log.journal", binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{'D'}, 1), to))
}

func (d *disks) vote(machine string, term uint64, candidate string) {
	d.commit(machine, "votes.journal", append(binary.BigEndian.AppendUint64([]byte("\x0fraftkv:LastVote"), term), candidate...))
}

func (d *disks) snapshot(machine string, index uint64, synced bool) {
	dir := fmt.Sprint(machine, d.dir(), "snapshots/", index)
	d.files[dir+"/meta.json"] = fmt.Appendf(nil, `{"raft":{"Index":%d}}`, index)
	d.files[dir+"/state.snap"], d.unsynced[dir+"/state.snap"] = nil, !synced
	d.Synced(machine, d.dir()+"snapshots")
}

func (d *disks) event(machine string, kind probe.EventKind, index uint64, text string) {
	data, _ := json.Marshal(probe.Event{Kind: kind, Group: d.group, Index: index, Term: 1, Text: text})
	d.Observe(machine, data)
}

// Each case first does something allowed, and then the nearest thing that is not.
func TestRules(t *testing.T) {
	type step = func(d *disks)
	for name, c := range map[string]struct {
		allowed, broken step
		check           string
	}{
		"commit without a quorum": {
			func(d *disks) { d.store("a", 3); d.event("a", probe.Committed, 2, "") },
			func(d *disks) { d.event("a", probe.Committed, 3, "") }, Durability},
		"copied in a later term": {
			func(d *disks) {
				d.store("ab", 3)
				d.store("a", 4)
				d.vote("b", 2, "host\x00c")
				d.store("b", 4)
				d.event("a", probe.Committed, 3, "")
			},
			func(d *disks) { d.storeOfTerm("b", 5, 3); d.event("a", probe.Committed, 4, "") }, Durability},
		"committed by an entry that the follower lacks": {
			func(d *disks) {
				d.store("a", 3)
				d.vote("bc", 2, "host\x00a")
				d.store("bc", 3)
				d.storeOfTerm("ab", 4, 2)
				d.event("c", probe.Applied, 3, "")
			},
			func(d *disks) { d.store("c", 4); d.event("c", probe.Applied, 4, "") }, Durability},
		"a leader syncs after its next vote": {
			func(d *disks) {
				d.vote("a", 1, "host")
				d.vote("bc", 1, "host\x00a")
				d.store("b", 3)
				d.vote("ac", 2, "host\x00b")
				d.store("ac", 3)
				d.event("a", probe.Applied, 3, "")
			},
			func(d *disks) { d.store("bc", 4); d.event("b", probe.Applied, 4, "") }, Durability},
		"a non-voter counts": {
			func(d *disks) { d.store("x", 1, "a", "b", "c"); d.store("x", 2); d.store("ax", 3) },
			func(d *disks) { d.event("a", probe.Applied, 3, "") }, Durability},
		"applied ahead of the own disk": {
			func(d *disks) { d.store("bc", 3); d.event("b", probe.Applied, 3, "") },
			func(d *disks) { d.event("a", probe.Applied, 3, "") }, Durability},
		"written but not synced": {
			func(d *disks) { d.unsynced["b"+d.dir()+"log.journal"] = true; d.store("ab", 3) },
			func(d *disks) { d.event("a", probe.Committed, 3, "") }, Durability},
		"compacted past the snapshot": {
			func(d *disks) { d.event("a", probe.Committed, 2, ""); d.snapshot("a", 1, true); d.compact("a", 1) },
			func(d *disks) { d.compact("a", 2) }, Durability},
		"snapshot not synced": {
			func(d *disks) { d.snapshot("a", 1, true) },
			func(d *disks) { d.snapshot("a", 2, false) }, Durability},
		"vote not synced": {
			func(d *disks) { d.vote("a", 1, "a"); d.event("a", probe.Voted, 0, "") },
			func(d *disks) { d.event("b", probe.Voted, 0, "") }, Durability},
		"two votes": {
			func(d *disks) { d.vote("a", 1, "b"); d.vote("a", 2, "c") },
			func(d *disks) { d.vote("a", 2, "b") }, OneVote},
		"voters not stored": {
			func(d *disks) { d.store("a", 3, "a", "b"); d.event("a", probe.UsesVoters, 0, "a b") },
			func(d *disks) { d.event("b", probe.UsesVoters, 0, "a b") }, Members},
		"two voters change": {
			func(d *disks) { d.store("a", 3, "a", "b"); d.store("a", 4) },
			func(d *disks) { d.store("a", 5, "a", "x") }, Members},
		"two owners": {
			func(d *disks) {
				d.event("a", probe.ServesSlots, 2, "[[0,4]]")
				d.event("b", probe.ServesSlots, 1, "[[0,9]]") // it lags
				d.group = 2
				d.event("a", probe.ServesSlots, 1, "[[5,9]]")
			},
			func(d *disks) { d.event("a", probe.ServesSlots, 2, "[[4,9]]") }, OneOwner},
		"different states": {
			func(d *disks) { d.event("a", probe.HasState, 2, "x"); d.event("b", probe.HasState, 2, "x") },
			func(d *disks) { d.event("c", probe.HasState, 2, "y") }, EqualState},
		"stale read": {
			func(d *disks) {
				d.event("b", probe.ReadBegins, 0, "")
				d.event("a", probe.Applied, 2, "visible")
				d.event("c", probe.ReadBegins, 0, "")
				d.event("b", probe.ReadServed, 1, "")
			},
			func(d *disks) { d.event("c", probe.ReadServed, 1, "") }, FreshReads},
		"a voter is called empty": {
			func(d *disks) {
				d.store("abc", 3, "a", "b", "c", "n4.1")
				d.event("driver", probe.CalledEmpty, 0, "n4")
				d.event("a", probe.Committed, 3, "")
			},
			func(d *disks) { d.event("driver", probe.CalledEmpty, 0, "n4") }, Members},
		"assertion": {func(*disks) {}, func(d *disks) { d.event("a", probe.RuleBroken, 0, "x") }, Assertions},
		"snapshot loop": {
			func(d *disks) {
				for range maxRepeats {
					d.event("a", probe.SentSnapshot, 2, "b")
				}
			},
			func(d *disks) { d.event("a", probe.SentSnapshot, 2, "b") }, NoLoop},
	} {
		d := &disks{group: 1, files: make(map[string][]byte), unsynced: make(map[string]bool)}
		d.Auditor = New(d)
		d.store("abc", 1, "a", "b", "c")
		d.store("abc", 2)
		if c.allowed(d); d.violated != "" {
			t.Errorf("%s: %q has failed too early", name, d.violated)
		}
		if c.broken(d); d.violated != c.check {
			t.Errorf("%s: %q has failed, want %q", name, d.violated, c.check)
		}
	}
}
