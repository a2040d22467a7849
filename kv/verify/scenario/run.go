package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard"
)

// DefaultTimeout is how long a statement waits for a condition, or for the cluster, unless Options say otherwise.
const DefaultTimeout = 30 * time.Second

// Options configure a run.
type Options struct {
	Timeout time.Duration
	Web     nodeclient.Web
	Dir     string // for the files of the workload
	// LeaveHistory leaves the workload's operations in their file. The caller must pass it to Record.AddWorkload.
	LeaveHistory bool
	// OnEvent, if set, is called for each Event, by one goroutine at a time. It must not call the Runner.
	OnEvent func(Event)
	// OnCommand, if set, is called before a client of a statement sends a command. The function that it returns gets the reply in
	// the form of an expectation. Several goroutines may call both.
	OnCommand func(client, node, command string) (replied func(reply string, lost bool))
}

// Runner executes one scenario on its cluster. Step and Finish are for one goroutine. The first failure, also of a
// background statement, ends all statements.
type Runner struct {
	scenario *Scenario
	cluster  Cluster
	opts     Options
	began    time.Time
	next     int     // statement
	main     *client // for commands that name no client

	ctx     context.Context // of background statements
	cancel  context.CancelCauseFunc
	pending sync.WaitGroup // background statements, which must end by themselves
	running atomic.Int64   // how many run, with scheduled faults
	joining atomic.Bool
	held    atomic.Bool  // see Hold
	added   atomic.Int64 // nodes

	timersCtx  context.Context // of timed faults and traffic, which end with the last statement
	stopTimers context.CancelFunc
	timers     sync.WaitGroup

	stopSupervisor func() // nil: there is none

	history   recorder
	faults    faultTable
	expected  expectedFaults
	expanded  expansion
	exchanged atomic.Int64 // see maxExchanged
	traffic   atomic.Int64 // reads a second of all traffic statements
	writers   writerStats

	mu        sync.Mutex // guards the rest; never held while waiting
	record    Record
	variables map[string]string
	clients   map[string]*client
	numbered  int // clients
	chance    *rand.Rand
	workload  *runningWorkload
}

// env is the context of one statement.
type env struct {
	*Runner
	statement *Statement
	round     int     // of repeat, from 1; 0: outside
	client    *client // for commands that name none

	captured map[string]string // overrides variables; see background.immediate
}

// mismatch is a statement's failure: the cluster did not do what the scenario expects.
type mismatch struct{ expected, actual string }

func (m mismatch) Error() string { return "expected " + m.expected + ", but got " + m.actual }

// mistake is an error that says nothing about the cluster, and that no waiting cures: a node that does not exist, for example.
type mistake struct{ error }

// maxRun bounds a run. It leaves the longest schedule time to start and to heal.
const maxRun = trial.MaxLength + 5*time.Minute

// Run executes a whole scenario.
func Run(ctx context.Context, s *Scenario, c Cluster, opts Options) *Record {
	ctx, cancel := context.WithTimeoutCause(ctx, maxRun, fmt.Errorf("the scenario exceeded its time limit of %v", maxRun))
	defer cancel()
	r := Start(ctx, s, c, opts)
	for r.Next() != nil {
		r.Step()
	}
	return r.Finish()
}

// Start waits until the cluster is complete. The caller must call Finish. When ctx ends, the run ends without a verdict.
func Start(ctx context.Context, s *Scenario, c Cluster, opts Options) *Runner {
	opts.Timeout = cmp.Or(opts.Timeout, DefaultTimeout)
	r := &Runner{
		scenario: s, cluster: c, opts: opts, began: time.Now(), chance: rand.New(rand.NewPCG(s.Seed, 2)),
		variables: make(map[string]string), clients: make(map[string]*client), record: Record{Result: newResult(s)},
	}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	r.timersCtx, r.stopTimers = context.WithCancel(r.ctx)
	r.main = r.newClient("")
	if s.Schedule {
		r.stopSupervisor = timing.Background(r.ctx, r.supervise)
	} else if err := r.prepare(); err != nil {
		(&env{Runner: r, statement: &Statement{Text: "the start"}}).fail(mistake{err})
	}
	r.began = time.Now()
	r.record.Began = r.began
	return r
}

