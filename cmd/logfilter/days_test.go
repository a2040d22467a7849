package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
)

// TestDaysAreNamed: of logs of several days each view that sums them up says which day it means.
func TestDaysAreNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	const text = `{"t":"2024-05-04T12:00:00.000000000Z","level":"info","node":"n1","topic":"leadership","group":1,"term":2,"msg":"entering leader state"}
{"t":"2024-05-06T12:00:07.000000000Z","level":"warn","node":"n1","topic":"node","msg":"the process did not run","for":"5s"}
{"t":"2024-05-06T12:00:08.000000000Z","level":"info","node":"n1","topic":"leadership","group":1,"term":3,"msg":"entering leader state"}
`
	if err := os.WriteFile("n1.log", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for view, want := range map[string]string{"--why": "2024-05-06 12:00:02.000 to", "--timeline": "2024-05-06T12:00:08.000000Z", "--stats": "2024-05-06T"} {
		if got := execute(t, "--utc n1.log "+view); !strings.Contains(got, want) {
			t.Errorf("%s does not say %s:\n%s", view, want, got)
		}
	}
	if got := execute(t, "--utc n1.log --why --since 2024-05-06"); !strings.Contains(got, "2024-05-06 12:00:02.000") {
		t.Errorf("it says\n%s", got)
	}
}

// datedLogs writes the logs of three nodes, from 2024-05-01 08:00 UTC on.
type datedLogs struct {
	now   time.Time
	term  int
	lines map[string]string
}

var threeNodes = []string{"n1", "n2", "n3"}

func newDatedLogs() *datedLogs {
	d := &datedLogs{now: time.Date(2024, 5, 1, 8, 0, 0, 0, time.UTC), lines: make(map[string]string)}
	d.start(threeNodes...)
	return d
}

func (d *datedLogs) log(level, topic, rest string, nodes ...string) {
	for _, node := range nodes {
		d.wait(20 * time.Millisecond)
		stamp := d.now.Format("2006-01-02T15:04:05.000000000Z")
		d.lines[node] += fmt.Sprintf(`{"t":%q,"level":%q,"node":%q,"topic":%q,%s}`+"\n", stamp, level, node, topic, rest)
	}
}

func (d *datedLogs) wait(by time.Duration) { d.now = d.now.Add(by) }

// start starts nodes, and the first one becomes the leader.
func (d *datedLogs) start(nodes ...string) {
	d.log("info", "node", `"msg":"starting"`, nodes...)
	d.term++
	d.log("info", "leadership", fmt.Sprintf(`"group":1,"term":%d,"msg":"serving as leader"`, d.term), nodes[0])
}

func (d *datedLogs) stop(nodes ...string) { d.log("info", "node", `"msg":"stopped"`, nodes...) }

func (d *datedLogs) jump(by time.Duration, nodes ...string) {
	d.wait(max(by, time.Minute))
	d.log("warn", "node", fmt.Sprintf(`"msg":"the machine's clock was set","by":%q,"times":1`, by), nodes...)
}

// restarts stops and starts the cluster, with a pause after each step.
func (d *datedLogs) restarts(times int, pause time.Duration) {
	for range times {
		d.wait(pause)
		d.stop(threeNodes...)
		d.wait(pause)
		d.start(threeNodes...)
	}
}

// crash ends processes without a shutdown message, and starts them again.
func (d *datedLogs) crash(nodes ...string) {
	d.wait(time.Hour)
	d.log("info", "fault", fmt.Sprintf(`"msg":%q,"id":"%d","fault":"kill %s"`, logline.Fault, d.term, strings.Join(nodes, " ")), nodes...)
	d.wait(5 * time.Second)
	d.start(nodes...)
}

