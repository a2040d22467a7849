package client

import (
	"context"
	"fmt"
	"iter"

	"raftkv/kv"
)

// ErrGone means that a [Client.List] was idle for so long that its snapshot was discarded. To continue with the current
// state, call List again with ListOptions.After set to the last key.
const ErrGone = kv.ErrGone

// ListOptions configure List.
type ListOptions struct {
	Values bool
	After  string // only keys greater than this one
}

// List yields the keys that begin with prefix, in order, fetching 1000 at a time. Each Raft group's keys come from one
// snapshot, taken after the call; different groups take theirs at different times. A key that moves to another group
// during the listing is still read from its original group. List stops early with the error of ctx, an error reply, or
// [ErrGone].
func (c *Client) List(ctx context.Context, prefix string, o ListOptions) iter.Seq2[kv.Listed, error] {
	return func(yield func(kv.Listed, error) bool) {
		command := []string{"RAFTKV.LIST", prefix}
		if o.Values {
			command = append(command, "VALUES")
		}
		more := command
		if o.After != "" {
			more = append(more[:len(more):len(more)], "AFTER", o.After)
		}
		for {
			reply, err := c.Do(ctx, more...)
			if err == nil && (reply.Kind != kv.Array || len(reply.Elems) == 0) {
				err = unexpected("RAFTKV.LIST", reply)
			}
			if err != nil {
				yield(kv.Listed{}, fmt.Errorf("cannot list keys with prefix %q: %w", prefix, err))
				return
			}
			for _, e := range reply.Elems[1:] {
				if len(e.Elems) != 4 {
					yield(kv.Listed{}, unexpected("RAFTKV.LIST", reply))
					return
				}
				l := kv.Listed{Key: string(e.Elems[0].Str), Value: string(e.Elems[1].Str), Version: uint64(e.Elems[2].Int), ExpireAtMS: e.Elems[3].Int}
				if !yield(l, nil) {
					return
				}
			}
			position := string(reply.Elems[0].Str)
			if position == "" {
				return
			}
			more = append(command[:len(command):len(command)], "POSITION", position)
		}
	}
}
