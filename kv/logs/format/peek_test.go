package format

import (
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv/logs/event"
	"raftkv/tests/seeded"
)

// Peek must agree with Parse.
func TestPeek(t *testing.T) {
	glanced := 0
	property := func(t *rapid.T) {
		pick := func(of ...string) string { return rapid.SampledFrom(of).Draw(t, "part") }
		var lines []string
		text := ""
		for range 3 {
			line := ""
			for range rapid.IntRange(0, 2).Draw(t, "wraps") {
				line += pick("n1-1  | ", "[pod/raft-0/raft] ", "2024-05-06T12:00:01.2Z stderr F ", "May 06 12:00:01 n1 raftkv[12]: ", "2024-05-06T12:00:02Z ",
					"<12>", "<12>1 2024-05-06T12:00:01Z n1 raftkv - - - ", "\x1b[31m")
			}
			line += pick("2024-05-06T12:00:01.234Z [INFO]  raft: ", "2024-05-06 12:00:01,234 - raft - WARNING - ", "2024/05/06 12:00:01 [1] ", "2024-05-06 12:00:01 INFO main[12]: ",
				"W0506 12:00:01.234567   12 raft.go:7] ", "[2024/05/06 12:00:01.234 +00:00] [INFO] [raft.rs:7] ", "[ERROR] ", "[myid:1] - ", "2024-05-06 12:00:01 ERROR ", "2024-99-06 12:00:01 INFO ",
				"time=2024-05-06T12:00:01Z level=info msg=", "level=info ts=2024-05-06T12:00:01Z ", "ts=1714996801 lvl=warn ", `{"level":"info","msg":"`, `{"severity":"ERROR","level":7,"msg":"`,
				`{"log":"2024-05-06T12:00:01Z [WARN] a","t":"`, "081109 203615 148 INFO ", "000123 VOTE S1 ", "12:M 06 May 2024 12:00:01.234 # ", "panic: ", "  at ", "")
			for range rapid.IntRange(0, 3).Draw(t, "tails") {
				line += pick("disk gone ", "level=error ", "a=b ", `msg="x y" `, "W0506 12:00:01.2   12 a.go:7] b ", "2024-05-06T12:00:09Z ", `{"level":"error"}`, `"}`, `","level":"error"}`, "[ERROR] ", "(x", "| ", "term 7 ", "\x1b[0m", "severity=warn ", "n1 raftkv[12]: ")
			}
			lines = append(lines, line)
			text += line + "\n"
		}
		f := Detect([]byte(text), Options{Written: at("2024-06-01T00:00:00Z")})
		for _, line := range lines {
			ns, timed, level := f.Peek([]byte(line))
			if !timed && level == event.NoLevel {
				continue
			}
			glanced++
			var e event.Event
			f.Parse([]byte(line), &e)
			if timed && (!e.HasTime || e.Time != ns) {
				t.Errorf("%q: a glance tells the time %d, reading it %v %d", line, ns, e.HasTime, e.Time)
			}
			if level != event.NoLevel && e.Level != level {
				t.Errorf("%q: a glance tells %v, reading it %v", line, level, e.Level)
			}
		}
	}
	seeded.FixedExamples(t, 20, property)
	if glanced == 0 {
		t.Fatal("no line was read at a glance: this tests nothing")
	}
	rapid.Check(t, property)
}

// The level filter drops lines by Peek alone, so Peek must not find a level where Parse finds none.
func TestPeekAtTornObjects(t *testing.T) {
	for _, line := range []string{`{"level":"info"`, `{ "level":"info"`, "{\t" + `"level":"info","msg":"a`} {
		f := Detect([]byte(line+"\n"), Options{})
		var e event.Event
		f.Parse([]byte(line), &e)
		if _, _, level := f.Peek([]byte(line)); level != event.NoLevel && level != e.Level {
			t.Errorf("%q: Peek finds the level %v, and Parse %v", line, level, e.Level)
		}
	}
}
