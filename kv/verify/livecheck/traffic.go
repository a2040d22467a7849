// Package livecheck runs a light load on a cluster and checks each reply for linearizability as it arrives, so that a
// user sees within seconds that a disabled safety rule causes wrong replies.
//
// Ordinary clients follow redirects to the leader, and fail over to another node if it does not answer. Pinned readers
// each keep reading from one node, which exposes stale reads from a deposed leader. All share a few keys and write each
// value only once, as history.Register requires. One more client works through a job queue and counts its jobs.
package livecheck

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Options configure the load.
type Options struct {
	Redis    []string // Redis addresses of some nodes; the clients learn of others
	Password string
	Web      nodeclient.Web // how they are spoken to
	// Name returns the name of the node at a Redis address, or "". It may be nil, and is
	// called from any goroutine.
	Name    func(address string) string
	Clients int // besides one for each node, which watches it; 0: 7
	Rate    int // operations a second of all together; 0: 600
}

// Traffic is a load that can be started and stopped again and again. Its methods may be
// called from any goroutine.
type Traffic struct {
	options   Options
	answers   atomic.Int64
	suspended atomic.Bool
	latencies latencies

	jobs, lostJobs atomic.Int64

	starting sync.Mutex // held while it starts or stops; guards closed
	closed   bool
	load     atomic.Pointer[load]
	wrong    atomic.Pointer[summary.Violation]
	wrongs   atomic.Int64
	before   atomic.Int64 // answers when the newest wrong one was found
}

// New returns a traffic that has not started.
func New(o Options) *Traffic {
	if o.Clients <= 0 {
		o.Clients = 7
	}
	if o.Rate <= 0 {
		o.Rate = 600
	}
	return &Traffic{options: o}
}

// Start starts the clients, unless they are running or Close was called. It resets the counts and violations.
func (t *Traffic) Start() {
	t.starting.Lock()
	defer t.starting.Unlock()
	t.Suspend(false)
	if t.closed || t.load.Load() != nil {
		return
	}
	t.wrong.Store(nil)
	t.answers.Store(0)
	t.wrongs.Store(0)
	t.jobs.Store(0)
	t.lostJobs.Store(0)
	l := newLoad(t)
	t.load.Store(l)
	l.start()
}

// Suspend holds the clients between two operations, or releases them. Unlike Stop, it keeps their keys and counts.
func (t *Traffic) Suspend(on bool) { t.suspended.Store(on) }

// cleanupTimeout is how long Stop tries to delete the keys. Those of a cluster that does not
// serve stay: a few short ones.
const cleanupTimeout = 2 * time.Second

// Stop lets the clients finish, waits for them and deletes their keys.
func (t *Traffic) Stop() {
	t.starting.Lock()
	defer t.starting.Unlock()
	t.stop()
}

// Close is Stop, for good.
func (t *Traffic) Close() {
	t.starting.Lock()
	defer t.starting.Unlock()
	t.closed = true
	t.stop()
}

// stop must be called with starting held.
func (t *Traffic) stop() {
	l := t.load.Swap(nil)
	if l == nil {
		return
	}
	l.stop()
	l.wait.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	l.clean(ctx)
	l.wait.Wait() // it may have learnt of a node
}

// State returns the counts and the latest violation.
func (t *Traffic) State() summary.Traffic {
	l := t.load.Load()
	if l != nil {
		for _, k := range l.activeKeys() {
			k.resolveSuspect(l.now())
		}
	}
	out := summary.Traffic{On: l != nil && !t.suspended.Load(), Answers: t.answers.Load(), LastViolation: t.wrong.Load(),
		Jobs: t.jobs.Load(), LostJobs: t.lostJobs.Load(), Latencies: t.latencies.recent()}
	if l != nil {
		readBack := l.now()
		for _, k := range l.activeKeys() {
			out.Slots, readBack = append(out.Slots, k.slot), min(readBack, k.readAt.Load())
		}
		out.ReadBackMS = l.began.Add(time.Duration(readBack)).UnixMilli()
		correctFrom := max(l.wrongAt.Load(), l.spreadAt.Load()) // loaded last, so that it covers those keys and reads
		out.CorrectFromMS = l.began.Add(time.Duration(correctFrom)).UnixMilli()
	}
	if out.LastViolation != nil {
		out.Violations, out.CorrectSince = t.wrongs.Load(), out.Answers-t.before.Load()
	}
	return out
}

// Availability is the time of the last reply from the leader of one key.
type Availability struct {
	Slot uint16 // of the key
	// Answered is the time of the last reply, or of the start. Clients try many times a second, so an old time means
	// that the key is unavailable.
	Answered time.Time
}

// Availability returns the availability of some slots, evenly spread. It is empty while the load is stopped.
func (t *Traffic) Availability() []Availability {
	l := t.load.Load()
	if l == nil {
		return nil
	}
	keys := l.activeKeys()
	out := make([]Availability, len(keys))
	for i, k := range keys {
		out[i] = Availability{Slot: k.slot, Answered: l.began.Add(time.Duration(k.answered.Load()))}
	}
	return out
}

