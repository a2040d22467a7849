package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime/debug"
)

// Raft's keys for the vote, and ours for both in one.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
	keyVote          = "raftkv:LastVote"
)

// withoutPanic turns bbolt's panics on damaged files, and the faults of a mapped
// file that is too short, into ErrDamaged.
func withoutPanic(path string, fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%s: %w: %v", path, ErrDamaged, r)
		}
	}()
	return openError(path, fn())
}

// SetUint64 writes a number. The term of a vote waits for its candidate: raft
// writes them one after the other, and a crash between the two could leave a
// vote of a new term for the candidate of an old one (hashicorp/raft issue 661).
func (l *Log) SetUint64(key []byte, n uint64) error {
	if string(key) == keyVoteTerm {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.voteTerm = n
		return l.guard.failure()
	}
	return l.guard.write("stable", func() error { return l.stable.SetUint64(key, n) })
}

// Set writes a value; with a vote's candidate goes its term.
func (l *Log) Set(key, value []byte) error {
	if string(key) == keyVoteCandidate {
		l.mu.RLock()
		vote := binary.BigEndian.AppendUint64(nil, l.voteTerm)
		l.mu.RUnlock()
		key, value = []byte(keyVote), append(vote, value...)
	}
	return l.guard.write("stable", func() error { return l.stable.Set(key, value) })
}

// GetUint64 reads a number; raft knows the error of a key that is missing.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	if string(key) == keyVoteTerm {
		if l.opts.Broken&OneVote != 0 {
			return 0, nil
		}
		term, _, err := l.Vote()
		return term, err
	}
	return l.stable.GetUint64(key)
}

// Get reads a value.
func (l *Log) Get(key []byte) ([]byte, error) {
	if string(key) == keyVoteCandidate {
		_, candidate, err := l.Vote()
		return candidate, err
	}
	return l.stable.Get(key)
}

// Vote returns the last vote, with the candidate as Raft has recorded it.
func (l *Log) Vote() (term uint64, candidate []byte, err error) {
	vote, err := l.stable.Get([]byte(keyVote))
	if err != nil {
		return 0, nil, err
	}
	if len(vote) < 8 {
		return 0, nil, fmt.Errorf("raft.db: %w: the vote has %d bytes", ErrDamaged, len(vote))
	}
	return binary.BigEndian.Uint64(vote), vote[8:], nil
}

// keyEnd is where the log ended when it was closed.
var keyEnd = []byte("raftkv:End")

// rememberEnd lets the next start notice that the end of the log got lost while
// nobody had it open. It cannot tell a damaged last write from one that a crash
// has torn, so after a crash there is no such record.
//
// A log that was not found whole keeps the record that it has: the next start must refuse it, too.
func (l *Log) rememberEnd() error {
	if !l.whole.Load() {
		return nil
	}
	_, last := l.Bounds()
	return l.stable.SetUint64(keyEnd, last)
}

// rememberedEnd returns what rememberEnd wrote, 0 if the log was not closed.
func rememberedEnd(s StableStore) (uint64, error) {
	end, err := s.GetUint64(keyEnd)
	if errors.Is(err, errKeyNotFound) {
		return 0, nil
	}
	return end, err
}

// forgetEnd must come before the first append.
func (l *Log) forgetEnd(end uint64) error {
	if end == 0 {
		return nil
	}
	return l.stable.SetUint64(keyEnd, 0)
}
