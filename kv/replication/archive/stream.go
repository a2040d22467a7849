package archive

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
)

// Moment selects a point in a group's history.
type Moment struct {
	AtMS   int64  // by the group's clock; later entries are excluded
	Before uint64 // if not 0, it replaces AtMS: entries from this index on are excluded
	// Slot, if set, selects the whole history of one slot instead, up to the present.
	Slot *uint16
	// Rest makes a stream continue beyond the moment, up to the present: see Replayer.ResolvePrepared.
	Rest bool
}

// ErrTooOld means that the moment is before the start of the history.
var ErrTooOld = errors.New("the history does not go so far back")

// errGap means that entries are missing.
var errGap = errors.New("the archived Raft log has a gap")

// streamHeader is the first line of a stream, in JSON. The snapshot follows, if there is one, and then the entries,
// each prefixed by its length as a uvarint. A length of 0 ends the stream. The last entry is the first one after the
// moment, if there is such an entry, unless Moment.Rest is set.
type streamHeader struct {
	Format int    `json:"format"`
	Group  uint32 `json:"group"`
	Index  uint64 `json:"index"`          // of the snapshot's last entry
	Bytes  int64  `json:"snapshot_bytes"` // 0: the stream starts from the empty state
}

// streamFormat is the newest format of streams that this program knows.
const streamFormat = 1

// Stream is the snapshot and the entries that rebuild the state at a Moment. The caller must call Write or Close.
type Stream struct {
	history *History
	group   uint32
	moment  Moment
	from    snapshot.Info
	state   *os.File // the snapshot; nil for the empty state
	through uint64   // the last entry that is applied
	mixed   bool     // the slot depends on other slots, so nothing is filtered
}

// lookback is how long before its moment a stream starts at least, if the history allows. The `raftkv backup` of earlier
// releases searches that window for the FLUSHALLs of other groups.
const lookback = 10 * time.Second

// Open returns the stream for a moment. through is the index of the last applied entry.
func (h *History) Open(group uint32, moment Moment, through uint64) (*Stream, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.enabled {
		return nil, fmt.Errorf("%w: point-in-time backups are disabled; enable them with --history DURATION,SIZE", ErrTooOld)
	}
	s := &Stream{history: h, group: group, moment: moment, through: through}
	bases := h.bases(h.spans())
	first := len(bases) - 1
	if moment.Slot != nil {
		first = min(first, 0)
	}
	for i := first; i >= 0; i-- {
		s.from = bases[i]
		if s.from.Path == "" {
			return s.pin(), nil
		}
		f, err := os.Open(s.from.Path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it is just being replaced
		}
		if err != nil {
			return nil, err
		}
		at := moment.AtMS
		if i > 0 {
			at -= lookback.Milliseconds()
		}
		header, _, err := snapshot.ReadHeader(f)
		if err == nil && (moment.Slot != nil || moment.Before > header.Index || moment.Before == 0 && at >= header.Clock) {
			_, err := f.Seek(0, io.SeekStart)
			s.state = f
			return s.pin(), err
		}
		f.Close()
	}
	if len(bases) == 0 {
		return nil, ErrTooOld
	}
	return nil, fmt.Errorf("%w: the earliest restorable time is %s (log index %d)",
		ErrTooOld, baseTime(bases[0]).Format(time.DateTime), bases[0].Index)
}

// pin protects the history's files from trimming. The history's mu must be held.
func (s *Stream) pin() *Stream {
	if s.history.readers++; s.history.readers == 1 {
		s.history.readSince = time.Now()
	}
	return s
}

// Close ends the stream.
func (s *Stream) Close() error {
	if s.history == nil {
		return nil
	}
	s.history.mu.Lock()
	s.history.readers--
	s.history.mu.Unlock()
	s.history = nil
	if s.state != nil {
		return s.state.Close()
	}
	return nil
}

// Write writes and closes the stream. After an error the output is unusable.
func (s *Stream) Write(w io.Writer) error {
	defer s.Close()
	if s.moment.Slot != nil {
		var err error
		if s.mixed, err = s.dependsOnOtherSlots(*s.moment.Slot); err != nil {
			return err
		}
	}
	size := s.from.Size
	var state io.Reader = s.state
	if s.moment.Slot != nil && !s.mixed && s.state != nil {
		some, err := filterSnapshot(*s.moment.Slot, s.state)
		if err != nil {
			return err
		}
		size, state = int64(some.Len()), some
	}
	first, err := json.Marshal(streamHeader{Format: streamFormat, Group: s.group, Index: s.from.Index, Bytes: size})
	if err != nil {
		return err
	}
	if _, err := w.Write(append(first, '\n')); err != nil {
		return err
	}
	if s.state != nil {
		if _, err := io.CopyN(w, state, size); err != nil {
			return err
		}
	}
	if err := s.entries(w); err != nil {
		return err
	}
	_, err = w.Write([]byte{0})
	return err
}

// errStop ends an iteration early.
var errStop = errors.New("reading of the archived Raft log was canceled")

// entries writes the entries behind the snapshot.
func (s *Stream) entries(w io.Writer) error {
	var out []byte
	return s.each(func(log *raft.Log) error {
		if s.moment.Slot != nil && !s.mixed {
			log = filterEntry(*s.moment.Slot, log)
		}
		out = binary.AppendUvarint(out[:0], uint64(raftlog.EntrySize(log)))
		if _, err := w.Write(raftlog.AppendEntry(out, log)); err != nil {
			return err
		}
		if !s.moment.Rest && s.moment.Excludes(log) {
			return errStop
		}
		return nil
	})
}

// each calls use for the entries behind the snapshot, until it returns errStop.
func (s *Stream) each(use func(*raft.Log) error) error {
	var file []byte
	next, tries := s.from.Index+1, 0
	for next <= s.through {
		s.history.mu.Lock()
		spans := s.history.spans()
		s.history.mu.Unlock()
		before := next
		for _, span := range spans {
			if span.First > next || span.Last < next {
				continue
			}
			var err error
			file, err = span.Read(file, next, min(span.Last, s.through), func(log *raft.Log) error {
				next = log.Index + 1
				return use(log)
			})
			if errors.Is(err, errStop) {
				return nil
			}
			if errors.Is(err, fs.ErrNotExist) {
				break // it has just been moved
			}
			if err != nil {
				return err
			}
		}
		if next > before {
			tries = 0
		} else if tries++; tries > 10 {
			return fmt.Errorf("%w: entry %d was not found", errGap, next)
		} else {
			time.Sleep(10 * time.Millisecond) // a file may be on its way
		}
	}
	return nil
}

// Excludes reports whether an entry comes after the moment.
func (m Moment) Excludes(log *raft.Log) bool {
	if m.Slot != nil {
		return false
	}
	if m.Before > 0 {
		return log.Index >= m.Before
	}
	return Clock(log) > m.AtMS
}

// Clock returns the group's time of an entry, 0 if it has none.
func Clock(log *raft.Log) int64 {
	if log.Type != raft.LogCommand {
		return 0
	}
	entry, _ := fsm.DecodeLog(log) // the state machine will say what is wrong
	return entry.Clock
}
