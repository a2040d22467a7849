package scenario

import (
	"encoding/xml"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/sim/trial"
)

func parse(t *testing.T, text string) *Scenario {
	t.Helper()
	s, err := Parse("f", text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMistakesNameTheLineAndTheRightWord(t *testing.T) {
	doubling := "x = x\n" + strings.Repeat("x = $x$x\n", 19)
	manyCopies, manyWords := strings.Repeat("$x", 200), strings.Repeat("$x ", 200)
	for text, want := range map[string]string{
		"# nothing":                          "no statement",
		"SET x 1\n\nisolat n1":               `f:3: unknown statement "isolat"; did you mean isolate`,
		"partition n1":                       "raftkv fault --help",
		"SET x 1 => OK":                      "mistyped `->`",
		"crash-at commit":                    "unknown step \"commit\" (choose from voted",
		"GTE x":                              "did you mean GET",
		"at n1: GTE x":                       "did you mean GET",
		"at n1 GET x":                        "[CLIENT] [at NODE]: COMMAND",
		"SET x":                              "usage: SET key value",
		"SET x 1 -> O K":                     `"->" must be followed by`,
		"GET x -> [1":                        `"->" must be followed by`,
		"GET x ->":                           `"->" must be followed by`,
		`SET x "1`:                           "missing closing quote",
		"old = leader\nkill $odl":            `f:2: unknown variable "odl"; did you mean old`,
		"old = leader\nisolate $old fro 1s":  "one node",
		"wait leader == n1":                  "usage: wait until CONDITION",
		"wait until leadr == n1":             "did you mean leader",
		"wait until trem(n1) > 1":            "did you mean term",
		"wait until leader = n1":             "unknown operator",
		"assert role(n1) == folower":         "did you mean follower",
		"assert term == 1":                   "expected term(NODE)",
		"cluster --node 3":                   "did you mean --nodes",
		"cluster --nodes 10":                 "from 1 to 9",
		"cluster --unsafe stale-read":        "did you mean stale-reads",
		"GET x\ncluster --nodes 3":           "before the first statement",
		"workload countr":                    "did you mean counter",
		"hold letters":                       "unknown message kind",
		"heal isolat":                        "did you mean isolate",
		"sleep 2h":                           "expected 0s to 1h",
		"repeat 2: repeat 2: GET x":          "use `for` as the outer loop",
		"meanwhile: join":                    "on a line of its own",
		"SUBSCRIBE news":                     "more than one reply",
		"CLIENT TRACKING on":                 "must get exactly one reply",
		"workload counter\nFLUSHALL":         "f:2: cannot use FLUSHALL",
		"workload bank\nEVAL f('FlushDB') 0": "f:2: cannot use FLUSHALL",
		"cluster --log-store bolt":           "boltdb",
		doubling + "x = " + manyCopies:       "more than 64 MiB",
		doubling + "DEL " + manyWords:        "more than 64 MiB",
		"meanwhile:":                         "expected a statement to run",
		"x = two words":                      "put quotes",
		strings.Repeat("meanwhile: ", 9):     "nested",
		strings.Repeat("join\n", 10_001):     "limited to 10000 statements",
		"GET " + strings.Repeat("x", 70_000): "65536 bytes",
		"GET \xff":                           "UTF-8",
	} {
		if _, err := Parse("f", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

func TestCommentsBelongToTheNextStatement(t *testing.T) {
	s := parse(t, "# The lesson.\n\n# One\n# caption.\nSET x '#1' # And more.\r\nGET x")
	if first := s.Statements[0]; s.Lesson != "The lesson." || first.Text != "SET x '#1'" || first.Comment != "One caption. And more." ||
		s.Statements[1].Comment != "" {
		t.Errorf("%+v", s)
	}
}

func FuzzParse(f *testing.F) {
	for _, name := range BuiltinNames() {
		s, err := Builtin(name)
		if err != nil || s.Lesson == "" {
			f.Fatalf("%s must parse, and begin with its lesson: %v", name, err)
		}
		f.Add(s.Text)
	}
	f.Add("workload all\nafter 1s: kill LEADER + slow-fsync OTHERS 1ms for 1s seed 1\nsleep 2s")
	f.Fuzz(func(_ *testing.T, text string) {
		if s, err := Parse("f", text); err == nil {
			s.Trial()
		}
	})
}

func TestExpectations(t *testing.T) {
	text, list := kv.BulkString, func(elems ...kv.Reply) kv.Reply { return kv.Reply{Kind: kv.Array, Elems: elems} }
	for _, test := range []struct {
		reply       kv.Reply
		pass, fails []string
	}{
		{text("nil"), []string{`"nil"`, "any"}, []string{"nil", "error", "[nil]"}},
		{kv.Reply{Kind: kv.Nil}, []string{"nil", "1 or nil"}, []string{`"nil"`, `""`, "lost"}},
		{kv.Reply{Kind: kv.Simple, Str: []byte("OK")}, []string{"OK", "ok", "+OK"}, []string{"okay", "nil", "[OK]"}},
		{text("OK"), []string{"OK"}, []string{"ok"}},
		{kv.IntReply(12), []string{"12"}, []string{"1", "refused", "unknown"}},
		{list(text("a b"), list(), kv.Reply{}), []string{`["a b" [] nil]`}, []string{"[a b [] nil]", `["a b" nil]`}},
		{kv.ErrNoLeader.Reply(), []string{"error", "error CLUSTERDOWN no", "refused"}, []string{"error ERR", "unknown"}},
		{kv.ErrUncertain.Reply(), []string{"unknown", "error UNCERTAIN"}, []string{"refused", "lost"}},
	} {
		a := &answer{reply: test.reply}
		a.outcome, _ = nodeclient.OutcomeOf(a.reply, nil)
		if a.reply.Kind != kv.Error {
			test.pass = append(test.pass, a.String()) // what a failure shows can be pasted
		}
		for _, expected := range slices.Concat(test.pass, test.fails) {
			c, _ := parse(t, "GET x -> "+expected).Statements[0].action.(*redisCommand)
			if err := c.expect.check(new(env), a); (err != nil) != slices.Contains(test.fails, expected) {
				t.Errorf("%s against %s: %v", a, expected, err)
			}
		}
	}
}

func TestHistoryOfCommands(t *testing.T) {
	// Each line is a command and its reply; ? is a lost one.
	for script, want := range map[string]history.Result{
		"SET x 1=OK; SET x 2=OK; GET x=1":                                history.Violated,
		"SET x 1=OK; SET x 2=?; GET x=1":                                 history.Correct,
		"SET x 1=OK; GETSET x 2=1; GET x=2":                              history.Correct,
		"SET x 1=OK; GETSET y 2=1; GET x=2":                              history.Violated,
		"SET x 1=OK; FLUSHALL=OK; GET x=2":                               history.Correct,
		"SET x a=OK; INCR x=?; GET x=a":                                  history.Correct,
		"APPEND x.list ab=2; GET x.list=ab":                              history.Correct,
		"INCR x=?; INCR x=2":                                             history.Correct,
		"RAFTKV.ONCE x c 1 INCR x=?; RAFTKV.ONCE x c 1 INCR x=2":         history.Violated,
		"RAFTKV.ONCE x c 1 INCR x=1; RAFTKV.ONCE x c 1 INCR x=1":         history.Correct,
		"SET x 1=OK; MULTI=OK; SET x 2=QUEUED; DISCARD=OK; GET x=2":      history.Violated,
		"SET x 1=OK; MULTI=OK; SET x 2=QUEUED; EXEC=?; GET x=2; GET x=1": history.Violated,
		"SET x 1=OK; MULTI=OK; SET x 2=QUEUED; EXEC=?; GET x=1; GET x=2": history.Correct,
	} {
		var h recorder
		c := new(client)
		for i, line := range strings.Split(script, "; ") {
			command, reply, _ := strings.Cut(line, "=")
			a := &answer{reply: kv.BulkString(reply)}
			if reply == "?" {
				a.outcome = nodeclient.Unknown
			}
			h.record(c, strings.Fields(command), a, time.Duration(2*i), time.Duration(2*i+1))
		}
		var r Record
		r.History, r.Unjudged = h.operations()
		if got := r.Judge(t.Context()); got.Verdict != want {
			t.Errorf("%s: %s, want %s\n%s", script, got.Verdict, want, got.Explanation())
		}
	}
}

func TestTrialsSurviveTheirFiles(t *testing.T) {
	for seed := range uint64(100) {
		want := trial.Plan(seed, 30*time.Second, trial.Focus{})
		want.Timing, want.Trace, want.Unsafe = seed%3, seed%2 == 0, trial.Bugs()[seed%uint64(len(trial.Bugs()))]
		s := parse(t, FromTrial(want))
		if got, ok := s.Trial(); !ok || !s.Schedule || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s\nis   %+v, %v\nwant %+v", FromTrial(want), got, ok, want)
		}
	}
}

func TestScheduleStaysOneWhenStatementsAreAdded(t *testing.T) {
	const old = "cluster --nodes 3 --groups 1\nseed 7\nworkload counter --clients 3 --think 40ms\n" +
		"after 1s: kill LEADER for 1s seed 4\nsleep 5s\n"
	for text, want := range map[string]bool{
		old:                             true,
		old + "assert migrations == 0":  true,
		old + "wait until GET x -> nil": true,
		strings.Replace(old, "after", "assert term(n1) > 0\nafter", 1):   true,
		"schedule\n" + old + "SET x 1\nkill n1":                          true,
		old + "kill n1":                                                  false,
		"workload counter\nsleep 1s\nassert leader == n1":                false,
		"seed 7\nworkload counter\nassert leader == n1 for 5s\nsleep 1s": false,
		"seed 1\nassert leader == n1":                                    false,
	} {
		if got := parse(t, text).Schedule; got != want {
			t.Errorf("%v for\n%s", got, text)
		}
	}
}

func TestShrinkKeepsWhatTheFailureNeeds(t *testing.T) {
	s := parse(t, `workload cas,counter,list --clients 8
		after 1s: kill NODE for 1s seed 1
		after 2s: pause LEADER for 1s seed 2
		after 3s: halves for 1s seed 3
		after 4s: kill-all for 1s seed 4
		after 20s: isolate NODE for 1s seed 5
		sleep 30s`)
	failed := &Result{Problems: []check.Problem{{Check: check.Linearizable}}}
	smallest := s
	Shrink(s, failed, 100, func(s *Scenario) (*Result, error) {
		if t, _ := s.Trial(); t.Clients > 1 && strings.Contains(s.Text, "counter") && strings.Contains(s.Text, "pause") &&
			strings.Contains(s.Text, "kill-all") {
			return failed, nil
		}
		return &Result{Problems: []check.Problem{{Check: check.Serving}}}, nil
	}, func(s *Scenario, _ *Result) { smallest = s })
	want := "workload counter --clients 2 --think 40ms\n" +
		"after 2s: pause LEADER for 1s seed 2\nafter 4s: kill-all for 1s seed 4\nsleep 7s\n"
	if !strings.HasSuffix(smallest.Text, "seed 1\nschedule\n"+want) {
		t.Errorf("got\n%swant\n%s", smallest.Text, want)
	}
}

func TestShrinkFirstCutsAtTheViolation(t *testing.T) {
	s := parse(t, `workload counter --clients 2
		after 1s: kill NODE for 1s seed 1
		after 4s: kill-all for 1s seed 2
		after 20s: isolate NODE for 1s seed 3
		sleep 30s`)
	failed := &Result{Problems: []check.Problem{{Check: check.Linearizable}}, ViolatedAt: 3 * time.Second}
	smallest := s
	Shrink(s, failed, 1, func(*Scenario) (*Result, error) { return failed, nil }, func(s *Scenario, _ *Result) { smallest = s })
	if want := "after 1s: kill NODE for 1s seed 1\nsleep 4s\n"; !strings.HasSuffix(smallest.Text, want) {
		t.Errorf("got\n%swant\n%s", smallest.Text, want)
	}
}

func TestTextOfAFileStaysText(t *testing.T) {
	const hostile = "]]></failure>\x1b[2J\n\x00"
	r := &Result{Name: hostile, Verdict: history.Violated, Failure: &Failure{1, hostile, hostile, hostile, ""},
		Steps: []Event{{Text: hostile}}, Unjudged: []string{hostile}}
	if shown := r.Summary() + r.Explanation(); strings.ContainsAny(shown, "\x1b\x00") || strings.Count(shown, "\n") != 5 {
		t.Errorf("%q", shown)
	}
	var file strings.Builder
	var read struct {
		Suite junitSuite `xml:"testsuite"`
	}
	if err := WriteJUnit(&file, []*Result{r, {Verdict: history.Correct}, {Verdict: history.Undecided}}, nil); err != nil {
		t.Fatal(err)
	}
	err := xml.Unmarshal([]byte(file.String()), &read)
	if s := read.Suite; err != nil || s.Tests != 3 || s.Failures != 1 || s.Errors != 1 || s.Cases[0].Failure.Text != r.Explanation() {
		t.Errorf("%v\n%s", err, &file)
	}
}
