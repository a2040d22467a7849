package check

import (
	"context"
	"fmt"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	kvclient "raftkv/kv/client"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/history"
)

// keeper reads the keys that clients have left, and keeps one key of each window that
// was judged, to see in the end that all are there. Not safe for concurrent use.
type keeper struct{ *client }

// maxKept is how many windows' keys are looked at in the end: those of the last ones.
const maxKept = 1000

// until asks again until there is an answer or ctx ends.
func (k *keeper) until(ctx context.Context, words ...string) (kv.Reply, string, error) {
	return k.untilAll(ctx, [][]string{words})
}

// untilAll is until for commands that are sent together.
func (k *keeper) untilAll(ctx context.Context, commands [][]string) (kv.Reply, string, error) {
	r := request{words: commands}
	for {
		reply, end, where := k.send(r)
		if end == nodeclient.Done {
			return reply, k.run.nodeName(where), reply.Err()
		}
		if ctx.Err() != nil {
			return reply, "", fmt.Errorf("%s: %w", commands[0][0], ctx.Err())
		}
		timing.Pause(ctx, 10*time.Millisecond)
	}
}

// readAll adds a last read of each key to a window that all have left.
func (k *keeper) readAll(ctx context.Context, w *window) (complete bool) {
	for _, t := range w.tags {
		for _, queue := range t.queues() {
			if k.run.mix.jobs && !k.readQueue(ctx, w, queue) {
				return false
			}
		}
		if !k.readLists(ctx, w, t) {
			return false
		}
		if len(k.run.mix.writes) == 0 {
			continue
		}
		for _, key := range t.keys() {
			if k.run.mix.lacks(t, key) {
				continue
			}
			o := history.Operation{Client: k.id, Note: Final, Call: k.run.now(), Steps: []history.Step{{Kind: history.Get, Key: key}}}
			reply, node, err := k.until(ctx, o.Steps[0].Command()...)
			if err != nil && o.IsUnexpectedError(&reply) { // without an answer the reply is an error, too
				return false
			}
			o.Node, o.At, o.Return = node, o.Call, k.run.now()
			o.Answered(&reply)
			w.record(o)
		}
	}
	for _, t := range w.spare {
		if !k.readLists(ctx, w, t) {
			return false
		}
	}
	return k.readCollections(ctx, w) && k.run.readBanks(ctx, w)
}

func kept(run uint64, window int) string { return fmt.Sprintf("check:{%x-%d-0}:kept", run, window) }

// retire deletes the keys of a window that was judged, but one.
func (k *keeper) retire(ctx context.Context, w *window) {
	for _, t := range w.tags {
		final := make(map[string]string)
		for i := range w.ops {
			if s := &w.ops[i].Steps[0]; w.ops[i].Note == Final && s.Found && slices.Contains(t.keys(), s.Key) {
				final[s.Key] = s.Got
			}
		}
		k.run.watcher.expectDeletion(final)
		extra, _ := t.extra.list()
		if _, _, err := k.until(ctx, slices.Concat([]string{"DEL", kvclient.LockKey(t.lock())}, t.keys(), t.jobKeys(), extra)...); err != nil {
			k.run.watcher.cancelExpectedDeletion(final)
		}
	}
	for _, t := range w.spare {
		extra, _ := t.extra.list()
		_, _, _ = k.until(ctx, append([]string{"DEL"}, extra...)...) // keys that stay do no harm
	}
	key := kept(k.run.identity, w.number)
	if _, _, err := k.until(ctx, "SET", key, key); err == nil {
		k.last[key] = key
	}
	old := kept(k.run.identity, w.number-maxKept)
	if k.last[old] != "" {
		k.until(ctx, "DEL", old)
		delete(k.last, old)
	}
}

// verify reads the keys that were kept.
func (k *keeper) verify(ctx context.Context, report *Report) {
	for key, value := range k.last {
		reply, node, err := k.until(ctx, "GET", key)
		switch {
		case err != nil:
			report.undecided(Acknowledged, fmt.Sprintf("%s could not be read at the end", key))
			return
		case string(reply.Str) != value:
			text := fmt.Sprintf("%s was written when its window was checked, but %s now returns %q", key, node, reply.Str)
			report.wrong(Problem{Check: Acknowledged, Text: text})
		}
		report.counts.kept++
		k.until(ctx, "DEL", key)
	}
}

// probes is how many keys, spread over the slots, must be written to say that the
// cluster serves.
const probes = 16

// probe writes and reads keys in many slots.
func (k *keeper) probe(ctx context.Context) error {
	for i := range probes {
		key := fmt.Sprintf("check:%x:probe-%d", k.run.identity, i)
		for _, words := range [][]string{{"SET", key, "x", "PX", "60000"}, {"GET", key}, {"DEL", key}} {
			if _, _, err := k.until(ctx, words...); err != nil {
				return err
			}
		}
	}
	return nil
}
