//go:build !wasm

package raftlog

import (
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// boltStore keeps entries in raft-boltdb. Each is wrapped into our own format,
// for its checksum.
type boltStore struct {
	store   *raftboltdb.BoltStore
	file    string
	retrier *retrier
	flushed func(took time.Duration) // told of each append; may be nil
}

func openBolt(path string, flushed func(took time.Duration), retrier *retrier) (*boltStore, error) {
	s := &boltStore{file: path, flushed: flushed, retrier: retrier}
	err := withoutPanic(path, func() error {
		if err := checkBolt(path, confBucket, logsBucket); err != nil {
			return err
		}
		var err error
		s.store, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions()})
		return err
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s *boltStore) Path() string                 { return s.file }
func (s *boltStore) Close() error                 { return s.store.Close() }
func (s *boltStore) FirstIndex() (uint64, error)  { return s.store.FirstIndex() }
func (s *boltStore) LastIndex() (uint64, error)   { return s.store.LastIndex() }
func (s *boltStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *boltStore) DeleteRange(from, to uint64) error {
	return s.retrier.write(func() error { return s.store.DeleteRange(from, to) })
}

// StoreLogs appends entries in one transaction. One write is under way at a time (guard),
// so what bbolt has spent on its file meanwhile was for this one.
func (s *boltStore) StoreLogs(logs []*raft.Log) error {
	before := s.writeTime()
	if err := s.retrier.write(func() error { return s.store.StoreLogs(wrap(logs)) }); err != nil {
		return err
	}
	if s.flushed != nil {
		s.flushed(s.writeTime() - before)
	}
	return nil
}

// wrap encodes logs, which are appended together, for bbolt.
func wrap(logs []*raft.Log) []*raft.Log {
	size := 0
	for _, log := range logs {
		size += encodedSize(log)
	}
	buf := make([]byte, 0, size)
	wrapped := make([]raft.Log, len(logs))
	out := make([]*raft.Log, len(logs))
	for i, log := range logs {
		from := len(buf)
		buf = appendEntry(buf, log, logs[0].Index)
		wrapped[i] = raft.Log{Index: log.Index, Term: log.Term, Type: log.Type, Data: buf[from:len(buf):len(buf)]}
		out[i] = &wrapped[i]
	}
	return out
}

func (s *boltStore) writeTime() time.Duration {
	stats := s.store.Stats()
	return stats.TxStats.GetWriteTime()
}

func (s *boltStore) GetLog(index uint64, log *raft.Log) error {
	var wrapped raft.Log
	if err := s.store.GetLog(index, &wrapped); err != nil {
		return err
	}
	_, err := decodeEntry(wrapped.Data, log)
	return err
}
