package check

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/verify/history"
)

// Names of what is checked, in the order in which they are told.
const (
	Linearizable = "linearizable"        // each key's operations have an order that explains every answer
	ExactlyOnce  = "exactly once"        // no token stands twice or was never appended
	Acknowledged = "acknowledged writes" // all of them are there
	Counters     = "counters"            // between what was acknowledged and what was tried
	Answers      = "answers"             // no command is answered what it cannot be
	LockOrder    = "locks"               // nobody writes as a holder after a later one has
	Watches      = "watches"             // they hear of each change, in order
	Jobs         = "jobs"                // each acknowledged one was taken once and in order, or is still there
	LostAnswers  = "lost answers"        // of workers: which jobs went with them. A loss after LMOVE violates Jobs
	Replicas     = "replicas equal"      // replicas of a group at the same index hold the same
	Ownership    = "slots owned once"    // each slot by one group
	Serving      = "serves again"        // soon after all faults are healed
	NodesSurvive = "nodes survive"       // none exits without a fault: see localcluster.Exit

	ConnectionOrder = "connection order" // no write takes effect after a later acknowledged one of its connection
	Disconnects     = "disconnects"      // blocked clients that have gone take no element

	FaultsInjected = "faults injected" // listed only if it withholds the verdict
	WorkloadsRun   = "workloads run"   // likewise

	Serializable = "serializable" // transactions on lists are strictly serializable
	Balances     = "balances"     // every read of all accounts shows their total, and each transfer counts once
)

// Check is one thing that was checked.
type Check struct {
	Name   string         `json:"name"`
	Result history.Result `json:"result"`
	Detail string         `json:"detail"` // how much was looked at, or what is wrong first
	// Checked is false if the result is undecided, or if it is correct only because the run had nothing to check.
	Checked bool `json:"checked"`
}

// Report is what a run has found.
type Report struct {
	Result  history.Result `json:"result"`
	Seed    uint64         `json:"seed,omitempty"`
	Took    float64        `json:"took_s,omitempty"`
	Checks  []Check        `json:"checks"`
	Windows int            `json:"windows"`

	Operations int64      `json:"operations"` // with known outcome
	Unknown    int64      `json:"unknown"`    // outcome
	Refused    int64      `json:"refused"`    // nothing was done, as the cluster said
	Faults     []Injected `json:"faults"`
	// Silence is the longest time without an answer to anybody.
	Silence float64 `json:"silence_s"`
	// Unavailable is the longest time without an answer to anybody who asked for a set of
	// keys, which is of one group. It ends with the keys' window, and includes how long
	// clients wait for a node that hangs before they ask another.
	Unavailable float64 `json:"unavailable_s"`
	Moves       int64   `json:"moves"`          // of slots that began beside the faults
	Healed      float64 `json:"served_after_s"` // how long it took to serve again after healing

	Survivors Survivors `json:"surviving_nodes,omitzero"`

	Jobs history.Jobs `json:"jobs,omitzero"`

	Notes []string `json:"notes,omitempty"` // on the scope of the run, such as the keys that transactions used

	details []string // those of Notes that Brief omits

	Problems []Problem `json:"problems"` // what is wrong, one by one
	History  string    `json:"history,omitempty"`

	counts struct {
		sets, keys, tokens, counters, kept, diaries  int
		ordered, afterUncertain, disconnects, pushes int  // as in history.Connections
		queues                                       bool // were used
		lists, balances                              history.Transactions

		ackedAppend, lostTakes bool
		comparisons            int // of two replicas
		exercised              []Workload
	}
}

// Injected is a fault that was injected.
type Injected struct {
	Fault string  `json:"fault"`
	At    float64 `json:"at_s"` // since the run began
	For   float64 `json:"for_s"`
	Error string  `json:"error,omitempty"` // why it did not happen
	Class Class   `json:"-"`               // from which the schedule has drawn it
	// Planned is the fault as the schedule has drawn it, before its nodes were chosen.
	Planned []Planned `json:"-"`
}

// Planned is a part of a fault of the schedule: lines for Resolve, or none for the move of a slot.
type Planned struct {
	Lines []string
	For   time.Duration
	Seed  uint64
}

// Problem is something that is wrong.
type Problem struct {
	Check  string `json:"check"`
	Text   string `json:"text"`
	Window int    `json:"window,omitempty"`
	// Of a history that cannot be explained: the end of its shortest such prefix, and
	// Porcupine's picture of that.
	Part    []history.Operation `json:"part,omitempty"`
	Omitted int                 `json:"omitted,omitempty"` // operations before Part
	File    string              `json:"file,omitempty"`
	Picture string              `json:"picture,omitempty"`
	// Proof has the few lines that show the problem, if there are such.
	Proof []string `json:"proof,omitempty"`
	// Keys are those of Part and Proof.
	Keys []string `json:"keys,omitempty"`
	// Faults names the faults at the time of the wrong answer: see Attribute.
	Faults string `json:"faults,omitempty"`
}

func newChecks() []Check {
	var out []Check
	for _, name := range []string{
		Linearizable, ExactlyOnce, Acknowledged, Counters, LockOrder, Watches, Jobs, LostAnswers, ConnectionOrder, Disconnects,
		Serializable, Balances, Answers, Replicas, Ownership, Serving, NodesSurvive,
	} {
		out = append(out, Check{Name: name, Result: history.Correct})
	}
	return out
}

