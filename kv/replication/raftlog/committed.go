package raftlog

import (
	"encoding/binary"

	"github.com/hashicorp/raft"
)

// Raft keeps on disk what is in the log, not what is committed of it: after a restart
// nothing may be applied before somebody is elected. But an entry can say how far
// the log was committed when it was proposed. Who proposes one puts that into its
// extensions, and whoever finds the entry in his log may believe it: what is committed
// stays so in every term, and a log that has the entry has what came before it as the
// proposer had it (Raft, "log matching"). So nearly all of a log can be applied while
// its members still elect.
//
// A claim is 9 bytes: its format, 1, and the index, big endian. A tenth one says that all nodes
// trace the entry; releases that do not know it find no claim in that one.
const (
	claimFormat = 1
	claimSize   = 9
	tracedByAll = 1
)

// Claim makes the extensions of an entry that is proposed when the log is committed up
// to index for good: a quorum has it on disk. On a leader that is what it has applied, and
// less than what raft calls committed (Options.Early).
func Claim(index uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{claimFormat}, index)
}

// Traced is a claim for an entry that all nodes trace, however many they leave out.
func Traced(index uint64) []byte { return append(Claim(index), tracedByAll) }

// IsTraced tells whether an entry was proposed with that.
func IsTraced(log *raft.Log) bool {
	return len(log.Extensions) == claimSize+1 && log.Extensions[0] == claimFormat && log.Extensions[claimSize] == tracedByAll
}

// claimed returns what an entry says is committed, 0 if nothing.
func claimed(log *raft.Log) uint64 {
	if len(log.Extensions) != claimSize && !IsTraced(log) || log.Extensions[0] != claimFormat {
		return 0
	}
	index := binary.BigEndian.Uint64(log.Extensions[1:])
	if index >= log.Index {
		return 0 // nonsense: what is committed comes before what is proposed
	}
	return index
}

// summary is collected from all entries of a log, in order, when it is checked.
type summary struct {
	committed uint64 // the highest claim
	terms     terms
	marks     sizeMarks
}

func (s *summary) add(log *raft.Log) {
	s.committed = max(s.committed, claimed(log))
	s.terms.add(log)
	s.marks.add(log)
}

// Committed returns up to which index the log proved to be committed when it was checked.
func (l *Log) Committed() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.committed
}

// Each calls fn for the entries from..to, which must lie in the log, in order, until it
// fails. An entry and its data are fn's until it returns.
func (l *Log) Each(from, to uint64, fn func(*raft.Log) error) error {
	if store, ok := l.entries.(reader); ok {
		return store.each(from, to, fn)
	}
	for index := from; index <= to; index++ {
		var log raft.Log
		if err := l.GetLog(index, &log); err != nil {
			return err
		}
		if err := fn(&log); err != nil {
			return err
		}
	}
	return nil
}