func (d *datedLogs) save(t *testing.T) {
	t.Chdir(t.TempDir())
	for node, text := range d.lines {
		if err := os.WriteFile(node+".log", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWhyCountsRoutineEvents(t *testing.T) {
	const restarts, jumps = "routine: 10 orderly restarts of the whole cluster", "routine: 10 equal forward jumps of all clocks"
	for name, c := range map[string]struct {
		history     func(*datedLogs)
		first, also string
		absent      string
	}{
		"nights":         {func(d *datedLogs) { d.restarts(10, 12*time.Hour) }, "n1 crashed", restarts, "incidents"},
		"quick restarts": {func(d *datedLogs) { d.restarts(10, 100*time.Millisecond) }, "n1 crashed", restarts, "elected"},
		"sleeps": {func(d *datedLogs) {
			for range 10 {
				d.jump(9*time.Hour, threeNodes...)
			}
		}, "n1 crashed", jumps, "jumped"},
		"a sleep with a node down": {func(d *datedLogs) {
			d.stop("n3")
			d.jump(9*time.Hour, "n1", "n2")
			d.start("n3")
		}, "n3 was stopped", "1 equal forward jump", "jumped"},
		"two of three clocks": {func(d *datedLogs) { d.jump(time.Hour, "n1", "n2") }, "n1 crashed", "n2's clock jumped", "routine"},
		"backward jumps":      {func(d *datedLogs) { d.jump(-time.Minute, threeNodes...) }, "n1 crashed", "n3's clock jumped", "routine"},
		"unequal jumps": {func(d *datedLogs) {
			d.jump(time.Hour, "n1", "n2")
			d.log("warn", "node", `"msg":"the machine's clock was set","by":"3s","times":1`, "n3")
		}, "n1 crashed", "n3's clock jumped", "routine"},
		"a stop of two nodes": {func(d *datedLogs) {
			d.stop("n1", "n2")
			d.wait(time.Minute)
			d.start("n1", "n2")
		}, "2 of 3 nodes were down", "\nn1 crashed", "routine"},
		"ten crashes of all nodes": {func(d *datedLogs) {
			for range 10 {
				d.crash(threeNodes...)
			}
		}, "3 of 3 nodes were down", "\nn1 crashed, and restarted after 5.02s\n  when", "routine"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDatedLogs()
			c.history(d)
			d.crash("n1")
			d.save(t)
			got := execute(t, "--utc --why .")
			if !strings.HasPrefix(got, c.first) || !strings.Contains(got, c.also) || strings.Contains(got, c.absent) {
				t.Errorf("want %q first, also %q, and no %q:\n%s", c.first, c.also, c.absent, got)
			}
			if got := execute(t, "--utc --why --json ."); strings.Contains(got, "routine") {
				t.Errorf("--json has changed:\n%s", got)
			}
		})
	}
}

func TestLinesOfSeveralDaysHaveDates(t *testing.T) {
	d := newDatedLogs()
	d.log("info", "session", `"msg":"a session ends","session":"c7"`, "n1")
	d.wait(15 * time.Hour)
	d.stop(threeNodes...)
	d.wait(2 * time.Hour) // the next day, after less than 24 hours
	d.start(threeNodes...)
	d.save(t)
	for command, want := range map[string][]string{
		".":                                  {"2024-05-01T08:00:00.020000Z n1", "2024-05-02T01:00:00.180000Z n1"},
		". --grep stopped":                   {"2024-05-01T23:00:00.120000Z n1"},
		". --columns":                        {"\n2024-05-01\n08:00:00.020000 ", "\n2024-05-02\n01:00:00.180000 "},
		". --columns --width 50":             {"\n2024-05-01\n00.020 ", "\n2024-05-02\n"},
		". --columns --width 55 --time full": {"\n2024-05-01\n08:00:00.020000 ", "\n2024-05-02\n"},
		". --trace c7":                       {"2024-05-01T08:00:00.100000Z n1"},
		". --timeline":                       {"2024-05-01T", "2024-05-02T"},
		". --stats":                          {"2024-05-01T", "2024-05-02T"},
		"- < n1.log":                         {"-- the lines above are of 2024-05-01\n2024-05-02T01:00:00.180000Z"},
		"--columns - < n1.log":               {"-- the lines above are of 2024-05-01\n2024-05-02\n"},
		". --since 2024-05-02":               nil,
		". --until 2024-05-02 --columns":     nil,
		". --last 2":                         nil,
		". --time relative":                  nil,
	} {
		got := execute(t, "--utc "+command)
		if want == nil && strings.Contains(got, "2024-") {
			t.Errorf("%s shows a date:\n%s", command, got)
		}
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%s lacks %q:\n%s", command, text, got)
			}
		}
	}
}