func (r *Report) check(name string) *Check {
	for i := range r.Checks {
		if r.Checks[i].Name == name {
			return &r.Checks[i]
		}
	}
	panic("no check is called " + name)
}

// addDetail adds a note that only a reader who knows the checker needs.
func (r *Report) addDetail(note string) {
	r.Notes, r.details = append(r.Notes, note), append(r.details, note)
}

// Brief returns the checks and notes to print. Those of a run that has passed omit the details, which report.json keeps.
func (r *Report) Brief() (checks []Check, notes []string) {
	if r.Result != history.Correct {
		return r.Checks, r.Notes
	}
	checks = slices.DeleteFunc(slices.Clone(r.Checks), func(c Check) bool { return c.Name == LostAnswers })
	notes = slices.DeleteFunc(slices.Clone(r.Notes), func(note string) bool { return slices.Contains(r.details, note) })
	return checks, notes
}

// drop leaves checks away that are not made.
func (r *Report) drop(names ...string) {
	r.Checks = slices.DeleteFunc(r.Checks, func(c Check) bool { return slices.Contains(names, c.Name) })
}

// maxProblems bounds what is told one by one of each check: a broken rule breaks a lot.
const maxProblems = 20

// wrong notes a violation.
func (r *Report) wrong(p Problem) {
	c := r.check(p.Check)
	if c.Result != history.Violated {
		c.Result, c.Detail = history.Violated, p.Text
	}
	told := 0
	for _, other := range r.Problems {
		if other.Check == p.Check {
			told++
		}
	}
	if told < maxProblems {
		r.Problems = append(r.Problems, p)
	}
}

// undecided notes that something could not be judged.
func (r *Report) undecided(name, why string) {
	if c := r.check(name); c.Result == history.Correct {
		c.Result, c.Detail = history.Undecided, why
	}
}

// conclude sums up.
func (r *Report) conclude() {
	n := &r.counts
	counted := map[string]string{
		Linearizable: fmt.Sprintf("%s, plus %s with unknown outcome", humanize.Count(r.Operations, "operation"),
			humanize.Count(r.Unknown, "write")),
		ExactlyOnce:  humanize.Count(n.tokens, "append") + ", no duplicates",
		Acknowledged: "all are still there",
		Counters:     humanize.Count(n.counters, "counter") + " between the acknowledged and the attempted increments",
		LockOrder:    humanize.Count(n.diaries, "locked key") + " written by one holder after the other",
		Answers:      "all replies were well-formed",
		NodesSurvive: "no node stopped by itself",

		ConnectionOrder: fmt.Sprintf("%d writes applied in the order sent", n.ordered),
		Disconnects:     fmt.Sprintf("%d waiting clients hung up, and took none of the %d later pushes", n.disconnects, n.pushes),
	}
	if n.ordered == 0 {
		r.drop(ConnectionOrder)
	} else {
		r.addDetail(fmt.Sprintf("%d of the ordered writes came right after an UNCERTAIN on their connection", n.afterUncertain))
	}
	if n.pushes == 0 {
		r.drop(Disconnects)
	}
	for name, t := range map[string]history.Transactions{Serializable: n.lists, Balances: n.balances} {
		counted[name] = fmt.Sprintf("%d write and %d read-only transactions, %d with keys in several slots", t.Writes, t.Reads, t.AcrossSlots)
		if t.Writes == 0 && r.check(name).Result == history.Correct {
			r.drop(name)
		}
	}
	counted[Jobs], counted[LostAnswers] = describeJobs(&r.Jobs)
	if r.check(Jobs).Result != history.Correct {
		r.drop(LostAnswers)
	} else if !r.counts.queues {
		r.drop(Jobs, LostAnswers)
	}
	unchecked := map[string]bool{
		Linearizable: n.sets == 0, ExactlyOnce: n.tokens == 0, Acknowledged: !n.ackedAppend && (n.kept == 0 || !r.wrote()),
		Counters: n.counters == 0, LockOrder: n.diaries == 0, Watches: !slices.Contains(n.exercised, Watched),
		Jobs: r.Jobs.Taken+r.Jobs.Left+r.Jobs.Kept == 0, LostAnswers: !n.lostTakes, ConnectionOrder: n.ordered < 2,
		Disconnects: n.disconnects == 0, Serializable: n.lists.Reads+n.lists.Writes < 2, Balances: n.balances.Reads == 0,
		Answers: r.Operations == 0, Replicas: n.comparisons == 0,
	}
	reasons := map[string]string{
		LockOrder: "no key was written by two holders", LostAnswers: "no worker lost a reply", Replicas: "each group has one replica",
	}
	for i := range r.Checks {
		switch c := &r.Checks[i]; {
		case c.Result != history.Correct:
			c.Checked = c.Result == history.Violated
		case unchecked[c.Name]:
			c.Detail = cmp.Or(reasons[c.Name], "this run had no operation that tests it")
		default:
			c.Checked, c.Detail = true, cmp.Or(counted[c.Name], c.Detail)
		}
	}
	r.Result = history.Correct
	for _, c := range r.Checks {
		if c.Result == history.Violated || c.Result == history.Undecided && r.Result == history.Correct {
			r.Result = c.Result
		}
	}
	if r.Result == history.Correct && r.Operations == 0 {
		r.Result = history.Undecided
	}
}

// write leaves the report in the folder of the run.
func (r *Report) write(dir string) error {
	b, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "report.json"), append(b, '\n'), 0o600)
}

func seconds(d time.Duration) float64 { return d.Round(time.Millisecond).Seconds() }
