package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/poison"
	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
)

// Skipping a poison entry rewrites a replica's log without applying any of it:
//
//   - The entry becomes a placeholder. Indexes stay, and so do all other entries' commands.
//   - The terms of that entry and of all later ones rise by termShift, also in their headers (fsm.DecodeLog).
//   - The replica's current term rises by twice as much, so no new leader reuses a shifted term.
//
// The result depends on the old log alone, so replicas on different hosts get the same one, and
// their logs keep their order in elections. The shift keeps Raft's rule that index and term identify
// an entry. A replica that was forgotten therefore cannot keep the original unnoticed: its log
// conflicts with the leader's and is overwritten, or the replica is replaced if it has applied
// the entry (kv/replication/group/diverged.go).
//
// A skip needs free disk for a copy of the group's log and snapshot. If the entry is a step of a restore, that step's keys are lost. A node
// may blame a harmless, slow entry if a kill -9 or a power cut hits two starts in that entry. So if a node names entries of two groups,
// only the one that explains the deaths should be skipped.

// termShift is more than the number of elections that a forgotten replica can have seen since the entry.
const termShift = 1_000_000

// SkipState says what a folder has of the entry to skip.
type SkipState string

// The states of a folder.
const (
	NoReplica SkipState = "no-replica" // the node has no replica of the group
	Absent    SkipState = "absent"     // the replica has not received the entry
	Present   SkipState = "present"    // the log has the entry
	Skipped   SkipState = "skipped"    // the log has the placeholder
	Passed    SkipState = "passed"     // a snapshot covers the entry's index
)

// SkipFolder is a node's data folder in a Skip.
type SkipFolder struct {
	Dir   string    `json:"dir"`
	Node  string    `json:"node"`
	State SkipState `json:"state"`
	// Later is the number of entries behind the one to skip.
	Later uint64 `json:"later_entries"`
	// OldFiles is where Apply has put the original files.
	OldFiles string `json:"old_files,omitempty"`
}

// Skip leaves one entry out of the logs in some data folders. It keeps them locked until it is closed.
type Skip struct {
	*folders
	Folders []SkipFolder
	// Entry is the original entry; nil if no folder has it.
	Entry *raft.Log

	id poison.ID
}

// PlanSkip finds the entry in the data folders of stopped nodes. It changes nothing.
func PlanSkip(id poison.ID, dirs ...string) (_ *Skip, err error) {
	s := &Skip{id: id}
	if s.folders, err = lockFolders(dirs); err != nil {
		return nil, err
	}
	for i, dir := range dirs {
		f := SkipFolder{Dir: dir, Node: s.ids[i].ID}
		if err := s.inspect(&f); err != nil {
			s.Close()
			return nil, err
		}
		s.Folders = append(s.Folders, f)
	}
	return s, nil
}

func (s *Skip) inspect(f *SkipFolder) (err error) {
	dir := datadir.GroupDir(f.Dir, s.id.Group)
	if replica, err := datadir.ReadReplica(dir); err != nil || replica == nil || replica.Lost {
		f.State = NoReplica
		return err
	}
	log, newest, err := openLog(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	entry := new(raft.Log)
	if err := log.GetLog(s.id.Index, entry); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	switch {
	case poison.IsPlaceholder(s.id, entry):
		f.State = Skipped
	case newest.Index >= s.id.Index:
		f.State = Passed
	case poison.IDOf(s.id.Group, entry) != s.id: // or it has an uncommitted one, which the leader overwrites
		f.State = Absent
	case !poison.Skippable(entry):
		return fmt.Errorf("entry %s (%s) cannot be skipped: "+
			"it is an internal entry that the cluster depends on, not a client command", s.id, poison.Summary(entry))
	default:
		_, last := log.Bounds()
		f.State, f.Later, s.Entry = Present, last-s.id.Index, entry
	}
	return nil
}

// Apply rewrites the logs that have the entry. A crash leaves each folder unchanged or complete.
func (s *Skip) Apply() (err error) {
	for i := range s.Folders {
		f := &s.Folders[i]
		if f.State != Present {
			continue
		}
		f.OldFiles, err = Replace(f.Dir, func(to string) error {
			return s.rewrite(datadir.GroupDir(f.Dir, s.id.Group), datadir.RecoveredGroup(to, s.id.Group))
		})
		if err != nil {
			return fmt.Errorf("cannot rewrite %s: %w; run this command again before starting any node", f.Dir, err)
		}
		f.State = Skipped
	}
	return nil
}

// rewrite writes the replica in the folder from, without the entry, to a new folder. The history
// stays behind: it refers to the files of the old log.
func (s *Skip) rewrite(from, to string) (err error) {
	replica, err := datadir.ReadReplica(from)
	if err != nil {
		return err
	}
	if err := datadir.WriteReplica(to, *replica); err != nil {
		return err
	}
	old, newest, err := openLog(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, old.Close()) }()
	log, err := raftlog.Open(raftlog.Options{Dir: to, Store: storeOf(from)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	term, err := currentTerm(old)
	if err != nil {
		return err
	}
	// The vote is not copied: it was cast in an earlier term than the new one.
	if err := errors.Join(log.Check(0), log.SetUint64(keyTerm, term+2*termShift)); err != nil {
		return err
	}
	if err := s.copyEntries(old, log); err != nil {
		return err
	}
	return copySnapshot(newest, to)
}

// copyBatch is how many bytes of entries are written with one flush.
const copyBatch = 4 << 20

func (s *Skip) copyEntries(from, to *raftlog.Log) error {
	var batch []*raft.Log
	size := 0
	first, last := from.Bounds()
	return from.Each(first, last, func(old *raft.Log) error {
		entry := *old
		entry.Data, entry.Extensions = bytes.Clone(old.Data), bytes.Clone(old.Extensions)
		if entry.Index == s.id.Index {
			entry.Data = poison.Placeholder(s.id.Group, old)
		}
		if entry.Index >= s.id.Index {
			entry.Term += termShift
			if e, err := fsm.DecodeEntry(entry.Data); entry.Type == raft.LogCommand && err == nil && e.Term != 0 {
				entry.Data = fsm.WithTerm(entry.Data, e.Term+termShift)
			}
		}
		batch = append(batch, &entry)
		if size += len(entry.Data) + 64; size < copyBatch && entry.Index < last {
			return nil
		}
		err := to.StoreLogs(batch)
		batch, size = nil, 0
		return err
	})
}

// copySnapshot copies a snapshot, if there is one, to a group's folder. A hard link would not keep
// the original: a node truncates a snapshot before it removes it.
func copySnapshot(info snapshot.Info, groupDir string) error {
	if info.Index == 0 {
		return nil
	}
	from := filepath.Dir(info.Path)
	to := filepath.Join(groupDir, "snapshots", filepath.Base(from))
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(from), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		return copyFile(filepath.Join(from, name), filepath.Join(to, name))
	})
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := diskfile.Create(to)
	if err != nil {
		return err
	}
	if _, err := io.Copy(out, in); err != nil {
		return errors.Join(err, out.Discard())
	}
	return out.Commit()
}
