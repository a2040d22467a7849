package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
)

// miss logs a node's alert about a peer that has not answered for a while.
func (d *datedLogs) miss(node, peer, failure string) {
	d.log("warn", "node", fmt.Sprintf(`"msg":%q,"peer":%q,"error":%q`, logline.Silent, peer, failure), node)
}

// lead makes n1 the leader of several groups.
func (d *datedLogs) lead(groups int) {
	d.term++
	for g := range groups {
		d.log("info", "leadership", fmt.Sprintf(`"group":%d,"term":%d,"msg":"serving as leader"`, g+1, d.term), "n1")
	}
}

// losesMajority lets n1 step down, and stops the running nodes ten minutes later.
func (d *datedLogs) losesMajority(running ...string) {
	d.log("warn", "leadership", fmt.Sprintf(`"group":1,"msg":%q`, logline.RaftStepsDown), "n1")
	d.log("info", "leadership", fmt.Sprintf(`"group":1,"msg":%q`, logline.RaftFollows), "n1")
	d.wait(10 * time.Minute)
	d.stop(running...)
	d.start(threeNodes...)
}

// lateStart stops the nodes for a night, after which n3 starts late.
func (d *datedLogs) lateStart(order ...string) {
	d.stop(order...)
	d.wait(12 * time.Hour)
	d.start("n1", "n2")
	d.miss("n1", "n3", "connection refused")
	d.wait(8 * time.Second)
	d.log("info", "node", `"msg":"starting"`, "n3")
	d.log("info", "node", fmt.Sprintf(`"msg":%q,"peer":"n3","for":"8s"`, logline.SilentOver), "n1")
	d.crash("n1")
}

func TestWhyTellsFaultsFromRoutine(t *testing.T) {
	for name, c := range map[string]struct {
		history             func(*datedLogs)
		first, also, absent string
	}{
		"two followers die before a restart": {func(d *datedLogs) {
			d.log("info", "fault", fmt.Sprintf(`"msg":%q,"id":"1","fault":"kill n2 n3"`, logline.Fault), "n2", "n3")
			d.losesMajority("n1")
		}, "2 of 3 nodes were down", "no leader for at least 10m", "other incidents"},
		"a split before a restart": {func(d *datedLogs) {
			d.miss("n1", "n2", "timeout")
			d.miss("n2", "n3", "timeout")
			d.miss("n3", "n1", "timeout")
			d.losesMajority(threeNodes...)
		}, "the network was split: n1 on one side, n2 on another", "no leader for at least 10m", "other incidents"},
		"one clock jumps before a power cut": {func(d *datedLogs) {
			d.jump(time.Hour, "n1")
			d.wait(2 * time.Hour)
			d.start(threeNodes...)
		}, "", "n1's clock jumped", "routine"},
		"the first to stop starts late": {func(d *datedLogs) { d.lateStart("n3", "n2", "n1") }, "n1 crashed", "\nn3 was stopped", "were down"},
		"the last to stop starts late":  {func(d *datedLogs) { d.lateStart("n1", "n2", "n3") }, "n1 crashed", "\nn3 was stopped", "were down"},
		"slow elections in the morning": {func(d *datedLogs) {
			d.lead(5)
			d.stop(threeNodes...)
			d.wait(12 * time.Hour)
			d.log("info", "node", `"msg":"starting"`, threeNodes...)
			d.wait(14 * time.Second)
			d.lead(5)
			d.crash("n2")
		}, "n2 crashed", "group 5 had no leader for 14.1s after the start", "12h"},
		"a short run without a leader between two nights": {func(d *datedLogs) {
			d.stop(threeNodes...)
			d.wait(12 * time.Hour)
			d.log("info", "node", `"msg":"starting"`, threeNodes...)
			d.stop(threeNodes...)
			d.wait(12 * time.Hour)
			d.start(threeNodes...)
			d.crash("n1")
		}, "n1 crashed", "2 orderly restarts", "was stopped"},
		"nights and sleeps before a rotated log": {func(d *datedLogs) {
			d.restarts(6, 12*time.Hour)
			d.jump(9*time.Hour, threeNodes...)
			d.lines["n3"] = ""
			d.wait(time.Hour)
			d.log("info", "node", `"msg":"any line"`, "n3")
			d.restarts(1, 12*time.Hour)
			d.crash("n1")
		}, "n1 crashed", "; 6 unconfirmed: no log of n3 reaches back that far)", "jumped"},
		"one stop before the rotated logs of the others": {func(d *datedLogs) {
			d.stop("n3")
			d.lines["n1"], d.lines["n2"] = "", ""
			d.wait(time.Hour)
			d.miss("n1", "n3", "connection refused")
			d.miss("n2", "n3", "connection refused")
		}, "n3 was stopped", "", "routine"},
		"a restart in the only log": {func(d *datedLogs) {
			d.log("info", "replication", `"group":1,"msg":"pipelining replication","peer":"n2.1"`, "n1")
			d.restarts(1, time.Minute)
			delete(d.lines, "n2")
			delete(d.lines, "n3")
		}, "There is no log of n2", "\nn1 was stopped", "routine"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDatedLogs()
			c.history(d)
			d.save(t)
			got := execute(t, "--utc --why .")
			if !strings.HasPrefix(got, c.first) || !strings.Contains(got, c.also) || strings.Contains(got, c.absent) {
				t.Errorf("want %q first, also %q, and no %q:\n%s", c.first, c.also, c.absent, got)
			}
		})
	}
}
