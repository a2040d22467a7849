// Package livecheck is a small load on a running cluster whose every answer is judged when
// it comes, so that people see within seconds that a broken rule gives wrong answers.
//
// Some clients do what any client does: they ask who leads, and go on to another node if
// that one does not answer. Others, the watchers, each keep reading from one node, whoever
// leads: that is how one finds a leader that was replaced and does not know it. All share a
// few keys and write each value once, which is all that
// history.Register needs to judge an answer at once. One more client works off a queue, and counts its jobs.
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
)

// Options say whom to ask, and how much.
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
	options Options
	hot     atomic.Bool
	answers atomic.Int64

	jobs, lostJobs atomic.Int64

	starting sync.Mutex // held while it starts or stops; guards closed
	closed   bool
	load     atomic.Pointer[load]
	wrong    atomic.Pointer[summary.Wrong]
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

// Start lets the clients work, if they do not yet and Close was not called. What was wrong before
// is forgotten.
func (t *Traffic) Start() {
	t.starting.Lock()
	defer t.starting.Unlock()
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

// cleaning is how long Stop tries to delete the keys. Those of a cluster that does not
// serve stay: a few short ones.
const cleaning = 2 * time.Second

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
	ctx, cancel := context.WithTimeout(context.Background(), cleaning)
	defer cancel()
	l.clean(ctx)
	l.wait.Wait() // it may have learnt of a node
}

// hotter is how many times as much is asked while one key is hot: for less the cluster moves no slots.
const hotter = 5

// Hot lets half of all operations go to one key, and there be more of them, or not any more.
func (t *Traffic) Hot(on bool) { t.hot.Store(on) }

// State returns how it goes.
func (t *Traffic) State() summary.Traffic {
	l := t.load.Load()
	if l != nil {
		for _, k := range l.keys {
			k.settle(l.now())
		}
	}
	out := summary.Traffic{On: l != nil, Answers: t.answers.Load(), Wrong: t.wrong.Load(), Jobs: t.jobs.Load(), LostJobs: t.lostJobs.Load()}
	if out.Wrong != nil {
		out.Wrongs, out.Since = t.wrongs.Load(), out.Answers-t.before.Load()
	}
	return out
}

// Felt is what clients felt that asked for a key and whoever leads its group.
type Felt struct {
	Slot uint16 // of the key
	// Answered is when somebody was answered last, or when the traffic started. They ask
	// many times a second, so an old time means that they ask in vain.
	Answered time.Time
}

// Felt returns what clients felt: some slots, spread over all of them. It is empty while
// there is no traffic.
func (t *Traffic) Felt() []Felt {
	l := t.load.Load()
	if l == nil {
		return nil
	}
	out := make([]Felt, len(l.keys))
	for i, k := range l.keys {
		out[i] = Felt{Slot: k.slot, Answered: l.began.Add(time.Duration(k.answered.Load()))}
	}
	return out
}

// load is the traffic between one start and one stop.
type load struct {
	traffic *Traffic
	began   time.Time
	keys    []*key
	queue   *queue
	nodes   *nodes
	doubted atomic.Pointer[key] // of which more must be known
	quiet   atomic.Int64        // until then nothing else is doubted, in ns since began

	ctx  context.Context
	stop context.CancelFunc
	wait sync.WaitGroup
}

func newLoad(t *Traffic) *load {
	l := &load{traffic: t, began: time.Now(), nodes: new(nodes)}
	l.ctx, l.stop = context.WithCancel(context.Background())
	identity, home := rand.Uint32(), ""
	if len(t.options.Redis) > 0 {
		home = t.options.Redis[0]
	}
	for i := range keys {
		l.keys = append(l.keys, newKey(l, identity, i, home))
	}
	l.queue = newQueue(l, identity, home)
	return l
}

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

// start starts the clients and the watchers.
func (l *load) start() {
	for _, address := range l.traffic.options.Redis {
		l.learn(address)
	}
	for id := range l.traffic.options.Clients {
		l.wait.Go(newClient(l.person(id + 1)).work)
	}
	l.wait.Go(l.queue.work)
}

// learn starts a watcher of a node that was not known.
func (l *load) learn(address string) {
	if number := l.nodes.add(address); number > 0 {
		w := &watcher{person: l.person(l.traffic.options.Clients + number), address: address}
		l.wait.Go(w.work)
	}
}

func (l *load) person(id int) person {
	return person{load: l, ctx: l.ctx, id: id, rnd: rand.New(rand.NewPCG(rand.Uint64(), uint64(id)))}
}

// clean deletes the keys.
func (l *load) clean(ctx context.Context) {
	c := newClient(l.person(0))
	c.ctx = ctx
	defer c.close()
	remove := func(k *key, name string) {
		for ctx.Err() == nil {
			if _, end, _ := c.send(k, "DEL", name); end == nodeclient.Done {
				break
			}
			timing.Pause(c.ctx, 20*time.Millisecond)
		}
	}
	for _, k := range l.keys {
		remove(k, k.real)
	}
	remove(l.queue.ready, l.queue.ready.real)
	remove(l.queue.ready, l.queue.busy)
}

// choose returns the key of the next operation.
func (l *load) choose(rnd *rand.Rand) *key {
	if k := l.doubted.Load(); k != nil && rnd.IntN(2) == 0 {
		return k
	}
	if l.traffic.hot.Load() && rnd.IntN(2) == 0 {
		return l.keys[0]
	}
	return l.keys[rnd.IntN(len(l.keys))]
}

// mayDoubt tells whether an answer of some time may be doubted, and then begins a calm.
func (l *load) mayDoubt(at int64) bool {
	quiet := l.quiet.Load()
	return at >= quiet && l.quiet.CompareAndSwap(quiet, at+int64(calm))
}

// publish shows a wrong answer of some time.
func (l *load) publish(w summary.Wrong, at int64) {
	w.AtMS = l.began.Add(time.Duration(at)).UnixMilli()
	l.traffic.before.Store(l.traffic.answers.Load())
	l.traffic.wrongs.Add(1)
	l.traffic.wrong.Store(&w)
}
