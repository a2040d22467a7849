package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/redis/lockrecord"
	"raftkv/kv/redis/resp"
)

// restoreKeyByKey writes each key with a SET of its own. It is not atomic.
func (r *Run) restoreKeyByKey(ctx context.Context, to *routedPool, mode Mode, from Source) error {
	if mode == Refuse && to.keys > 0 {
		c := &conflictCheckTask{run: r}
		if err := sendAll(ctx, to, c, from); err != nil {
			return err
		}
		if c.existing.count > 0 {
			return &ConflictError{c.existing.count, c.existing.names}
		}
	}
	err := sendAll(ctx, to, &writeTask{run: r, mode: mode}, from)
	if err != nil && r.result.Restored > 0 {
		if said := kv.ReplyError(""); errors.As(err, &said) && said.Code() == "NOPERM" {
			return fmt.Errorf("the restore stopped after %s: permission denied (%w); "+
				"to finish, run the same command as a user who may write all keys in the file",
				humanize.Count(r.result.Restored, "key"), err)
		}
		return fmt.Errorf("%w; %s restored so far: run the same command again to continue", err, humanize.Count(r.result.Restored, "key"))
	}
	return err
}

// onlyKeys leaves out sessions.
func onlyKeys(from Source) Source {
	return func(fn func(Record) error) error {
		return from(func(x Record) error {
			if x.Session != nil {
				return nil
			}
			return fn(x)
		})
	}
}

// conflictCheckTask finds keys that exist with another value or expiry.
type conflictCheckTask struct {
	run      *Run
	existing keySample
}

func (c *conflictCheckTask) commandsPerRecord() int { return 2 }

func (c *conflictCheckTask) appendCommands(wire []byte, r *Record) []byte {
	wire = resp.AppendCommand(wire, []byte("GET"), r.Key)
	return resp.AppendCommand(wire, []byte("PEXPIRETIME"), r.Key)
}

func (c *conflictCheckTask) handleReplies(r *Record, replies []kv.Reply) {
	c.run.mu.Lock()
	defer c.run.mu.Unlock()
	c.run.prepared++
	value := replies[0]
	if value.Kind == kv.Nil || value.Kind == kv.Bulk && r.isLike(value.Str, expiryOf(replies[1])) {
		return
	}
	c.existing.add(fmt.Sprintf("%.40q", r.Key))
}

// isLike reports whether an existing string needs no restore. A lock never does.
func (r *Record) isLike(value []byte, expireAt int64) bool {
	return bytes.Equal(value, r.Value) && expireAt == r.ExpireAt || lockrecord.Is(r.Key, r.Value) && lockrecord.Is(r.Key, value)
}

// expiryOf converts the reply of PEXPIRETIME to a Record.ExpireAt.
func expiryOf(reply kv.Reply) int64 { return max(reply.Int, 0) } // -1: never

// writeTask writes keys with SET.
type writeTask struct {
	run  *Run
	mode Mode
}

func (w *writeTask) commandsPerRecord() int { return 2 }

// replaces reports whether the record overwrites an existing key.
func (w *writeTask) replaces(r *Record) bool {
	return w.mode == Replace && !lockrecord.Is(r.Key, r.Value)
}

func (w *writeTask) appendCommands(wire []byte, r *Record) []byte {
	var space [7][]byte
	words := append(space[:0], []byte("SET"), r.Key, r.Value)
	if r.ExpireAt != 0 {
		words = append(words, []byte("PXAT"), strconv.AppendInt(nil, r.ExpireAt, 10))
	}
	if !w.replaces(r) {
		words = append(words, []byte("NX"), []byte("GET"))
	}
	// Read the expiry first: a node closes the connection after a value that is far too large.
	return resp.AppendCommand(resp.AppendCommand(wire, []byte("PEXPIRETIME"), r.Key), words...)
}

func (w *writeTask) handleReplies(r *Record, replies []kv.Reply) {
	w.run.mu.Lock()
	defer w.run.mu.Unlock()
	switch before, reply := expiryOf(replies[0]), replies[1]; {
	case reply.Kind == kv.Error:
		w.run.refused.add(r, reply)
	case w.replaces(r) || reply.Kind == kv.Nil || r.isLike(reply.Str, before):
		w.run.result.Restored++
	default: // a client has written it since the check, or the mode is Skip
		w.run.result.Skipped++
	}
}
