package faultinject

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/wire"
)

// Options configure a Set.
type Options struct {
	Node    string           // this node's id
	MinFree uint64           // low-water mark of free disk in bytes, for Full
	Now     func() time.Time // the wall clock
	Body    Body
	Log     *slog.Logger // for the use of faults; nil: none
	// Report is told of each fault that starts or ends here. It must not block.
	Report func(Event)
	// Claim calls Set.Spend on all nodes, and reports whether this caller was the first. nil: there are no other nodes.
	Claim func(id string) bool
	// Stopping, if set, is closed when the node shuts down. Steps then wait no longer.
	Stopping <-chan struct{}
	// Reached, if set, is called before a fault acts at a step. It must not block.
	Reached func(kind Kind, step string, group uint32)
}

// Body is what faults act on beside links, disk and clock: the node. A nil group
// means all groups. Its methods may be called from any goroutine.
type Body interface {
	// FlipLog and FlipSnapshot change a bit on disk and tell where.
	FlipLog(group *uint32, chance *rand.Rand) (where string, err error)
	FlipSnapshot(group *uint32, chance *rand.Rand) (where string, err error)
	// Transfer hands over the leadership of what this node leads.
	Transfer(ctx context.Context, group *uint32)
	// Snapshot takes snapshots.
	Snapshot(ctx context.Context, group *uint32)
	// Campaign starts elections. Compact takes snapshots and drops the log before them.
	Campaign(group *uint32) (result string, err error)
	Compact(group *uint32) (result string, err error)
	// Migrate begins a migration of some slots, if this node leads the controller.
	Migrate(ctx context.Context, chance *rand.Rand)
	// Break lets rules not hold: these, until it is called again. It must not block.
	Break(rules []string)
	// Die ends the process at once.
	Die()
}

// Order tells a node to have a fault. It is JSON between nodes.
type Order struct {
	ID    string        `json:"id"`
	Fault string        `json:"fault"`            // its line, resolved, with its seed
	Age   time.Duration `json:"age_ns,omitempty"` // how long others have had it
	// Scripted marks a fault of messages with which a scenario steers Raft step by step.
	Scripted bool `json:"scripted,omitempty"`
}

// Recovery tells another node that a fault was healed. It is JSON between nodes.
type Recovery struct {
	ID  string        `json:"id"`     // empty: all that had begun before
	Age time.Duration `json:"age_ns"` // how long ago
}

// Event is the start or the end of a fault on a node.
type Event struct {
	Start  bool
	ID     string
	Fault  string
	Reason string // of an end: why now
	// Age is set in a late report to the controller. It is no timestamp because the nodes' clocks may differ.
	Age time.Duration `json:",omitempty"`
}

// Set is the faults of one node. Its methods may be called from any goroutine.
type Set struct {
	opts   Options
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wait   sync.WaitGroup

	// What is active here, by what it concerns; nil: nothing. These are looked at
	// where faults act, and are replaced, never changed.
	links, messages, steps, disk, clock, clients atomic.Pointer[[]*active]

	held       atomic.Pointer[chan struct{}] // see HoldClients
	crashing   atomic.Bool                   // see Reach
	scripted   atomic.Bool                   // see Scripted
	healsOfAll atomic.Uint64                 // see DelayLeft

	mu     sync.Mutex
	faults []*active // in order of their start
	conns  map[*conn]struct{}
	closed bool
	added  uint64 // how many faults have started here
	// When faults were healed, by their ids; "" is all of them. Words of a fault and of its
	// end may overtake each other.
	healed map[string]time.Time

	messagesEnded time.Time // when a fault of messages ended last
}

// rememberHealed is for how long orders of a fault may come that was healed.
const rememberHealed = time.Minute

// active is a fault that has started.
type active struct {
	id      string
	number  uint64 // in order of start on this node, from 1
	fault   Fault
	started time.Time
	timer   *time.Timer
	ctx     context.Context // ends with the fault
	cancel  context.CancelFunc

	mu     sync.Mutex // guards what follows
	chance *rand.Rand
	free   map[string]time.Time // Bandwidth: when a link is free, by the node at its end
	usage
}

// periods is how many of the fault's periods are over.
func (a *active) periods(now time.Time) int64 { return int64(now.Sub(a.started) / a.fault.period()) }

