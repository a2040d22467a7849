package scenario

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
)

// Result is the outcome of one run.
type Result struct {
	Name    string         `json:"scenario"`
	Verdict history.Result `json:"result"`
	Setup
	Simulated bool    `json:"simulated"`
	Hash      string  `json:"history,omitempty"` // of a simulated run's history and logs
	Took      float64 `json:"took_s"`            // virtual, if simulated

	Failure   *Failure        `json:"failure,omitempty"` // the statement that ended the run
	Problems  []check.Problem `json:"problems"`          // that the checker has found
	Undecided []string        `json:"undecided,omitempty"`
	Warnings  []string        `json:"warnings,omitempty"` // they do not change the verdict

	Operations int              `json:"operations"`              // that the checker has judged
	Unjudged   []string         `json:"unjudged_keys,omitempty"` // changed by commands outside its model; * means all
	Steps      []Event          `json:"steps"`
	Faults     []check.Injected `json:"faults"`
	Events     []string         `json:"events,omitempty"` // of the nodes' logs, up to the failure
	Dir        string           `json:"dir,omitempty"`    // with the logs, if they were kept

	Survivors check.Survivors `json:"surviving_nodes,omitzero"` // of the workload

	// ViolatedAt is when the simulator saw a rule broken, since the first statement; 0: it has not.
	ViolatedAt time.Duration `json:"-"`
}

// Event is the end of a statement. A background statement has two: when it is begun, and when it is done.
type Event struct {
	At      float64 `json:"at_s"`
	Line    int     `json:"line"`
	Text    string  `json:"text"`
	Outcome string  `json:"outcome,omitempty"`
}

// Failure is a statement that has failed. With Error it could not be executed, and there is no verdict.
type Failure struct {
	Line     int    `json:"line,omitempty"` // 0: before the first statement, or after the last
	Text     string `json:"text"`
	Expected string `json:"expected,omitempty"`
	Actual   string `json:"actual,omitempty"`
	Error    string `json:"error,omitempty"`
}

// Record is a run before its history is judged.
type Record struct {
	Result
	Began    time.Time           `json:"began"` // the first statement
	History  []history.Operation `json:"operation_list"`
	Workload *WorkloadRecord     `json:"workload,omitempty"`
}

// WorkloadRecord describes the workload of a run.
type WorkloadRecord struct {
	Names   []check.Workload
	History string        // the file with its operations
	Began   time.Duration // in the run
}

func newResult(s *Scenario) Result {
	return Result{Name: s.Name, Setup: s.Setup, Problems: []check.Problem{}, Steps: []Event{}, Faults: []check.Injected{}}
}

// Aborted returns the record of a run that did not get far enough to have one.
func Aborted(s *Scenario) *Record { return &Record{Result: newResult(s)} }

// searchTimeout bounds the search for an order of the operations on one set of keys.
const searchTimeout = time.Minute

// Judge checks the history, and returns the result with its verdict. It must run in real time: in the simulator nothing
// could interrupt a long search.
func (r *Record) Judge(ctx context.Context) *Result {
	var workloads []check.Workload
	if r.Workload != nil {
		workloads = r.Workload.Names
	}
	report := check.Rejudge(ctx, r.History, searchTimeout, workloads...)
	for _, p := range r.Problems {
		if !slices.ContainsFunc(report.Problems, func(q check.Problem) bool { return p.Text == q.Text }) {
			report.Problems = append(report.Problems, p)
		}
	}
	r.Problems, r.Operations = report.Problems, len(r.History)
	check.Attribute(r.Problems, r.Faults)
	r.addUndecided(report)
	switch {
	case len(r.Problems) > 0 || r.Failure != nil && r.Failure.Error == "":
		r.Verdict = history.Violated
	case len(r.Undecided) > 0 || r.Failure != nil:
		r.Verdict = history.Undecided
	default:
		r.Verdict, r.Events = history.Correct, nil
	}
	return &r.Result
}

// CheckSoFar judges the commands that have ended, while the faults last. It returns the first violation's description, or nil.
// Its times count from the minute in which the scenario began, so they match the seconds in the nodes' logs.
func (r *Runner) CheckSoFar(ctx context.Context) []string {
	ops, _ := r.history.operations()
	offset := int64(r.began.Sub(r.began.Truncate(time.Minute)))
	for i := range ops {
		ops[i].Call += offset
		if ops[i].Return != history.Never {
			ops[i].Return += offset
		}
	}
	if report := check.Rejudge(ctx, ops, searchTimeout); len(report.Problems) > 0 {
		return report.Problems[0].Describe()
	}
	return nil
}

func (r *Result) addUndecided(report *check.Report) {
	for _, c := range report.Checks {
		if c.Result == history.Undecided {
			r.Undecided = append(r.Undecided, c.Name+": "+c.Detail)
		}
	}
}

// WriteHistory writes the history into a folder, for `raftkv check --history`.
func (r *Record) WriteHistory(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, "history.jsonl"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := history.Write(f, r.History); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}

// Job is a scenario as the simulator hands it to its driver, which leaves the Record in RecordFile.
// It has nothing of the file's layout, which would change the driver's memory, and with that the run.
type Job struct {
	Code    string // see Scenario.Code
	Setup   Setup
	Timeout time.Duration
}

// Locate gives the record of a Job the lines and texts of the scenario's file.
func (r *Record) Locate(s *Scenario) {
	locate := func(line *int, text *string) {
		if *line > 0 && *line <= len(s.Statements) {
			st := &s.Statements[*line-1]
			*line, *text = st.Line, st.Text
		}
	}
	for i := range r.Steps {
		locate(&r.Steps[i].Line, &r.Steps[i].Text)
	}
	if r.Failure != nil {
		locate(&r.Failure.Line, &r.Failure.Text)
	}
	r.Name = s.Name
}

// RecordFile is in trial.OutDir.
const RecordFile = "record.json"
