package check

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/verify/history"
)

// definingWorkload returns the workload whose defining operation has succeeded in o, or "".
func definingWorkload(o *history.Operation) Workload {
	s := &o.Steps[0]
	switch {
	case o.Unknown || o.Aborted:
	case !o.Writes():
		if o.Note == "any node" {
			return Followers
		}
	case o.Note == "once":
		return Sessions
	case o.Note == "http":
		return Proxied
	case o.Note == Holder:
		return Locks
	case o.Note == "rename":
		return Renames
	case s.Kind == history.Add:
		return Bank
	case path.Ext(s.Key) == history.TxnList:
		return ListAppend
	case s.Kind == history.Take && s.Got != "":
		return Queues
	case s.Kind == history.Swap && s.Found && s.Version != 0:
		return Versions
	case s.Kind == history.Swap && s.Found:
		return Swaps
	case s.TTL > 0:
		return Deadlines
	case s.Kind == history.Set && !o.Transactional():
		return Registers
	case s.Kind == history.Incr && len(o.Steps) > 1:
		return Transactions
	case s.Kind == history.Incr && (o.Note == "script" || o.Note == "watch"):
		return Optimistic
	case s.Kind == history.Incr:
		return incrementsBySuffix[path.Ext(s.Key)]
	case s.Kind == history.Append:
		return appendsBySuffix[path.Ext(s.Key)]
	}
	return ""
}

var (
	incrementsBySuffix = map[string]Workload{"": Increments, history.InHash: Hashes, history.InSortedSet: SortedSets}
	appendsBySuffix    = map[string]Workload{
		"": Appends, history.InList: Lists, history.InSet: Sets, history.InStream: Streams, history.Ordered: Ordering,
		history.Abandoned: Disconnecting,
	}
)

// markExercised notes that a workload has done its defining operation.
func (r *Report) markExercised(w Workload) {
	if w != "" && !slices.Contains(r.counts.exercised, w) {
		r.counts.exercised = append(r.counts.exercised, w)
	}
}

// wrote reports whether a write of any workload was acknowledged.
func (r *Report) wrote() bool {
	return r.Jobs.Acknowledged > 0 || slices.ContainsFunc(r.counts.exercised, func(w Workload) bool { return w != Followers && w != Watched })
}

// requireWorkloads names the workloads that never did their defining operation. That withholds the verdict if strict is set, and
// so does a run without an acknowledged write.
func (r *Report) requireWorkloads(workloads []Workload, strict bool) {
	var missing []string
	for _, w := range workloads {
		if !slices.Contains(r.counts.exercised, w) {
			missing = append(missing, string(w))
		}
	}
	text := fmt.Sprintf("the defining operation of %s never succeeded: run longer, or with fewer faults", strings.Join(missing, ", "))
	switch {
	case !r.wrote():
		text = "no write was acknowledged"
	case len(missing) == 0:
		return
	case !strict:
		r.Notes = append(r.Notes, fmt.Sprintf("not tested this time: %s (%s); run longer, or with fewer faults",
			humanize.Count(len(missing), "workload"), strings.Join(missing, ", ")))
		return
	}
	r.Checks = append(r.Checks, Check{Name: WorkloadsRun, Result: history.Undecided, Detail: text})
}

// requireTransactions withholds the verdict if a scenario was meant for transactions and none committed. Among other workloads
// their checks are only left out then.
func (r *Report) requireTransactions(workloads []Workload) {
	if slices.ContainsFunc(workloads, func(w Workload) bool { return !w.transactional() }) {
		return
	}
	for _, w := range workloads {
		name, counts := Balances, r.counts.balances
		if w == ListAppend {
			name, counts = Serializable, r.counts.lists
		}
		if counts.Writes == 0 {
			r.undecided(name, "no write was acknowledged")
		}
	}
}