// New returns a Set without faults. Close ends it.
func New(opts Options) *Set {
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	s := &Set{opts: opts, conns: make(map[*conn]struct{}), healed: make(map[string]time.Time)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// errClosed is the error of everything after Close.
var errClosed = errors.New("this node is ending")

// Start starts a fault, or does nothing if one of this id is active or was healed. A fault that
// happens once and at once tells what it did.
func (s *Set) Start(o Order) (result string, err error) {
	f, err := Parse(o.Fault)
	if err != nil {
		return "", err
	}
	switch {
	case f.For > 0 && o.Age >= f.For:
		return "", nil
	case f.Once() && !f.Concerns(s.opts.Node):
		return "", nil
	case f.form().family == instantFault:
		return s.act(o.ID, &f)
	}
	a := &active{id: o.ID, fault: f, started: time.Now().Add(-o.Age), free: make(map[string]time.Time)}
	a.chance = rand.New(rand.NewPCG(f.Seed, hash(s.opts.Node)))
	a.ctx, a.cancel = context.WithCancel(s.ctx)
	if added, err := s.add(a); !added {
		a.cancel()
		return "", err
	}
	if f.OfMessages() {
		s.scripted.Store(o.Scripted)
	}
	s.report(Event{Start: true, ID: a.id, Fault: f.String()})
	if f.Reset {
		s.resetCut()
	}
	if f.form().family == stormFault {
		s.begin(func() { s.storm(a) })
	}
	return "", nil
}

// add makes a fault active, and lets it end when its time is over.
func (s *Set) add(a *active) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false, errClosed
	}
	_, healed := s.healed[a.id]
	if healed || a.started.Before(s.healed[""]) || slices.ContainsFunc(s.faults, func(b *active) bool { return b.id == a.id }) {
		return false, nil
	}
	s.added++
	a.number = s.added
	s.faults = append(s.faults, a)
	s.publish()
	if f := &a.fault; f.For > 0 {
		a.timer = time.AfterFunc(time.Until(a.started.Add(f.For)), func() { s.end(a.id, "its time is over") })
	}
	return true, nil
}

// begin runs fn in a goroutine that Close waits for; false: the Set is closed.
func (s *Set) begin(fn func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.wait.Go(fn)
	}
	return !s.closed
}

// act carries out a fault that happens at once. It cannot be healed here, so nothing stays active.
func (s *Set) act(id string, f *Fault) (where string, err error) {
	chance := rand.New(rand.NewPCG(f.Seed, hash(s.opts.Node)))
	switch f.Kind {
	case FlipLog:
		where, err = s.opts.Body.FlipLog(f.Group, chance)
	case FlipSnapshot:
		where, err = s.opts.Body.FlipSnapshot(f.Group, chance)
	case Campaign:
		where, err = s.opts.Body.Campaign(f.Group)
	case Compact:
		where, err = s.opts.Body.Compact(f.Group)
	default:
		err = fmt.Errorf("%s is not implemented", f.Kind)
	}
	if err != nil {
		return "", err
	}
	s.report(Event{Start: true, ID: id, Fault: f.String()})
	s.report(Event{ID: id, Fault: f.String(), Reason: where})
	return where, nil
}

// resetCut breaks the connections that a cut breaks.
func (s *Set) resetCut() {
	s.mu.Lock()
	conns := make([]*conn, 0, len(s.conns))
	for c := range s.conns {
		conns = append(conns, c)
	}
	s.mu.Unlock()
	now := time.Now()
	for _, c := range conns {
		for _, a := range s.linkFaults() {
			if to := c.node(); to != "" && a.fault.Reset && a.fault.cuts(s.opts.Node, to, a.periods(now)) {
				c.reset()
				break
			}
		}
	}
}

// Heal ends a fault, or all of them if id is empty. It returns the lines of those
// that it has ended.
func (s *Set) Heal(id string) []string {
	s.mu.Lock()
	faults := slices.Clone(s.faults)
	maps.DeleteFunc(s.healed, func(_ string, at time.Time) bool { return time.Since(at) > rememberHealed })
	s.healed[id] = time.Now()
	s.mu.Unlock()
	if id == "" {
		s.healsOfAll.Add(1)
	}
	healed := []string{}
	for _, a := range faults {
		if (id == "" || a.id == id) && s.end(a.id, "it was healed") {
			healed = append(healed, a.fault.String())
		}
	}
	return healed
}

// Healed lists what was healed of late, for a node that starts: it could not be told.
func (s *Set) Healed() []Recovery {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := []Recovery{}
	for id, at := range s.healed {
		out = append(out, Recovery{id, time.Since(at)})
	}
	return out
}

// LearnHealed remembers what another node has healed.
func (s *Set) LearnHealed(list []Recovery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range list {
		if at := time.Now().Add(-r.Age); at.After(s.healed[r.ID]) {
			s.healed[r.ID] = at
		}
	}
}

