package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/resp"
)

// longPollTimeout is how long a node holds a poll while there are no changes. A longer one costs the node less, but a
// hung node is noticed later.
const longPollTimeout = 5 * time.Second

// WatchOptions select the starting point of [Client.Watch].
type WatchOptions struct {
	// State yields the current state first: a kv.ChangeReset, a kv.ChangeSet for each key, and a kv.ChangeCurrent.
	State bool
	// Since is the Position of the change after which to resume.
	Since string
}

// Watch yields every change of the keys that begin with prefix, exactly once and in order for each key, across
// failovers and reconnects. If it falls so far behind that changes have been discarded, it yields a kv.ChangeReset and
// the current state, as with WatchOptions.State.
//
// Unless the caller stops it, the sequence ends with the error of ctx, an error reply, or [ErrClosed]. It follows the cluster when
// nodes are replaced. While it reaches no node it keeps trying, and calls Options.OnOutage.
func (c *Client) Watch(ctx context.Context, prefix string, o WatchOptions) iter.Seq2[kv.Change, error] {
	return func(yield func(kv.Change, error) bool) {
		s := &stream{client: c, name: "the watch"}
		for {
			n := s.nextNode()
			heard, going, err := s.watchAt(ctx, n, prefix, &o, yield)
			var refusal kv.ReplyError
			switch {
			case !going:
				return
			case ctx.Err() != nil:
				err = ctx.Err()
			case c.ctx.Err() != nil:
				err = ErrClosed
			case errors.As(err, &refusal) && !clusterreply.Classify(refusal).Retryable() && !refusal.Uncertain() &&
				(!heard || refusal.Code() != "NOAUTH"): // NOAUTH on a running watch: reconnect with the new password
			default:
				s.failed(ctx, n, err)
				continue
			}
			yield(kv.Change{}, fmt.Errorf("cannot watch prefix %q: %w", prefix, err))
			return
		}
	}
}

// watchAt yields the changes from one node until the connection ends, and keeps the resume position in o.
func (s *stream) watchAt(ctx context.Context, n *node, prefix string, o *WatchOptions, yield func(kv.Change, error) bool) (
	heard, going bool, err error,
) {
	conn, end, err := s.connect(ctx, n)
	if err != nil {
		return false, true, err
	}
	defer end()
	ask := func(wait time.Duration, args ...string) (kv.Reply, error) {
		ctx, cancel := context.WithTimeout(ctx, n.opts.AttemptTimeout+wait)
		defer cancel()
		reply, _, err := conn.roundTrip(ctx, resp.AppendCommand(nil, args...))
		if err == nil {
			err = reply.Err()
		}
		return reply, err
	}
	begin := []string{"RAFTKV.WATCH", prefix}
	switch {
	case o.Since != "":
		begin = append(begin, "SINCE", o.Since)
	case o.State:
		begin = append(begin, "STATE")
	}
	if _, err := ask(0, begin...); err != nil {
		return false, true, err
	}
	for {
		reply, err := ask(longPollTimeout, "RAFTKV.CHANGES", "BLOCK", strconv.FormatInt(longPollTimeout.Milliseconds(), 10))
		if err != nil {
			return heard, true, err
		}
		heard = true
		s.served()
		for _, e := range reply.Elems {
			if len(e.Elems) != 6 {
				return heard, true, unexpected("RAFTKV.CHANGES", reply)
			}
			change := kv.Change{
				Kind: kv.ChangeKind(e.Elems[0].Str), Key: string(e.Elems[1].Str), Value: string(e.Elems[2].Str), ExpireAtMS: e.Elems[3].Int,
				Position: string(e.Elems[4].Str), Reason: string(e.Elems[5].Str),
			}
			if change.Kind == kv.ChangeSet { // the last element is the reason of a reset, or the type of a collection
				change.Type, change.Reason = change.Reason, ""
			}
			switch {
			case change.Position != "":
				o.Since = change.Position
			case change.Kind == kv.ChangeReset:
				o.Since, o.State = "", true // a reconnect must now load the state again
			}
			if change.Kind != kv.ChangeNone && !yield(change, nil) {
				return heard, false, nil
			}
		}
	}
}
