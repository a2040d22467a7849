package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/snapshot"
)

const (
	// idleTimeout is how long a node may send nothing before another one is tried.
	idleTimeout = 10 * time.Second
	// unavailableTimeout is how long slots may be unavailable. An election fits into it.
	unavailableTimeout = 30 * time.Second
	// retryDelay is the pause before another request for slots that were migrating, or whose node failed.
	retryDelay = 200 * time.Millisecond
	// maxInterruptions is how many interrupted transfers of a group still count as progress.
	maxInterruptions = 10
)

// Source is the cluster to back up. It must be safe for concurrent use.
type Source interface {
	// Fetch asks any node for a path, and decodes the answer into out.
	Fetch(ctx context.Context, path string, out any) ([]byte, error)
	// Open requests a path with a streamed response from the node at an HTTP address. permanent reports that a retry at
	// this node is useless.
	Open(ctx context.Context, addr, path string) (answer io.ReadCloser, permanent bool, err error)
}

// Take writes a backup of all slots into w, each slot as of one moment and with whole transactions (cut.go). It
// survives node failures as long as each group has a replica that answers.
func Take(ctx context.Context, from Source, w *Writer) (End, error) {
	t := &backupRun{from: from, to: w, failures: make(map[uint32]int)}
	for {
		before := len(t.end.Parts)
		left, err := t.round(ctx)
		switch {
		case err != nil:
			return t.end, err
		case left == nil:
			t.end.EndedMS = time.Now().UnixMilli()
			return w.Close(t.end)
		case len(t.end.Parts) > before || t.progress.IsZero():
			t.progress = time.Now()
		case time.Since(t.progress) > unavailableTimeout:
			return t.end, fmt.Errorf("timed out after %v waiting for a node to serve %s: %w",
				unavailableTimeout, shard.Noun(left)+" "+shard.BriefRanges(left), t.lastErr)
		}
		if timing.Pause(ctx, retryDelay); ctx.Err() != nil {
			return t.end, ctx.Err()
		}
	}
}

// backupRun is one run of Take.
type backupRun struct {
	from   Source
	to     *Writer
	status wire.Status // the latest one

	// See cut.go.
	cut      map[uint32]fsm.BackupMeta // by group; nil: none is known or needed
	unserved []shard.Range             // by the last search for a cut
	changes  int                       // attempts that a new version has ended

	mu       sync.Mutex
	progress time.Time // when a part came last, or a node was still sending one
	copied   [shard.Slots]bool
	end      End
	failures map[uint32]int // that failed, by group
	lastErr  error          // the last one
}

// missingSlots lists the slots that are missing.
func (t *backupRun) missingSlots() (out []shard.Range) {
	for slot, taken := range t.copied {
		if !taken {
			out = append(out, shard.Range{uint16(slot), uint16(slot)})
		}
	}
	return shard.Normalize(out)
}

// round requests the missing slots from all groups concurrently, so that their snapshots are close in time. It returns
// the slots that are still missing. An error is permanent.
func (t *backupRun) round(ctx context.Context) ([]shard.Range, error) {
	var now wire.Status
	if _, err := t.from.Fetch(ctx, "/v1/status", &now); err == nil {
		t.status = now
	} else if len(t.status.Nodes) == 0 || ctx.Err() != nil {
		return nil, err
	} // otherwise go on with the previous status
	if t.cut == nil && needsCut(&t.status) {
		if err := t.findCut(ctx); err != nil || t.cut == nil {
			if len(t.unserved) == 0 { // two groups have answered for the same slot
				t.unserved = t.missingSlots()
			}
			return t.unserved, errors.Join(err, ctx.Err())
		}
	}
	left := t.missingSlots()
	attempt, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	var mu sync.Mutex
	var final error
	for _, g := range t.status.Groups {
		slots := shard.Normalize(g.Slots)
		if t.cut != nil {
			slots = t.cut[g.ID].Served
		}
		wanted := shard.Common(slots, left)
		if g.ID == shard.Controller || len(wanted) == 0 {
			continue
		}
		all.Go(func() {
			err := t.askReplica(&g, func(addr string) (bool, error) {
				part, permanent, err := t.copyPart(attempt, addr, g.ID, wanted)
				if err == nil {
					t.add(part)
				} else if invalidatesParts(err) {
					cancel(err)
				}
				return permanent, err
			})
			mu.Lock()
			defer mu.Unlock()
			final = cmp.Or(final, err) // the other errors are usually the same
		})
	}
	all.Wait()
	removed := slices.ContainsFunc(slices.Collect(maps.Keys(t.cut)), func(id uint32) bool { return t.status.Group(id) == nil })
	if cause := context.Cause(attempt); invalidatesParts(cause) || removed && t.missingSlots() != nil {
		t.restart()
		t.changes, t.lastErr = t.changes+1, cmp.Or(cause, errVersionChanged)
	}
	return t.missingSlots(), errors.Join(final, ctx.Err())
}

