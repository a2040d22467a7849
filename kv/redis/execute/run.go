package execute

import (
	"bytes"

	"raftkv/kv/redis/command"
)

// Consecutive commands of an entry that add to the same large collection share its handle: the record of the key is
// decoded for the first and stored after the last. Each command still gets its own version and notifies the observer,
// so the state after the run is that of saving each time.
//
// The record in the store is stale during a run. That is safe because these commands read the key only through
// openKey, and never delete it: a deletion would free the nodes that the stale record names.

// addRun is the state of such a run.
type addRun struct {
	active  bool   // the current command may leave its collection unsaved
	unsaved handle // has no Collection if the store is up to date
}

// BeginCommand precedes each top-level command of an entry, and EndRun must follow the last. Without these calls, every
// command saves its collection itself.
func (c *Ctx) BeginCommand(args [][]byte) {
	adds := len(args) > 2 && onlyAdds(args[0])
	if !adds || !bytes.Equal(args[1], c.run.unsaved.key) {
		c.EndRun()
	}
	c.run.active = adds
}

// EndRun brings the store up to date.
func (c *Ctx) EndRun() {
	if h := &c.run.unsaved; h.Collection != nil {
		h.store.KeepAnnounced(h.key, h.Record(), h.kind, h.expireAt, h.version)
		*h = handle{}
	}
	c.run.active = false
}

func onlyAdds(name []byte) bool {
	switch len(name) {
	case 4:
		return command.IsOption(name, "hset") || command.IsOption(name, "sadd") || command.IsOption(name, "zadd")
	case 5:
		return command.IsOption(name, "lpush") || command.IsOption(name, "rpush")
	}
	return false
}

// postponeSave reports whether the run takes over the saving of a changed collection.
func (h *handle) postponeSave() bool {
	run := &h.ctx.run
	if !run.active {
		return false
	}
	// A small collection forgets its ID and node numbers when it is saved, and an open one would keep them.
	if !h.Main.Large() || h.Deadlines() > 0 {
		run.unsaved = handle{}
		return false
	}
	h.version = h.store.Announce(h.key, h.kind, h.expireAt)
	run.unsaved = *h
	return true
}