// load is the traffic between one start and one stop.
type load struct {
	traffic    *Traffic
	began      time.Time
	identity   uint32                  // in all names of its keys
	keys       atomic.Pointer[[]*key]  // replaced, never changed
	keysMade   int                     // only newLoad and then spread use it
	placements chan []wire.GroupStatus // from Spread; it buffers one
	spreadAt   atomic.Int64            // when a group last got only new keys, in ns since began
	queue      *queue
	nodes      *nodes
	suspectKey atomic.Pointer[key] // the key whose violation is being classified
	quietUntil atomic.Int64        // until then no other violation is reported, in ns since began
	wrongAt    atomic.Int64        // the time of the last wrong answer, even an unreported one, in ns since began

	ctx  context.Context
	stop context.CancelFunc
	wait sync.WaitGroup
}

func newLoad(t *Traffic) *load {
	l := &load{traffic: t, began: time.Now(), nodes: new(nodes), identity: rand.Uint32(), placements: make(chan []wire.GroupStatus, 1)}
	l.ctx, l.stop = context.WithCancel(context.Background())
	var keys []*key
	const part = shard.Slots / keyCount // the keys lie evenly over the slots, so that each group should have some
	for i := range uint16(keyCount) {
		keys = append(keys, l.newKey(unusedName(keys), []shard.Range{{i * part, (i+1)*part - 1}}))
	}
	l.keys.Store(&keys)
	l.queue = newQueue(l, l.identity, l.home())
	return l
}

// home returns the first node to try.
func (l *load) home() string {
	if addresses := l.traffic.options.Redis; len(addresses) > 0 {
		return addresses[0]
	}
	return ""
}

// activeKeys returns the keys that the clients use now.
func (l *load) activeKeys() []*key { return *l.keys.Load() }

// now is the time in ns since the load began. It never goes back.
func (l *load) now() int64 { return int64(time.Since(l.began)) }

func (l *load) redis() nodeclient.Redis {
	return l.traffic.options.Web.Redis(l.traffic.options.Password)
}

func (l *load) nameOf(address string) string {
	if name := l.traffic.options.Name; name != nil {
		if known := name(address); known != "" {
			return known
		}
	}
	return address
}

// start starts the clients and the pinned readers.
func (l *load) start() {
	for _, address := range l.traffic.options.Redis {
		l.addNode(address)
	}
	for id := range l.traffic.options.Clients {
		l.wait.Go(newClient(l.newWorker(id + 1)).work)
	}
	l.wait.Go(l.queue.work)
	l.wait.Go(l.followPlacements)
}

// addNode starts a pinned reader for a node, unless it is known already.
func (l *load) addNode(address string) {
	if number := l.nodes.add(address); number > 0 {
		w := &pinnedReader{worker: l.newWorker(l.traffic.options.Clients + number), address: address}
		l.wait.Go(w.work)
	}
}

func (l *load) newWorker(id int) worker {
	return worker{load: l, ctx: l.ctx, id: id, rnd: rand.New(rand.NewPCG(rand.Uint64(), uint64(id)))}
}

// clean deletes the keys.
func (l *load) clean(ctx context.Context) {
	c := newClient(l.newWorker(0))
	c.ctx = ctx
	defer c.close()
	for _, k := range l.activeKeys() {
		c.delete(k, k.redisKey)
	}
	c.delete(l.queue.ready, l.queue.ready.redisKey)
	c.delete(l.queue.ready, l.queue.busy)
}

// delete deletes a key in the slot of k. It tries until the client's context ends.
func (c *client) delete(k *key, name string) {
	for c.ctx.Err() == nil {
		if _, end, _ := c.send(k, "DEL", name); end == nodeclient.Done {
			break
		}
		timing.Pause(c.ctx, 20*time.Millisecond)
	}
}

// chooseKey returns the key of the next operation.
func (l *load) chooseKey(rnd *rand.Rand) *key {
	if k := l.suspectKey.Load(); k != nil && rnd.IntN(2) == 0 {
		return k
	}
	keys := l.activeKeys()
	return keys[rnd.IntN(len(keys))]
}

// mayReport rate-limits violations: it reports whether one at this time may be shown, and if so starts a quiet period.
func (l *load) mayReport(at int64) bool {
	quiet := l.quietUntil.Load()
	return at >= quiet && l.quietUntil.CompareAndSwap(quiet, at+int64(reportInterval))
}

// report publishes a violation that happened at the given time.
func (l *load) report(w summary.Violation, at int64) {
	w.AtMS = l.began.Add(time.Duration(at)).UnixMilli()
	l.traffic.before.Store(l.traffic.answers.Load())
	l.traffic.wrongs.Add(1)
	l.traffic.wrong.Store(&w)
}
