package archive

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// ErrBroken means that a stream is truncated or corrupt.
var ErrBroken = errors.New("cannot replay the archived Raft log")

// Replayer reads a Stream and rebuilds the state from it.
type Replayer struct {
	Group uint32
	State *fsm.FSM
	Index uint64 // of the last entry that State has
	// Next is the first entry that Replay did not apply, or nil if the stream ended.
	Next *raft.Log

	in   *bufio.Reader
	term uint64
	buf  []byte
	live struct{ fsm.Listener } // see Listen
}

// maxEntry bounds what a damaged length can make a reader allocate.
const maxEntry = 64 << 20

// NewReplayer reads a stream up to the end of its snapshot. cluster is the id for snapshots of the rebuilt state.
// partial says that the stream covers a single slot.
func NewReplayer(r io.Reader, group uint32, cluster string, partial bool) (*Replayer, error) {
	p := &Replayer{Group: group, in: bufio.NewReaderSize(r, 1<<20)}
	var first streamHeader
	line, err := p.in.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(line, &first)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrBroken, err)
	case first.Format != streamFormat:
		return nil, fmt.Errorf("the node sent history format %d, but only format %d is supported: "+
			"upgrade raftkv on this machine", first.Format, streamFormat)
	case first.Group != group:
		return nil, fmt.Errorf("received the history of group %d instead of group %d", first.Group, group)
	}
	p.State, p.Index = fsm.New(fsm.Options{Group: group, Cluster: cluster, Partial: partial, Live: &p.live}), first.Index
	if first.Bytes == 0 {
		return p, nil
	}
	state := io.LimitReader(p.in, first.Bytes)
	if err := p.State.Restore(io.NopCloser(state)); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBroken, err)
	}
	return p, nil
}

// Listen tells l about the changes of all entries that Step applies from now on.
func (p *Replayer) Listen(l fsm.Listener) {
	p.live.Listener = l
	p.State.EnableListener()
}

// next returns the next entry, or nil at the end. The entry is valid until the next call.
func (p *Replayer) next() (*raft.Log, error) {
	size, err := binary.ReadUvarint(p.in)
	if err != nil || size == 0 {
		return nil, p.broken(err)
	}
	if size > maxEntry {
		return nil, fmt.Errorf("%w: invalid entry size of %d bytes", ErrBroken, size)
	}
	if uint64(cap(p.buf)) < size {
		p.buf = make([]byte, size)
	}
	p.buf = p.buf[:size]
	if _, err := io.ReadFull(p.in, p.buf); err != nil {
		return nil, p.broken(err)
	}
	log := new(raft.Log)
	if err := raftlog.DecodeEntry(p.buf, log); err != nil {
		return nil, p.broken(err)
	}
	if log.Index != p.Index+1 {
		return nil, fmt.Errorf("%w: unexpected entry %d after entry %d", ErrBroken, log.Index, p.Index)
	}
	return log, nil
}

func (*Replayer) broken(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrBroken, err)
}

// Replay applies entries until it meets one for which over is true.
func (p *Replayer) Replay(over func(*raft.Log) bool) error {
	replay := p.State.NewReplay()
	replay.SetWorkers(runtime.GOMAXPROCS(0))
	defer replay.Flush()
	for {
		log, err := p.next()
		if err != nil || log == nil {
			return err
		}
		if over(log) {
			log.Data = bytes.Clone(log.Data)
			p.Next = log
			return nil
		}
		if log.Type == raft.LogCommand || log.Type == raft.LogConfiguration {
			replay.Apply(log)
		}
		if err := p.State.Err(); err != nil {
			return err
		}
		p.Index, p.term = log.Index, log.Term
	}
}

// Step applies and returns the next entry, or nil at the end. The entry is valid until the next call.
func (p *Replayer) Step() (*raft.Log, error) {
	log, err := p.next()
	if log == nil {
		return nil, err
	}
	if log.Type == raft.LogCommand {
		p.State.Apply(log)
	}
	p.Index, p.term = log.Index, log.Term
	return log, p.State.Err()
}

// Skip is Step without applying the entry. State is of no further use.
func (p *Replayer) Skip() (*raft.Log, error) {
	log, err := p.next()
	if log != nil {
		p.Index = log.Index
	}
	return log, err
}

// Advance moves the state's clock forward to ms, so that keys expire which were due by then.
func (p *Replayer) Advance(ms int64) {
	if ms > p.State.Clock() {
		p.State.Apply(&raft.Log{Index: p.Index, Term: p.term, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, ms)})
	}
}
