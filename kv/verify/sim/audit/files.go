package audit

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/kv/verify/sim/protocol"
)

// This file reads the replicas' files without the server's code. kv/replication/raftlog describes the formats, in
// journal_wasm.go, files_wasm.go, codec.go and stable.go.

const groupsDir = protocol.DataDir + "/groups/"

// replica is the durable state of one replica, as far as it has been read.
type replica struct {
	id    string
	group *group

	log            map[uint64]*entry // by index
	votes          map[uint64]string // the candidate, by term
	lastVoteTerm   uint64
	configurations map[string]bool // as probe.UsesVoters has them
	snapshots      map[string]bool // by name
	snapshotIndex  uint64

	logRead, votesRead int // bytes
}

// Synced reads the changes that an fsync has made durable.
func (a *Auditor) Synced(machine, path string) {
	rest, ok := strings.CutPrefix(path, groupsDir)
	number, _, _ := strings.Cut(rest, "/")
	if id, err := strconv.ParseUint(number, 10, 32); ok && err == nil {
		a.read(machine, uint32(id))
	}
}

// read brings a machine's replica of a group up to date, and returns it. It returns nil if there is none.
func (a *Auditor) read(machine string, id uint32) *replica {
	dir := fmt.Sprint(groupsDir, id, "/")
	var file struct{ Replica string }
	if json.Unmarshal(a.world.ReadFile(machine, dir+"replica.json"), &file) != nil {
		return nil
	}
	r := a.replica(id, file.Replica)
	for _, name := range a.world.ReadFolder(machine, dir+"snapshots") {
		if !r.snapshots[name] && !strings.HasSuffix(name, ".tmp") {
			a.readSnapshot(r, machine, dir+"snapshots/", name)
		}
	}
	// A journal shrinks only if an old folder is restored. Then it is read again.
	if data, ok := a.world.ReadDurable(machine, dir+"log.journal"); ok {
		if len(data) < r.logRead {
			r.logRead = 0
		}
		r.logRead += eachRecord(data[r.logRead:], 8, func(record []byte) { a.readLogRecord(r, record) })
	}
	// Votes come last: an entry must not seem later than a vote that became durable with it.
	if data, ok := a.world.ReadDurable(machine, dir+"votes.journal"); ok {
		if len(data) < r.votesRead {
			r.votesRead, r.lastVoteTerm, r.votes = 0, 0, make(map[uint64]string)
		}
		r.votesRead += eachRecord(data[r.votesRead:], 8, func(record []byte) { a.readVote(r, record) })
	}
	return r
}

func (a *Auditor) replica(groupID uint32, id string) *replica {
	g := a.groups[groupID]
	if g == nil {
		g = &group{id: groupID, replicas: make(map[string]*replica), entries: make(map[position]*entry), states: make(map[uint64]string)}
		a.groups[groupID] = g
	}
	if g.replicas[id] == nil {
		g.replicas[id] = &replica{
			id: id, group: g, log: make(map[uint64]*entry), votes: make(map[uint64]string),
			configurations: make(map[string]bool), snapshots: make(map[string]bool),
		}
	}
	return g.replicas[id]
}

// eachRecord visits the complete records, whose headers begin with their length, and returns their size.
func eachRecord(data []byte, header int, visit func(record []byte)) (read int) {
	for len(data)-read >= header {
		end := read + header + int(binary.BigEndian.Uint32(data[read:]))
		if end > len(data) {
			break
		}
		visit(data[read+header : end])
		read = end
	}
	return read
}

func (a *Auditor) readSnapshot(r *replica, machine, dir, name string) {
	if _, named := a.world.ReadDurable(machine, dir+name); !named {
		return
	}
	r.snapshots[name] = true
	for _, file := range a.world.ReadFolder(machine, dir+name) {
		if _, ok := a.world.ReadDurable(machine, dir+name+"/"+file); !ok {
			a.violate(Durability, r, "has published the snapshot %s, whose file %s is not synced", dir+name, file)
		}
	}
	var meta struct{ Raft raft.SnapshotMeta }
	if err := json.Unmarshal(a.world.ReadFile(machine, dir+name+"/meta.json"), &meta); err != nil {
		a.violate(Durability, r, "has published the snapshot %s without its meta.json: %v", dir+name, err)
		return
	}
	r.snapshotIndex = max(r.snapshotIndex, meta.Raft.Index)
	r.configurations[strings.Join(votersOf(meta.Raft.Configuration), " ")] = true
}