// askReplica calls ask for one replica of a group, and for the next after a permanent failure. It notes other failures
// for the next round. An error is permanent: no replica is left to try.
func (t *backupRun) askReplica(g *wire.GroupStatus, ask func(addr string) (permanent bool, err error)) error {
	addrs := replicaAddrs(&t.status, g)
	if len(addrs) == 0 {
		t.noteFailure(g.ID, fmt.Errorf("no node in group %d is responding", g.ID))
		return nil
	}
	t.mu.Lock()
	first := t.failures[g.ID]
	t.mu.Unlock()
	var lacking error
	for i := range addrs {
		permanent, err := ask(addrs[(first+i)%len(addrs)])
		switch {
		case err == nil, invalidatesParts(err):
			return nil
		case !permanent:
			t.noteFailure(g.ID, err)
			return nil // the next round asks the next node, with a fresh status
		}
		lacking = err
	}
	return lacking
}

func (t *backupRun) noteFailure(group uint32, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failures[group]++
	t.lastErr = err
}

// noteInterruption counts an interrupted transfer as progress: it may have taken long, and another replica can repeat
// it.
func (t *backupRun) noteInterruption(group uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failures[group] < maxInterruptions {
		t.progress = time.Now()
	}
}

func (t *backupRun) add(p Part) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(p.Slots) == 0 {
		t.lastErr = fmt.Errorf("group %d does not currently serve the requested slots", p.Group)
		return
	}
	t.end.Parts = append(t.end.Parts, p)
	for slot := range shard.Each(p.Slots) {
		t.copied[slot] = true
	}
}

// replicaAddrs lists the HTTP addresses of a group's live replicas, the leader's first.
func replicaAddrs(is *wire.Status, g *wire.GroupStatus) (out []string) {
	for _, r := range g.Replicas {
		switch n := is.Node(r.Node); {
		case n == nil || n.State != wire.NodeUp:
		case n.ID == g.Leader:
			out = append([]string{n.HTTP}, out...)
		default:
			out = append(out, n.HTTP)
		}
	}
	return out
}

// copyPart copies slots of a group from the node at addr. permanent reports that a retry at this node is useless.
func (t *backupRun) copyPart(ctx context.Context, addr string, group uint32, wanted []shard.Range) (_ Part, permanent bool, err error) {
	path, query := fmt.Sprintf("/v1/backup/%d", group), url.Values{"slots": {shard.FormatRanges(wanted)}}
	if t.to.head.KeysOnly {
		path += "/keys"
		query.Set("match", t.to.head.Pattern)
	}
	answer, permanent, err := openResponse(ctx, t.from, addr, path+"?"+query.Encode())
	if err != nil {
		return Part{}, permanent, err
	}
	defer answer.Close()
	to := t.to.Part()
	decoded := &partReader{to: keyCounter{t.to}}
	// Decode while writing, so that an incomplete part is detected and requested again.
	header, footer, err := snapshot.ReadInOrder(io.TeeReader(answer, to), versionCheck{decoded, t.cut[group].Version})
	if err != nil {
		if full := t.to.Err(); full != nil {
			return Part{}, true, full
		}
		if err = answer.cause(err); !invalidatesParts(err) {
			t.noteInterruption(group)
		}
		return Part{}, false, fmt.Errorf("cannot back up group %d from %s: %w", group, addr, err)
	}
	return Part{
		Number: to.number, Group: group, Slots: decoded.meta.Slots, Index: header.Index, ClockMS: header.Clock,
		Keys: footer.Keys, Sessions: footer.Sessions,
	}, false, nil
}

// keyCounter counts keys for Writer.Progress.
type keyCounter struct{ to *Writer }

func (c keyCounter) Key(_, _ []byte, kind uint8, _ int64, _ bool) error {
	if kind&snapshot.More == 0 {
		c.to.keys.Add(1)
	}
	return nil
}

func (keyCounter) Session(uint16, []byte, uint64, int64, []byte) error { return nil }
