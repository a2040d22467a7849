package check

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/verify/history"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// run is one check of a cluster.
type run struct {
	config   Config
	mix      mix
	cluster  *cluster
	web      *http.Client
	identity uint64 // of this run: two with the same seed must not share keys
	began    time.Time
	names    map[string]string // of nodes, by Redis, HTTP and standalone address
	plain    []string          // the standalone addresses of those that have one
	apart    bool              // transactions may have keys of several slots
	owners   *shard.Map        // as the run began; nil if the transactional workloads use one tag

	current atomic.Pointer[window]
	stop    context.CancelFunc // ends the work
	windows chan *window       // that clients are to leave, to be judged
	archive *archive
	keeper  *keeper
	watcher *watcher

	deadlines deadlineCounts // only settle writes it
	lastMap   *shard.Map     // for countSurvivors, which only settle calls

	known, unknowns, refusals atomic.Int64
	lastAnswer, silence       atomic.Int64 // ns since the run began, and ns
	outage, moves             atomic.Int64 // ns; begun
	links                     atomic.Int64 // connections that standalone clients have opened

	mu      sync.Mutex // guards what follows
	report  Report
	fault   string // that is active
	spans   []FaultSpan
	replies []nodeReply // that countSurvivors has not counted yet
}

func newRun(config Config) (*run, error) {
	web := config.Web
	web.Cluster = nodeclient.NewClusterID("")
	r := &run{config: config, mix: newMix(config.Workloads), cluster: &cluster{http: config.HTTP, password: config.Password, web: web},
		web: config.Web.Client(), windows: make(chan *window, 1000), identity: rand.Uint64() >> 32,
		report: Report{Seed: config.Seed, Checks: newChecks(), Problems: []Problem{}, Faults: []Injected{}}, began: time.Now()}
	if err := os.MkdirAll(config.Out, 0o700); err != nil {
		return nil, err
	}
	var err error
	if r.archive, err = newArchive(config.Out); err != nil {
		return nil, err
	}
	r.report.History = r.archive.path
	r.keeper, r.watcher = &keeper{newClient(r, config.Clients)}, newWatcher(r)
	if !r.mix.watch {
		r.report.drop(Watches)
	}
	if !r.mix.locks {
		r.report.drop(LockOrder)
	}
	return r, nil
}

func (r *run) close() {
	r.archive.close()
	r.keeper.close()
}

// now is the time in ns since the run began. It never goes back.
func (r *run) now() int64 { return int64(time.Since(r.began)) }

// await waits until all nodes serve, and learns their names.
func (r *run) await(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	end := nodeclient.ReportWait(ctx, fmt.Sprintf("all nodes to become ready (up to %v)", limit))
	err := r.cluster.awaitReady(ctx)
	end()
	if err != nil {
		return fmt.Errorf("%w (see `raftkv status`)", err)
	}
	status, err := r.cluster.status(ctx)
	if err != nil {
		return err
	}
	m, err := r.cluster.shardMap(ctx)
	if err != nil {
		return err
	}
	if r.config.OtherFaults == nil {
		r.noteEarlierFaults(status.Faults)
	}
	r.lastMap = m
	r.apart = m.Undivided() && status.FeatureLevel >= agreed.UndividedLevel
	if r.config.Moves {
		if err := r.config.Breaker.manyGroups(ctx); err != nil {
			return err
		}
	}
	r.names = make(map[string]string)
	for _, n := range status.Nodes {
		r.names[n.Redis], r.names[n.HTTP] = n.ID, n.ID
		if n.Standalone != "" {
			r.names[n.Standalone] = n.ID
			r.plain = append(r.plain, n.Standalone)
		}
	}
	if err := r.chooseWorkloads(status.FeatureLevel); err != nil {
		return err
	}
	if r.mix.transactional() {
		r.spreadTransactions(ctx, m)
	}
	return nil
}

// chooseWorkloads leaves out the workloads that the cluster cannot run, and the checks that have nothing to judge.
func (r *run) chooseWorkloads(level int) error {
	possible := slices.DeleteFunc(slices.Clone(r.config.Workloads), func(w Workload) bool { return w.level() > level || w.standalone() && len(r.plain) == 0 })
	missing := slices.IndexFunc(r.config.Workloads, func(w Workload) bool { return !slices.Contains(possible, w) })
	switch first := r.config.Workloads[max(missing, 0)]; {
	case missing < 0, len(possible) > 0 && !r.config.StrictWorkloads:
	case first.level() > level:
		return fmt.Errorf("the cluster has feature level %d, and %s needs %d", level, first, first.level())
	default:
		return fmt.Errorf("the workload %s needs nodes with --standalone-addr", first)
	}
	r.config.Workloads, r.mix = possible, newMix(possible)
	if len(r.mix.writes) == 0 && !slices.Contains(possible, Optimistic) {
		r.report.drop(Linearizable, Counters)
	}
	if len(r.mix.writes) == 0 && !slices.Contains(possible, Ordering) {
		r.report.drop(ExactlyOnce)
	}
	return nil
}