// prepare waits until all replicas vote, because the first statement may kill a node. It stops the balancer, which would
// move leaders between two statements.
func (r *Runner) prepare() error {
	err := r.await(r.ctx, max(r.opts.Timeout, time.Minute), "all replicas vote", func() error {
		m, err := r.shardMap(r.ctx)
		if err != nil {
			return err
		}
		incomplete := func(g shard.Group) bool {
			return !g.Founded || len(g.Replicas) < shard.CopiesOn(m.WantedCopies(), r.scenario.Nodes) ||
				slices.ContainsFunc(g.Replicas, func(r shard.Replica) bool { return !r.Voter })
		}
		if len(m.Groups) <= r.scenario.Groups || len(m.Migrations) > 0 || slices.ContainsFunc(m.Groups, incomplete) {
			return errors.New("the cluster is still setting up its groups and replicas")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.order(r.ctx, http.MethodPut, "/v1/balance", map[string]bool{"on": false}, nil)
}

// Next returns the statement that Step executes, or nil after the last one and after a failure.
func (r *Runner) Next() *Statement {
	if r.next == len(r.scenario.Statements) || r.ctx.Err() != nil {
		return nil
	}
	return &r.scenario.Statements[r.next]
}

// Failed reports whether a failure or the end of the context has ended the run.
func (r *Runner) Failed() bool { return r.ctx.Err() != nil }

// Step executes the statement that Next returns.
func (r *Runner) Step() {
	st := r.Next()
	if st == nil {
		return
	}
	r.next++
	e := &env{Runner: r, statement: st, client: r.main}
	if outcome, err := st.action.run(r.ctx, e); err != nil {
		e.fail(err)
	} else {
		e.note(outcome)
	}
}

func (r *Runner) now() time.Duration { return time.Since(r.began) }

// maxEvents bounds the events of a Result. It keeps the last ones.
const maxEvents = 2 * maxStatements

// note records that a statement has ended.
func (e *env) note(outcome string) {
	event := Event{At: seconds(e.now()), Line: e.statement.Line, Text: e.statement.Text, Outcome: tail(strings.TrimSuffix(outcome, ": "))}
	e.mu.Lock()
	defer e.mu.Unlock()
	steps := append(e.record.Steps, event)
	e.record.Steps = steps[max(len(steps)-maxEvents, 0):]
	if e.opts.OnEvent != nil {
		e.opts.OnEvent(event)
	}
}

var errFailed = errors.New("operation canceled: a statement in the scenario failed")

// fail ends the run, unless it has ended already.
func (e *env) fail(err error) {
	if e.ctx.Err() != nil {
		return
	}
	failure := &Failure{Line: e.statement.Line, Text: e.statement.Text, Error: err.Error()}
	if m, ok := errors.AsType[mismatch](err); ok && !errors.As(err, new(mistake)) {
		failure.Expected, failure.Actual, failure.Error = m.expected, m.actual, ""
	}
	events := e.lastEvents()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.record.Failure == nil {
		e.record.Failure, e.record.Events = failure, events
	}
	e.cancel(errFailed)
}

// Finish waits for the background statements, heals all faults, reads the keys once more, and ends the workload. After a
// failure it only ends what runs. The record has no verdict until Judge.
func (r *Runner) Finish() *Record {
	r.join()
	r.stopTimers()
	r.timers.Wait()
	e := &env{Runner: r, statement: &Statement{Text: "the end: heal, and read all keys"}, client: r.newClient(finalReader)}
	if r.ctx.Err() == nil {
		err := r.healAll(r.ctx)
		if err == nil {
			err = e.readAll(r.ctx)
		}
		if err != nil {
			e.fail(err)
		}
	}
	if r.ctx.Err() != nil && r.record.Failure == nil {
		r.record.Undecided = append(r.record.Undecided, fmt.Sprint("the run was interrupted: ", context.Cause(r.ctx)))
	}
	r.record.History, r.record.Unjudged = r.history.operations()
	r.endWorkload()
	r.reportUnusedFaults()
	if r.stopSupervisor != nil {
		r.stopSupervisor()
	}
	r.recordDeaths()
	if r.record.Events == nil && !r.scenario.Schedule { // the end of a random run says nothing about its violations
		r.record.Events = r.lastEvents()
	}
	r.record.Faults = r.faults.injected(r.now())
	if r.faults.missed > 0 && !slices.ContainsFunc(r.record.Faults, func(f check.Injected) bool { return f.Error == "" }) {
		r.record.Undecided = append(r.record.Undecided, "no fault could be injected")
	}
	r.cancel(context.Canceled)
	r.main.close()
	for _, c := range r.clients {
		c.close()
	}
	r.record.Took = seconds(r.now())
	return &r.record
}

func (r *Runner) recordDeaths() {
	deaths, err := r.cluster.Deaths()
	if err != nil {
		r.record.Undecided = append(r.record.Undecided, check.NodesSurvive+": "+err.Error())
	}
	for _, d := range deaths {
		r.record.Problems = append(r.record.Problems, check.Problem{Check: check.NodesSurvive, Text: d.String()})
	}
}

func seconds(d time.Duration) float64 { return d.Round(time.Millisecond).Seconds() }
