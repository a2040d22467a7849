package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestShapesOfLabs writes the same two elections in the ways of many students. {s} is the server, {t} its term,
// and {msg} the text; won is the text of a new leader.
func TestShapesOfLabs(t *testing.T) {
	story := []struct {
		server, term int
		msg          string
	}{
		{0, 0, "started"}, {1, 0, "started"}, {2, 0, "started"},
		{0, 1, "became candidate"}, {1, 1, "votes for 0"}, {2, 1, "votes for 0"}, {0, 1, "{won}"},
		{1, 1, "got a heartbeat from leader 0"}, {0, 1, "sends 2 entries to follower 1"},
		{1, 2, "became candidate"}, {1, 2, "failed to become leader"},
		{2, 3, "became candidate"}, {1, 3, "votes for 2"}, {2, 3, "{won}"}, {0, 3, "became follower"}, {1, 3, "got a heartbeat from leader 2"},
	}
	leads := regexp.MustCompile(`▶ (\S+ leads(?: in term \d+)?) for `)
	for _, shape := range []struct{ line, won string }{
		{"{ticks} LEAD S{s} {msg} at T{t}", "Achieved Majority (2), converting to Leader"},
		{"{ticks} LEAD S{s} T:{t} {msg}", "victory, become leader"},
		{"{ticks} T000{t} LEAD S{s} {msg}", "Candidate -> Leader"},
		{"{ticks} T000{t} S{s} {msg}", "Candidate->Leader"},
		{"{ticks} S{s} ELEC {msg} with Term {t}", "became leader"},
		{"{ticks} S{s} {msg} in term{t}", "won the election"},
		{"{ticks} Server {s} {msg}, term is {t}", "become a leader"},
		{"{ticks} INFO Term: {t}, S{s} {msg}", "成为 Leader"},
		{"{time} [{s}] {msg} in term {t}", "becomes leader"},
		{"{time} [{s}] (currentTerm={t}) {msg}", "we got enough votes, we are becoming the leader"},
		{"{time} [{t}] Server {s} {msg} for term {t}", "become leader"},
		{"{time} [Term {t}] server {s} {msg}", "becomes Leader"},
		{"{time} [term {t}]:Raft [{s}] [state 2] {msg} !", "becomes leader"},
		{"{time} term[{t}]: peer[{s}] {msg}", "became leader"},
		{"{time} [term{t} node{s} Follower] {msg}", "is now the leader"},
		{"{time} Raft {s}(term:{t}) {msg}", "turn to leader"},
		{"{time} node:{s} term:{t} votes:2 {msg}", "become leader"},
		{"{time} raft: {s}, term: {t} {msg}", "become leader"},
		{"{time} {Node {s}} {msg} in term {t}", "changes state from Candidate to Leader"},
		{"{time} {s{s} t{t}} [vote] {msg}", "get elected as leader"},
		{"{time} [elect][candidate {s}][term {t}] {msg}", "wins election"},
		{"{time} [Vote]: Peer {s} Term {t} {msg}", "Switch to leader"},
		{"{time} raft.go:212: [Server {s}] {msg} (TERM={t})", "becomes LEADER"},
		{"{time} {s} {msg} of term {t}", "become leader"},
		{"{time} {s} 在term {t} {msg}", "变成了Leader"},
		{"{time} [INFO] Server {s} {msg} for term {t}", "received 2 votes, became leader"},
		{"[S{s}] {time} {msg} T{t}", "I am the leader"},
		{"I0304 10:00:{second}.000000   12 raft.go:7] {s{s} t{t}} {msg}", "became leader"},
		{`{"time":"{time}","level":"DEBUG","msg":"S{s} {msg} at term {t}"}`, "became leader"},
	} {
		var log strings.Builder
		for i, step := range story {
			fmt.Fprintln(&log, strings.NewReplacer(
				"{ticks}", fmt.Sprintf("%06d", 100*i), "{time}", fmt.Sprintf("2025/03/04 10:00:%02d", i), "{second}", fmt.Sprintf("%02d", i),
				"{s}", fmt.Sprint(step.server), "{t}", fmt.Sprint(step.term), "{msg}", strings.Replace(step.msg, "{won}", shape.won, 1),
			).Replace(shape.line))
		}
		out := executeOn(t, log.String(), "--timeline")
		var got []string
		for _, found := range leads.FindAllStringSubmatch(out, -1) {
			got = append(got, found[1])
		}
		if got, want := strings.Join(got, ", "), "S0 leads in term 1, S2 leads in term 3"; got != want {
			t.Errorf("%s: %q, want %q\n%s", shape.line, got, want, out)
		}
		if got := executeOn(t, log.String(), "--node S1 --term 2 -c"); !strings.HasPrefix(got, "2\n") {
			t.Errorf("%s: S1 has 2 lines in term 2, but it prints\n%s", shape.line, got)
		}
	}
}

// A label that logfilter does not know must never make the file the leader.
func TestUnknownLabelsNameNoLeader(t *testing.T) {
	for _, line := range []string{
		"2025/03/04 10:00:0{t} raft.go:210: id:{s} term:{t} state:Leader has enough votes, become leader",
		"2025/03/04 10:00:0{t} [INFO] become leader, self={s} term={t}",
		"2025/03/04 10:00:0{t} 节点{s} 成为 Leader",
		"2025/03/04 10:00:0{t} won the election",
		"2025/03/04 10:00:0{t} port 800{s} became leader at term {t}",
		"2025/03/04 10:00:0{t} [gid 100] machine #{s} became leader at term {t}",
		`{"time":"2025-03-04T10:00:0{t}Z","level":"INFO","msg":"became leader","who":{s},"term":{t}}`,
	} {
		for leaders := 1; leaders <= 3; leaders++ {
			var log strings.Builder
			for i := range leaders {
				fmt.Fprintln(&log, strings.NewReplacer("{s}", fmt.Sprint(2-i), "{t}", fmt.Sprint(1+2*i)).Replace(line))
			}
			for flags, want := range map[string]string{
				"--timeline": "--one-node", "--why": "doubtful leader", "--diagram d.svg": "doubtful leader",
			} {
				if out := executeOn(t, log.String(), flags); strings.Contains(out, "app leads") || !strings.Contains(out, want) {
					t.Errorf("%s of\n%sprints\n%swant %q", flags, &log, out, want)
				}
			}
		}
	}
}

// Neither a file's name nor a sibling file makes one node of a log whose leaders have different labels.
func TestLabelsOutweighFileNames(t *testing.T) {
	const at = "2025/03/04 10:00:0"
	for name, files := range map[string]map[string]string{
		"name": {"server1.log": at + "1 id:2 term:1 state:Leader become leader\n" + at + "2 id:1 term:3 state:Leader become leader\n"},
		"sibling": {
			"a.log": at + "1 [A] became leader at term 1\n" + at + "2 [B] became leader at term 2\n",
			"b.log": at + "3 became follower at term 2\n",
		},
	} {
		t.Chdir(t.TempDir())
		args := "--timeline"
		for file, text := range files {
			args += " " + file
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if out := execute(t, args); strings.Count(out, "? leads") != 2 || !strings.Contains(out, "--one-node") {
			t.Errorf("%s:\n%s", name, out)
		}
	}
}

// executeOn runs logfilter on a file with that content.
func executeOn(t *testing.T, content, flags string) string {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("app.log", []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
	return execute(t, flags+" app.log")
}