// redis is how a client speaks to nodes; readonly: for reads of followers.
func (r *run) redis(readonly bool) nodeclient.Redis {
	redis := r.config.Web.Redis(r.config.Password)
	redis.Readonly = readonly
	return redis
}

func (r *run) nodeName(addr string) string {
	if name := r.names[addr]; name != "" {
		return name
	}
	return addr
}

// work lets clients work and faults come until ctx ends, and judges what they have seen
// until judging does.
func (r *run) work(ctx, judging context.Context) {
	r.current.Store(r.newWindow(1))
	var workers, judges, watching sync.WaitGroup
	heard, unwatch := context.WithCancel(judging)
	defer watching.Wait()
	defer unwatch()
	if r.mix.watch {
		begun, began := context.WithCancel(ctx)
		watching.Go(func() { r.watcher.watch(heard, began) })
		<-begun.Done()
	}
	if r.mix.locks {
		for id := range lockClients {
			workers.Go(func() { r.runLockClient(ctx, id) })
		}
	}
	r.startClients(ctx, &workers)
	if len(r.config.Classes) > 0 {
		workers.Go(func() { r.breakThings(ctx) })
	}
	if r.config.Nemesis != nil {
		workers.Go(func() { r.runNemesis(ctx) })
	}
	if r.config.Moves {
		workers.Go(func() { r.moveThings(ctx) })
	}
	settled, stop := context.WithCancel(judging)
	defer stop()
	judges.Go(func() {
		for w := range r.windows {
			r.settle(settled, judging, w)
		}
	})
	r.rotate(ctx)
	workers.Wait()
	r.quiet()
	if r.config.Members != nil {
		r.cluster.http = r.config.Members()
	}
	limit := r.config.Within
	if !r.heal(context.WithoutCancel(ctx), judging) {
		limit = 0 // what cannot be read now will not be soon
	}
	unblock := time.AfterFunc(limit, stop)
	defer unblock.Stop()
	r.windows <- r.current.Load()
	close(r.windows)
	judges.Wait()
	if r.mix.watch {
		last, end := context.WithTimeout(judging, limit)
		defer end()
		r.watcher.await(last)
		r.watcher.summarize()
	}
}

// startClients starts those who work on keys, and producers and workers.
func (r *run) startClients(ctx context.Context, workers *sync.WaitGroup) {
	n, rest := r.jobClients()
	for number := range n {
		workers.Go(func() { r.runJobClient(ctx, number, rest) })
	}
	r.startStandaloneClients(ctx, workers)
	if len(r.mix.writes) == 0 {
		return
	}
	for id := range r.config.Clients {
		workers.Go(func() {
			c := newClient(r, id)
			defer c.close()
			c.settleDown()
			c.work(ctx)
		})
	}
}

// newWindow returns a window with the keys that the mix needs.
func (r *run) newWindow(number int) *window {
	w := newWindow(r.identity, number, r.config.Keys, r.apart)
	if slices.Contains(r.mix.standalone, Optimistic) {
		w.addCollections()
	}
	if r.mix.transactional() {
		w.addTransactionKeys(r.identity, r.owners)
	}
	return w
}

// rotate begins a new window each time that one is over, until ctx ends.
func (r *run) rotate(ctx context.Context) {
	ticker := time.NewTicker(r.config.Window)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			w := r.current.Load()
			r.current.Store(r.newWindow(w.number + 1))
			r.windows <- w
		case <-ctx.Done():
			return
		}
	}
}

// settle reads the keys of a window once more when all clients have left it, until ctx
// ends, and judges what was seen of them, until judging does.
func (r *run) settle(ctx, judging context.Context, w *window) {
	w.close()
	complete := r.keeper.readAll(ctx, w)
	r.addDeadlines(w)
	r.countSurvivors(ctx)
	r.archive.add(w.ops)
	var found examined
	if !r.config.SkipSearch {
		found = examine(judging, w.number, w.ops, r.config.Patience, r.config.Out) // which may take long
	}
	r.mu.Lock()
	before := len(r.report.Problems)
	r.report.enter(w.number, w.ops, found)
	if !complete {
		r.report.undecided(Acknowledged, fmt.Sprintf("the keys of window %d could not be read at the end", w.number))
	}
	wrong := len(r.report.Problems) > before
	r.mu.Unlock()
	if wrong && r.config.StopEarly {
		r.stop()
	}
	if complete && !wrong {
		r.keeper.retire(ctx, w)
	}
}

