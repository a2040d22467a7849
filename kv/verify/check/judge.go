package check

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"time"

	"raftkv/kv/verify/history"
)

// Final marks the reads that are made when all clients have left the keys.
const Final = "final"

// judge judges the operations of one window, or of a whole history, and adds what it
// finds. dir is where it leaves what is wrong; empty: nowhere.
func (r *Report) judge(ctx context.Context, window int, ops []history.Operation, patience time.Duration, dir string) {
	r.enter(window, ops, examine(ctx, window, ops, patience, dir))
}

// examined is what the search for an order of some operations found.
type examined struct {
	sets      int // of keys that operations touch together, with a reply that could have been wrong
	problems  []Problem
	undecided []string // why
	jobs      history.Jobs
	links     history.Connections

	lists, balances history.Transactions
}

// examine searches for an order of the operations of a window. It may take patience
// for each set of keys, and touches no report: whoever reports goes on meanwhile.
func examine(ctx context.Context, window int, ops []history.Operation, patience time.Duration, dir string) examined {
	verdicts := history.Judge(ctx, ops, nil, patience)
	var found examined
	var wrong []string
	found.jobs, wrong = history.CheckJobs(ops)
	for _, text := range wrong {
		found.problems = append(found.problems, Problem{Check: Jobs, Window: window, Text: text})
	}
	found.links = history.CheckConnections(ops)
	for _, text := range found.links.Reordered {
		found.problems = append(found.problems, Problem{Check: ConnectionOrder, Window: window, Text: text})
	}
	for _, text := range found.links.Lost {
		found.problems = append(found.problems, Problem{Check: Disconnects, Window: window, Text: text})
	}
	var anomalies []history.Anomaly
	found.lists, anomalies = history.CheckSerializable(ops)
	found.addAnomalies(Serializable, window, anomalies)
	found.balances, anomalies = history.CheckBalances(ops)
	found.addAnomalies(Balances, window, anomalies)
	for _, v := range verdicts {
		if v.Observed {
			found.sets++
		}
		switch v.Result {
		case history.Violated:
			found.problems = append(found.problems, explain(ctx, window, &v, patience, dir))
		case history.Undecided:
			why := fmt.Sprintf("timed out after %v while checking", patience)
			if ctx.Err() != nil {
				why = "interrupted while checking"
			} else if v.OutOfMemory {
				why = "reached the memory limit while checking"
			}
			found.undecided = append(found.undecided, fmt.Sprintf("%s %d operations, %d of them unknown, on %v", why, v.Operations, v.Unknown, v.Keys))
		}
	}
	if len(found.undecided) > 0 {
		debug.FreeOSMemory() // a search that was given up leaves the most behind
	}
	return found
}

func (e *examined) addAnomalies(check string, window int, anomalies []history.Anomaly) {
	for _, a := range anomalies {
		e.problems = append(e.problems, Problem{Check: check, Window: window, Text: a.Name + ": " + a.Text, Proof: a.Proof, Keys: a.Keys})
	}
}

// enter adds a window and what was found in it to the report.
func (r *Report) enter(window int, ops []history.Operation, found examined) {
	r.Windows++
	r.Jobs.Add(found.jobs)
	for i := range ops {
		r.counts.queues = r.counts.queues || ops[i].OnQueue()
		r.markExercised(definingWorkload(&ops[i]))
		if ops[i].Unknown {
			r.counts.lostTakes = r.counts.lostTakes || ops[i].Steps[0].Kind == history.Take
			r.Unknown++
		} else if !ops[i].Aborted {
			r.Operations++
		}
	}
	r.counts.lists.Add(found.lists)
	r.counts.balances.Add(found.balances)
	r.counts.sets += found.sets
	r.counts.ordered += found.links.Writes
	r.counts.afterUncertain += found.links.AfterUncertain
	r.counts.disconnects += found.links.Disconnects
	r.counts.pushes += found.links.Pushes
	for _, p := range found.problems {
		r.wrong(p)
	}
	for _, why := range found.undecided {
		r.undecided(Linearizable, why)
	}
	for _, l := range ledgers(ops) {
		l.judge(window, r)
	}
}

// explain tells of operations that no order explains.
func explain(ctx context.Context, window int, v *history.Verdict, patience time.Duration, dir string) Problem {
	last := "all of them"
	if n := len(v.Smallest); n > 0 {
		last = keyShortener(v.Keys).Replace(unexplained(v.Smallest))
	}
	p := Problem{Check: Linearizable, Window: window, Part: v.Smallest, Keys: v.Keys,
		Text: fmt.Sprintf("no order of the operations on %s explains %s", v.Keys[0], last)}
	for _, o := range history.Witness(v.Smallest) {
		p.Proof = append(p.Proof, operationText(&o))
	}
	const most = 60 // operations that a person may want to read
	if len(p.Part) > most {
		p.Omitted = len(p.Part) - most
		p.Part = p.Part[p.Omitted:]
	}
	if dir == "" {
		return p
	}
	name := filepath.Join(dir, "violation-"+harmless.ReplaceAllString(v.Keys[0], "-"))
	p.File, p.Picture = name+".jsonl", name+".html"
	if err := writeFile(p.File, v.Smallest); err != nil {
		p.File, p.Text = "", p.Text+"; it could not be written: "+err.Error()
	}
	if err := history.Draw(ctx, p.Picture, v.Smallest, nil, patience); err != nil {
		p.Picture, p.Text = "", p.Text+"; it could not be drawn: "+err.Error()
	}
	return p
}