func TestTraceOfAnEarlierDayHasItsDate(t *testing.T) {
	d := newDatedLogs()
	d.log("trace", "commit", `"group":1,"msg":"proposed","proposal":5,"kind":"commands","commands":1,"keys":"k"`, "n1")
	d.log("trace", "commit", `"group":1,"term":1,"index":9,"msg":"answered","proposal":5,"took":"20ms"`, "n1")
	d.restarts(1, 24*time.Hour)
	d.save(t)
	if got := execute(t, "--utc --trace k ."); !strings.Contains(got, " at 2024-05-01T08:00:00.1") {
		t.Errorf("no date:\n%s", got)
	}
}

// A short outage is explained in a new cluster, so an old crash must not hide it, inside or outside of --since.
func TestWhyExplainsAShortOutageAfterAnOldCrash(t *testing.T) {
	d := newDatedLogs()
	d.crash("n1")
	d.wait(48 * time.Hour)
	d.log("warn", "leadership", fmt.Sprintf(`"group":1,"msg":%q`, logline.RaftStepsDown), "n1")
	d.log("info", "leadership", fmt.Sprintf(`"group":1,"msg":%q`, logline.RaftFollows), "n1")
	d.log("info", "leadership", `"group":1,"term":3,"msg":"serving as leader"`, "n2")
	d.save(t)
	for _, command := range []string{"--why .", "--why --since 1h ."} {
		if got := execute(t, command); !strings.Contains(got, "n1 lost contact with a majority\n  when") {
			t.Errorf("%s:\n%s", command, got)
		}
	}
}

// Repeated lines back off to one a minute, so a node in lasting trouble may write nothing for that long.
func TestBackedOffLinesAreNoSignOfDeath(t *testing.T) {
	silent := func(peer string) string {
		return fmt.Sprintf(`"msg":%q,"peer":%q,"error":"timeout"`, logline.Silent, peer)
	}
	t.Run("leader", func(t *testing.T) {
		d := newDatedLogs()
		d.stop("n3")
		d.log("info", "replication", `"group":1,"msg":"failed to contact","server-id":"n3.5","time":"251ms"`, "n1")
		d.wait(time.Minute)
		d.log("warn", "node", silent("n3"), "n1")
		d.wait(30 * time.Second)
		d.log("info", "node", `"msg":"starting"`, "n3")
		for range 6 {
			d.log("info", "election", fmt.Sprintf(`"group":1,"term":2,"msg":%q`, logline.RaftCandidate), "n3")
			d.wait(time.Second)
		}
		d.save(t)
		if got := execute(t, "--timeline ."); strings.Contains(got, "leader for") || !strings.Contains(got, "to the end of the logs") {
			t.Errorf("the reign of n1 has ended:\n%s", got)
		}
	})
	t.Run("follower", func(t *testing.T) {
		d := newDatedLogs()
		d.log("info", "leadership", fmt.Sprintf(`"group":1,"msg":%q`, logline.RaftFollows), "n3")
		d.log("warn", "node", silent("n1"), "n3")
		d.wait(30 * time.Second)
		d.log("warn", "node", silent("n3"), "n2")
		d.wait(20 * time.Second)
		d.log("info", "node", `"msg":"any line"`, "n2")
		d.save(t)
		if got := execute(t, "--why ."); strings.Contains(got, "hung") || !strings.Contains(got, "n3 did not answer") {
			t.Errorf("n3 is only cut off:\n%s", got)
		}
	})
}

func TestStatsOfAnEarlierDayHaveItsDate(t *testing.T) {
	d := newDatedLogs()
	d.log("warn", "node", `"msg":"any warning"`, "n1")
	d.restarts(1, 30*24*time.Hour)
	d.save(t)
	if got := execute(t, "--utc --stats --level warn ."); !strings.Contains(got, "2024-05-01T08:00:00.1") {
		t.Errorf("no date:\n%s", got)
	}
}