// finish looks at the cluster when all is quiet, and sums up.
func (r *run) finish(ctx context.Context) {
	limit := r.config.Within
	if r.report.check(Serving).Result != history.Correct {
		limit = askTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r.keeper.verify(ctx, &r.report)
	r.report.inspect(ctx, r.cluster)
	r.config.Breaker.judgeDeaths(&r.report)
	r.report.Took = seconds(time.Since(r.began))
	r.report.Refused = r.refusals.Load()
	r.report.Silence = seconds(time.Duration(r.silence.Load()))
	r.report.Unavailable = seconds(time.Duration(max(r.outage.Load(), r.silence.Load())))
	r.report.Moves = r.moves.Load()
	if err := r.archive.err; err != nil {
		r.report.undecided(Acknowledged, "the history could not be written: "+err.Error())
	}
	if !r.config.SkipSearch {
		r.report.requireWorkloads(r.config.Workloads, r.config.StrictWorkloads)
	}
	if r.deadlines.all > 0 {
		r.report.addDetail(r.deadlines.String())
	}
	r.judgeCoverage()
	Attribute(r.report.Problems, r.report.Faults)
	r.report.conclude()
}

// heal ends all faults and measures how long the cluster takes to serve again, unless
// judging ends before. It tells whether it does.
func (r *run) heal(ctx, judging context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, r.config.Within)
	defer cancel()
	waiting, stop := context.WithTimeout(judging, r.config.Within)
	defer stop()
	start := time.Now()
	var err error
	ready := r.cluster.awaitReady
	if len(r.config.Classes) > 0 {
		err = r.config.Breaker.Heal(ctx)
		ready = r.config.Breaker.AwaitReady
	}
	if err == nil {
		start = time.Now()
		if err = ready(waiting); err == nil {
			prober := &keeper{newClient(r, r.config.Clients)} // the other one is at work
			err = prober.probe(waiting)
			prober.close()
		}
	}
	r.mu.Lock() // windows are still being judged
	defer r.mu.Unlock()
	r.report.Healed = seconds(time.Since(start))
	if err != nil && judging.Err() != nil {
		r.report.undecided(Serving, "interrupted before the cluster recovered")
		return false
	}
	if err != nil {
		r.report.wrong(Problem{Check: Serving, Text: fmt.Sprintf("still unavailable %v after healing: %v", r.config.Within, err)})
		return false
	}
	r.report.check(Serving).Detail = fmt.Sprintf("recovered in %s (limit %v)", humanize.Duration(time.Since(start)), r.config.Within)
	return true
}

// answered notes that somebody was answered.
func (r *run) answered() {
	r.known.Add(1)
	r.quiet()
}

// quiet measures how long nobody had been answered.
func (r *run) quiet() {
	now := r.now()
	if gap := now - r.lastAnswer.Swap(now); gap > r.silence.Load() {
		r.silence.Store(gap) // two at once are of the same silence
	}
}

// waited notes how long nobody had been answered who asked for some keys.
func (r *run) waited(gap int64) {
	for {
		longest := r.outage.Load()
		if gap <= longest || r.outage.CompareAndSwap(longest, gap) {
			return
		}
	}
}

// missed notes that an operation had no answer.
func (r *run) missed(end nodeclient.Outcome) {
	if end == nodeclient.Refused {
		r.refusals.Add(1)
	} else {
		r.unknowns.Add(1)
	}
}

// surprise notes an answer that cannot be.
func (r *run) surprise(w *window, o *history.Operation, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.wrong(Problem{Check: Answers, Window: w.number, Text: fmt.Sprintf("%s got the unexpected reply %s from %s", o, text, o.Node)})
}

// tell reports how the run goes on, until judging ends; working ends before.
func (r *run) tell(working, judging context.Context) {
	if r.config.Progress == nil {
		return
	}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	var over time.Time // when the work was
	for {
		select {
		case <-ticker.C:
		case <-judging.Done():
			return
		}
		if over.IsZero() && working.Err() != nil {
			over = time.Now()
		}
		p := Progress{Elapsed: time.Since(r.began), Known: r.known.Load(), Unknown: r.unknowns.Load(), Refused: r.refusals.Load()}
		r.mu.Lock()
		p.Fault, p.Faults, p.Windows, p.Problem = r.fault, len(r.report.Faults), r.report.Windows, len(r.report.Problems)
		r.mu.Unlock()
		if p.Fault != "" { // the report lists a fault only after its end
			p.Faults++
		}
		if !over.IsZero() {
			p.Judging = time.Since(over) + 1
		}
		r.config.Progress(p)
	}
}
