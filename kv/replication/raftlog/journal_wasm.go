package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"raftkv/kv/platform/probe"
)

// journal is an append-only file of records, each after its length and checksum. It is never compacted: simulated runs
// are short. One commit is under way at a time (guard).
type journal struct {
	file  *os.File
	apply func(record []byte) error // may keep the record
}

const recordHeader = 8

// openJournal applies the intact records of a file, and cuts off a torn one at its end.
func openJournal(path string, apply func([]byte) error) (_ *journal, err error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
		}
	}()
	b, err := io.ReadAll(file)
	if err != nil {
		return nil, err
	}
	intact := 0
	for len(b)-intact >= recordHeader {
		start := intact + recordHeader
		end := start + int(binary.BigEndian.Uint32(b[intact:]))
		if end > len(b) || checksum(b[start:end]) != binary.BigEndian.Uint32(b[intact+4:]) {
			break
		}
		if err := apply(b[start:end:end]); err != nil {
			return nil, err
		}
		intact = end
	}
	if intact < len(b) {
		probe.Reached(probe.TornWrite)
	}
	// Raft takes all that it finds for durable, also the last record of a process that was killed before its flush.
	if err := errors.Join(file.Truncate(int64(intact)), file.Sync(), flushPath(filepath.Dir(path))); err != nil {
		return nil, err
	}
	return &journal{file, apply}, nil
}

// commit makes a record durable, and then applies it.
func (j *journal) commit(record []byte) error {
	framed := make([]byte, recordHeader, recordHeader+len(record))
	binary.BigEndian.PutUint32(framed, uint32(len(record)))
	binary.BigEndian.PutUint32(framed[4:], checksum(record))
	if _, err := j.file.Write(append(framed, record...)); err != nil {
		return err
	}
	// A system call would stop all goroutines, so the time of the fsync passes here. A crash meanwhile may lose the record.
	time.Sleep(300*time.Microsecond + rand.N(2*time.Millisecond))
	if err := j.file.Sync(); err != nil {
		return err
	}
	return j.apply(record)
}

func (j *journal) Path() string { return j.file.Name() }

func (j *journal) Close() error { return j.file.Close() }