func votersOf(c raft.Configuration) (voters []string) {
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	slices.Sort(voters)
	return voters
}

func (a *Auditor) readVote(r *replica, record []byte) {
	const key = "\x0fraftkv:LastVote" // after its length
	vote, ok := strings.CutPrefix(string(record), key)
	if !ok || len(vote) < 8 {
		return
	}
	term, candidate := binary.BigEndian.Uint64([]byte(vote)), vote[8:]
	if first := r.votes[term]; first != "" && first != candidate {
		a.violate(OneVote, r, "has voted for %q and for %q in term %d", first, candidate, term)
	}
	r.votes[term], r.lastVoteTerm = candidate, term
}

// acceptsTerm reports whether an entry of a term, if it is synced now, was in the replica's log at all its votes in later terms.
// A leader's own entries are in its log before they are synced. The disks do not show which candidate has won, so each counts.
func (r *replica) acceptsTerm(term uint64) bool {
	vote := r.votes[term]
	wasCandidate := vote != "" && !strings.Contains(vote, "\x00") // only a vote for another replica has an id after the address
	return r.lastVoteTerm <= term || wasCandidate
}

func (a *Auditor) readLogRecord(r *replica, record []byte) {
	switch {
	case len(record) > 0 && record[0] == 'A':
		eachRecord(record[1:], 4, func(encoded []byte) { a.readEntry(r, encoded) })
	case len(record) == 17 && record[0] == 'D':
		from, to := binary.BigEndian.Uint64(record[1:]), binary.BigEndian.Uint64(record[9:])
		for index := max(from, r.snapshotIndex+1); index <= to && r.log[index] != nil; index++ {
			if r.log[index].committed {
				a.violate(Durability, r, "deletes the committed entry %d, but its durable snapshot ends at %d", index, r.snapshotIndex)
			}
			delete(r.log, index)
		}
	}
}

func (a *Auditor) readEntry(r *replica, encoded []byte) {
	const header = 40
	if len(encoded) < header {
		return
	}
	g, le := r.group, binary.LittleEndian
	at := position{le.Uint64(encoded[8:]), le.Uint64(encoded[16:])}
	e := g.entries[at]
	if e == nil {
		e = &entry{position: at, previous: g.before(r, at.index)}
		if a.KeepData {
			e.data = string(encoded[header:])
		}
		if g.entries[at] = e; e.previous != nil {
			e.voters = e.previous.voters
			e.previous.next = append(e.previous.next, e)
		}
		if raft.LogType(encoded[5]) == raft.LogConfiguration {
			a.readConfiguration(r, e, encoded[min(header+int(le.Uint16(encoded[6:])), len(encoded)):])
		}
	}
	if r.log[at.index] = e; !slices.Contains(e.holders, r.id) {
		e.holders = append(e.holders, r.id)
	}
	if r.acceptsTerm(at.term) && !slices.Contains(e.acceptors, r.id) {
		e.acceptors = append(e.acceptors, r.id)
	}
	if raft.LogType(encoded[5]) == raft.LogConfiguration {
		r.configurations[strings.Join(e.voters, " ")] = true
	}
}

// before returns the entry before an index of a replica's log. After an installed snapshot that is a committed one of other logs.
func (g *group) before(r *replica, index uint64) *entry {
	if index-1 > r.snapshotIndex {
		return r.log[index-1]
	}
	for _, other := range g.replicas {
		if e := other.log[index-1]; e != nil && e.committed {
			return e
		}
	}
	return nil
}

func (a *Auditor) readConfiguration(r *replica, e *entry, data []byte) {
	defer func() {
		if err := recover(); err != nil { // the library has no other way to refuse
			a.violate(Members, r, "has stored a configuration in entry %d that does not decode: %v", e.index, err)
		}
	}()
	old := e.voters
	e.voters, r.group.changes = votersOf(raft.DecodeConfiguration(data)), append(r.group.changes, e)
	if old != nil && len(without(old, e.voters))+len(without(e.voters, old)) > 1 {
		a.violate(Members, r, "changes the voters from %v to %v in the one entry %d", old, e.voters, e.index)
	}
}