var (
	harmless      = regexp.MustCompile(`[^A-Za-z0-9]+`)
	violationFile = regexp.MustCompile(`^violation-[A-Za-z0-9-]+\.(jsonl|html)$`)
)

// unexplained returns the last answer of a smallest part, as text.
func unexplained(part []history.Operation) string {
	known := slices.DeleteFunc(slices.Clone(part), func(o history.Operation) bool { return o.Unknown })
	if len(known) == 0 {
		return "all of them"
	}
	last := slices.MaxFunc(known, func(a, b history.Operation) int { return int(a.Return - b.Return) })
	return fmt.Sprintf("%s, returned by %s to client %d", &last, last.Node, last.Client)
}

func writeFile(path string, ops []history.Operation) error {
	f, err := create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return history.Write(f, ops)
}

// ledger is what was tried on one counter or list, and what it held in the end.
type ledger struct {
	key          string
	acked, tried int            // increments
	tokens       map[string]int // of each token, 2 if it was acknowledged, 1 if it was tried
	final        *history.Step
	other        bool // something else was done to it, so nothing adds up
}

// ledgers sums up the operations of each key that was only ever added to.
func ledgers(ops []history.Operation) []*ledger {
	byKey := make(map[string]*ledger)
	var order []*ledger
	for i := range ops {
		o := &ops[i]
		if o.Aborted || o.Transactional() {
			continue
		}
		for j := range o.Steps {
			s := &o.Steps[j]
			l := byKey[s.Key]
			if l == nil {
				l = &ledger{key: s.Key, tokens: make(map[string]int)}
				byKey[s.Key] = l
				order = append(order, l)
			}
			l.add(o, s)
		}
	}
	return slices.DeleteFunc(order, func(l *ledger) bool { return l.other || l.final == nil || l.tried+len(l.tokens) == 0 })
}

func (l *ledger) add(o *history.Operation, s *history.Step) {
	switch s.Kind {
	case history.Get:
		if o.Note == Final && !o.Unknown {
			l.final = s
		}
	case history.Incr:
		l.tried++
		if !o.Unknown {
			l.acked++
		}
	case history.Append:
		l.other = l.other || path.Ext(s.Key) == history.Abandoned // CheckConnections counts these
		l.tokens[s.Value] = 2
		if o.Unknown {
			l.tokens[s.Value] = 1
		}
	default:
		l.other = true
	}
}

// token is what clients append: the client's number and the operation's.
var token = regexp.MustCompile(`\[[^\]]*\]`)

func (l *ledger) judge(window int, r *Report) {
	wrong := func(check, format string, args ...any) {
		r.wrong(Problem{Check: check, Window: window, Text: fmt.Sprintf("%s %s", l.key, fmt.Sprintf(format, args...))})
	}
	if l.tried > 0 {
		if l.acked > 0 || l.final.Found {
			r.counts.counters++
		}
		n := 0
		if _, err := fmt.Sscan(l.final.Got, &n); err != nil && l.final.Found {
			wrong(Counters, "holds %q, which is not a number", l.final.Got)
		} else if n < l.acked || n > l.tried {
			wrong(Counters, "ended at %d, but %d increments were acknowledged and %d attempted", n, l.acked, l.tried)
		}
		return
	}
	if l.final.Found {
		r.counts.tokens += len(l.tokens)
	}
	holders := fencingTokenPattern.FindAllString(l.final.Got, -1)
	if len(slices.Compact(holders)) > 1 {
		r.counts.diaries++
		if late, after, found := findStaleToken(l.final.Got); found {
			wrong(LockOrder, "was written by holder %d of its lock after holder %d", late, after)
		}
	}
	seen := make(map[string]int)
	for _, t := range token.FindAllString(l.final.Got, -1) {
		seen[t]++
		switch {
		case l.tokens[t] == 0:
			wrong(ExactlyOnce, "has %s, which nobody appended", t)
		case seen[t] == 2:
			wrong(ExactlyOnce, "has %s twice, which was appended once", t)
		}
	}
	for t, state := range l.tokens {
		r.counts.ackedAppend = r.counts.ackedAppend || state == 2
		if state == 2 && seen[t] == 0 {
			wrong(Acknowledged, "lacks %s, whose append was acknowledged", t)
		}
	}
}