// end ends a fault, and tells whether there was one.
func (s *Set) end(id, reason string) bool {
	s.mu.Lock()
	at := slices.IndexFunc(s.faults, func(a *active) bool { return a.id == id })
	if at < 0 {
		s.mu.Unlock()
		return false
	}
	a := s.faults[at]
	s.faults = slices.Delete(s.faults, at, at+1)
	if a.fault.OfMessages() {
		s.messagesEnded = time.Now()
	}
	s.publish()
	if a.timer != nil {
		a.timer.Stop()
	}
	a.cancel()
	s.mu.Unlock()
	s.report(Event{ID: id, Fault: a.fault.String(), Reason: reason})
	return true
}

// publish shows what is active to where it acts. mu is held.
func (s *Set) publish() {
	of := func(belongs func(*Fault) bool) *[]*active {
		var out []*active
		for _, a := range s.faults {
			if belongs(&a.fault) && a.fault.Concerns(s.opts.Node) {
				out = append(out, a)
			}
		}
		if out == nil {
			return nil
		}
		return &out
	}
	s.links.Store(of((*Fault).OfLinks))
	s.messages.Store(of((*Fault).OfMessages))
	s.steps.Store(of((*Fault).ofSteps))
	s.disk.Store(of((*Fault).ofDisk))
	s.clock.Store(of((*Fault).OfClock))
	s.clients.Store(of((*Fault).OfClients))
	var rules []string
	for _, a := range s.faults {
		if a.fault.Rule != "" && a.fault.Concerns(s.opts.Node) {
			rules = append(rules, a.fault.Rule)
		}
	}
	s.opts.Body.Break(rules)
}

// report passes the start or end of a fault on. All of them come through here.
func (s *Set) report(e Event) {
	if s.opts.Report != nil {
		s.opts.Report(e)
	}
}

// List lists what is active, in order of start.
func (s *Set) List() []wire.FaultStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := []wire.FaultStatus{}
	for _, a := range s.faults {
		st := a.fault.Status(a.id, a.started)
		st.Nodes = []string{s.opts.Node}
		out = append(out, st)
	}
	return out
}

// Lasting lists, as orders, the faults that a node which starts again has still to
// have.
func (s *Set) Lasting() []Order {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := []Order{}
	for _, a := range s.faults {
		if a.fault.Persists() {
			out = append(out, Order{ID: a.id, Fault: a.fault.String(), Age: time.Since(a.started), Scripted: s.scripted.Load()})
		}
	}
	return out
}

// Merge joins what several nodes list.
func Merge(lists ...[]wire.FaultStatus) []wire.FaultStatus {
	out := []wire.FaultStatus{}
	for _, list := range lists {
		for _, st := range list {
			at := slices.IndexFunc(out, func(known wire.FaultStatus) bool { return known.ID == st.ID })
			if at < 0 {
				st.Nodes = slices.Clone(st.Nodes)
				if f, err := Parse(st.Fault); st.Kind == "" && err == nil { // from a node of 1.5.0
					st.Kind, st.Targets = string(f.Kind), f.targets()
				}
				out = append(out, st)
				continue
			}
			out[at].Nodes = append(out[at].Nodes, st.Nodes...)
		}
	}
	for i := range out {
		slices.Sort(out[i].Nodes)
		out[i].Nodes = slices.Compact(out[i].Nodes)
	}
	out = slices.DeleteFunc(out, outlived)
	slices.SortFunc(out, func(a, b wire.FaultStatus) int { return strings.Compare(a.ID, b.ID) })
	slices.SortStableFunc(out, func(a, b wire.FaultStatus) int { return int(a.StartedMS - b.StartedMS) })
	return out
}

// outlived tells whether the only nodes that know of a pause are those that it has stopped: they
// answer, so it is over, and they have not heard yet that it was undone.
func outlived(st wire.FaultStatus) bool {
	return Kind(st.Kind) == Pause && len(st.Nodes) > 0 &&
		!slices.ContainsFunc(st.Nodes, func(node string) bool { return !slices.Contains(st.Targets, node) })
}

// Close ends what is active, without a word, and waits for what it had begun.
func (s *Set) Close() {
	s.mu.Lock()
	s.closed = true
	for _, a := range s.faults {
		if a.timer != nil {
			a.timer.Stop()
		}
	}
	conns := s.conns
	s.conns = make(map[*conn]struct{})
	s.mu.Unlock()
	s.cancel()
	for c := range conns {
		c.Conn.Close()
	}
	s.wait.Wait()
}
