package changelog

import (
	"errors"
	"slices"

	"raftkv/kv"
)

// Page is a part of a Log, as it is sent to another node.
type Page struct {
	Changes []WireChange
	// Through is the index of the last entry with an effect on the sender. Unless More is set, the page is complete up
	// to it.
	Through uint64
	// Applied is the sender's applied index, which also counts entries without an effect.
	Applied uint64 `json:",omitempty"`
	More    bool
	Missed  string // if set, why the requested changes are no longer available
}

// WireChange is an entry of a Page.
type WireChange struct {
	At         Offset
	Kind       kv.ChangeKind
	Key, Value []byte
	ExpireAt   int64  `json:",omitempty"`
	Move       *Move  `json:",omitempty"`
	Came       bool   `json:",omitempty"`
	Type       string `json:",omitempty"`
}

// ToWire is the inverse of WireChange.Change.
func ToWire(c *kv.Change) WireChange {
	return WireChange{Kind: c.Kind, Key: []byte(c.Key), Value: []byte(c.Value), Type: c.Type, ExpireAt: c.ExpireAtMS}
}

// ReadPage returns the changes after at. through is the group's LastEffect, read before the call.
func (l *Log) ReadPage(at Offset, through uint64) Page {
	entries, err := l.after(at, batchChanges)
	if err != nil {
		return Page{Missed: err.Error()}
	}
	p := Page{Through: through, More: len(entries) == batchChanges}
	for i, bytes := 0, 0; i < len(entries); i++ {
		e := &entries[i]
		if bytes += e.size(); bytes > batchBytes && i > 0 {
			p.More = true
			break
		}
		c := ToWire(&e.change)
		c.At, c.Move, c.Came = e.at, e.move, e.movedIn
		p.Changes = append(p.Changes, c)
	}
	return p
}

// Change returns the change itself.
func (c *WireChange) Change() kv.Change {
	return kv.Change{Kind: c.Kind, Key: string(c.Key), Value: string(c.Value), Type: c.Type, ExpireAtMS: c.ExpireAt}
}

func (c *WireChange) entry() entry { return entry{c.At, c.Change(), c.Move, c.Came} }

// Append adds a page to a Log that mirrors a remote replica. No state machine may write that Log.
func (l *Log) Append(p Page) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range p.Changes {
		l.append(p.Changes[i].entry())
	}
}

// Last returns the offset of the end of the Log.
func (l *Log) Last() Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// errBehind means that the other replica has not applied the requested entries yet.
var errBehind = errors.New("the remote replica has not applied the requested entries yet")

// Backfill extends the Log back to at, with pages that ask fetches from another replica.
func (l *Log) Backfill(at Offset, ask func(Offset) (Page, error)) error {
	l.mu.Lock()
	on, begins := l.enabled, l.compacted
	l.mu.Unlock()
	if on && !at.Before(begins) {
		return nil // another watch has just filled it
	}
	var missing []entry
	for next := at; ; {
		p, err := ask(next)
		if err != nil {
			return err
		}
		if p.Missed != "" {
			return resetError(p.Missed)
		}
		for i := range p.Changes {
			if next = p.Changes[i].At; begins.Before(next) {
				break
			}
			missing = append(missing, p.Changes[i].entry())
		}
		switch {
		case begins.Before(next) || !p.More && max(p.Through, p.Applied) >= begins.Index:
			return l.prepend(at, begins, missing)
		case !p.More:
			return errBehind
		}
	}
}

// prepend inserts the entries from at to begins at the front, except those that another watch has inserted meanwhile.
func (l *Log) prepend(at, begins Offset, missing []entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.enabled || begins.Before(l.compacted):
		return errTooOld
	case !at.Before(l.compacted):
		return nil
	}
	missing = slices.DeleteFunc(missing, func(e entry) bool { return l.compacted.Before(e.at) })
	for i := range missing {
		l.bytes += missing[i].size()
	}
	l.compacted, l.entries = at, append(missing, l.entries...)
	return nil
}
