package audit

// EntryID identifies an entry among all logs of a run.
type EntryID struct {
	Group       uint32
	Index, Term uint64
}

// Entry is the ground truth about an entry, against which tests judge `logfilter --trace`.
type Entry struct {
	Data      string   // only with Auditor.KeepData
	Holders   []string // the replicas that have ever synced it
	Committed bool
}

// Entries returns all entries that have reached a disk.
func (a *Auditor) Entries() map[EntryID]Entry {
	all := make(map[EntryID]Entry)
	for _, g := range a.groups {
		for at, e := range g.entries {
			all[EntryID{g.id, at.index, at.term}] = Entry{e.data, e.holders, e.committed}
		}
	}
	return all
}
