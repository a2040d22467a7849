package main

import (
	"strconv"
	"testing"
	"time"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
)

// Each word is a row, its cells are the same alone and among others, and all of them
// are what raftkv check knows.
func TestCells(t *testing.T) {
	all := matrix{seed: 3}
	if err := all.choose([]string{"all"}, []string{"all"}, []string{"1", "3"}); err != nil {
		t.Fatal(err)
	}
	if want := 2 * len(workloads) * len(faultRows); len(all.cells) != want {
		t.Errorf("%d cells, want %d", len(all.cells), want)
	}
	used := make(map[check.Workload]bool)
	seeds := make(map[uint64]bool)
	for _, c := range all.cells {
		for _, w := range c.workloads {
			used[w] = true
		}
		seeds[c.seed] = true
		alone := matrix{seed: 3}
		if err := alone.choose([]string{c.work.name}, []string{c.fault.name}, []string{strconv.Itoa(c.groups)}); err != nil || len(alone.cells) != 1 || alone.cells[0].seed != c.seed {
			t.Errorf("%s alone: %+v, %v", &c, alone.cells, err)
		}
	}
	if len(used) != len(check.Workloads) || len(seeds) < len(all.cells)*9/10 {
		t.Errorf("%d workloads, %d seeds", len(used), len(seeds))
	}
	var own matrix
	if err := own.choose([]string{"cas"}, []string{"pause LEADER"}, []string{"5"}); err != nil || len(own.cells) != 1 {
		t.Errorf("%+v, %v", own.cells, err)
	}
	for _, bad := range [][3]string{{"dance", "none", "1"}, {"register", "rain", "1"}, {"register", "none", "0"}, {"", "none", "1"}} {
		m := matrix{}
		if err := m.choose(list(bad[0]), list(bad[1]), list(bad[2])); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

// What did not happen proves nothing.
func TestConclude(t *testing.T) {
	c, err := newCell(workloads[0], faultRows[1], 3, 1)
	if err != nil {
		t.Fatal(err)
	}
	wrong := func(name string) check.Report {
		return check.Report{Result: history.Violated, Checks: []check.Check{{Name: name, Result: history.Violated, Detail: "it is"}}}
	}
	fault := check.Injected{Fault: "kill n1"}
	failed := check.Injected{Fault: "kill n2", Error: "no"}
	for name, try := range map[string]struct {
		report check.Report
		busy   time.Duration
		want   history.Result
		why    string
	}{
		"all well":         {check.Report{Result: history.Correct, Faults: []check.Injected{fault, failed}, Moves: 1}, time.Second, history.Correct, ""},
		"no fault":         {check.Report{Result: history.Correct, Faults: []check.Injected{failed}, Moves: 1}, 0, history.Undecided, "no fault was injected kill n2: no"},
		"no move":          {check.Report{Result: history.Correct, Faults: []check.Injected{fault}}, 0, history.Undecided, "no slot was moved"},
		"wrong in any way": {wrong(check.Counters), time.Second, history.Violated, "counters: it is"},
		"late":             {wrong(check.Serving), tooBusy - 1, history.Violated, "serves again: it is"},
		"late, and busy":   {wrong(check.Serving), time.Second, history.Undecided, "the machine is too busy, and has let a process wait for 1s: serves again: it is"},
	} {
		var r result
		if r.conclude(&c, &try.report, try.busy); r.Verdict != try.want || r.Why != try.why {
			t.Errorf("%s: %s, %q", name, r.Verdict, r.Why)
		}
	}
}

func TestOnlyUnexercisedCellsRunLonger(t *testing.T) {
	missing := check.Check{Name: check.WorkloadsRun, Result: history.Undecided}
	for result, want := range map[history.Result]bool{history.Correct: true, history.Undecided: false, history.Violated: false} {
		report := &check.Report{Result: history.Undecided, Checks: []check.Check{{Name: check.Linearizable, Result: result}, missing}}
		if got := new(cell).unexercised(report); got != want {
			t.Errorf("with a search that is %s: %v", result, got)
		}
	}
}
