package slowmotion

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"raftkv/kv/wire"
)

var nodes = []string{"n1", "n2", "n3"}

// readTrace reads lines that nodes of a real cluster wrote.
func readTrace(t *testing.T, name string) []wire.Lines {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	var out wire.Lines
	for line := range bytes.Lines(text) {
		out.Lines = append(out.Lines, json.RawMessage(line))
	}
	return []wire.Lines{out}
}

func expect(t *testing.T, f Film, want string) {
	t.Helper()
	var got strings.Builder
	for _, b := range f.Annotations {
		fmt.Fprintf(&got, "%.1f %s %s: %s\n", float64(b.At)/1000, b.Node, b.Kind, b.Text)
	}
	if got.String() != strings.TrimPrefix(want, "\n") {
		t.Errorf("the film tells\n%s", got.String())
	}
	for _, m := range f.Messages {
		if m.Sent < 0 && m.Received < 0 || m.Received < m.Sent || m.Sent > f.Length {
			t.Errorf("a message is outside of the film: %+v", m)
		}
	}
}

// n3 was killed: its followers notice, one is too early, and the other one wins.
func TestElection(t *testing.T) {
	from := time.Date(2026, 12, 22, 5, 40, 37, 446e6, time.UTC).UnixMilli()
	f, err := Election(1, nodes, "n3", from, from+390, readTrace(t, "election.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, f, `
60.0 n3 silent: n2 hears from n3 for the last time
332.1 n1 timeout: n1 has had no heartbeat from n3 for too long: its election timeout expires
332.3 n1 asks: n1 asks whether it could win term 16 (pre-vote)
332.5 n2 refuses: n2 says no: n3 is still my leader
420.8 n2 timeout: n2 has had no heartbeat from n3 for 0.36 s: its election timeout expires
421.1 n2 asks: n2 asks whether it could win term 16 (pre-vote)
421.2 n1 grants: n1 says yes
426.9 n2 asks: n2 votes for itself in term 16, and asks for more votes
446.8 n1 grants: n1 votes for n2
448.1 n2 leads: n2 has the votes of a majority: it leads term 16
466.3 n2 serves: n2's first entry is on most disks, so it may answer
473.2 n2 answered: The first client is answered again
`)
	if _, err := Election(1, nodes, "n3", from+1e6, from+2e6, readTrace(t, "election.jsonl")); !errors.Is(err, ErrNoTrace) {
		t.Errorf("a time of which nothing was written: %v", err)
	}
}

// An idle trace has few heartbeats, so its last one may be long before the last contact.
func TestLastTracedHeartbeatIsNotTheLastContact(t *testing.T) {
	from := time.Date(2026, 12, 22, 5, 40, 37, 496e6, time.UTC).UnixMilli()
	f, err := Election(1, nodes, "n3", from, from+340, readTrace(t, "election.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	if first := f.Annotations[0]; first.Kind != Silent || first.At != MarginBefore.Microseconds() {
		t.Errorf("the film begins with %+v", first)
	}
	for _, a := range f.Annotations {
		if want := map[string]string{"n1": "too long", "n2": "0.31 s"}[a.Node]; a.Kind == Timeout && !strings.Contains(a.Text, want) {
			t.Errorf("got %q, want %q", a.Text, want)
		}
	}
}

// A leader answers only when its own disk has the entry, even if the others are a majority.
func TestWriteWaitsForTheLeadersDisk(t *testing.T) {
	trace := readTrace(t, "write.jsonl")
	own := trace[0].Lines[3]
	trace[0].Lines[3] = bytes.Replace(own, []byte("03.081693240Z"), []byte("03.082100000Z"), 1)
	trace[0].Lines = append(trace[0].Lines, bytes.Replace(own, []byte(`"n1"`), []byte(`"n3"`), 1))
	f, err := Write(3, nodes, "greeting", trace)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, f, `
1.6 n1 arrives: The command reaches n1, which leads group 3
1.7 n1 asks: n1 writes it to its log as entry 36377, and sends that to the others
5.7 n3 stored: n3 has it on its disk
5.8 n2 stored: n2 has it on its disk: 2 of 3, a majority
6.1 n1 stored: n1 has it on its disk, too: the reply waited for that, because n1 leads
6.1 n1 answered: The client gets its reply, 4.6 ms after it asked
`)
}

// n3 was away, so the write had to reach both others.
func TestWrite(t *testing.T) {
	f, err := Write(3, nodes, "greeting", readTrace(t, "write.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, f, `
1.6 n1 arrives: The command reaches n1, which leads group 3
1.7 n1 asks: n1 writes it to its log as entry 36377, and sends that to the others
5.7 n1 stored: n1 has it on its disk
5.8 n2 stored: n2 has it on its disk: 2 of 3, a majority
6.1 n1 answered: The client gets its reply, 4.6 ms after it asked
`)
	if _, err := Write(3, nodes, "other", readTrace(t, "write.jsonl")); !errors.Is(err, ErrNoTrace) {
		t.Errorf("a key that nobody wrote: %v", err)
	}
}

// A trace has only the first 256 bytes of a key.
func TestWriteOfALongKey(t *testing.T) {
	for key, traced := range map[string]string{
		strings.Repeat("k", 300): strings.Repeat("k", 256),
		strings.Repeat("€", 300): strings.Repeat("€", 85),
	} {
		trace := readTrace(t, "write.jsonl")
		for i, line := range trace[0].Lines {
			trace[0].Lines[i] = bytes.ReplaceAll(line, []byte("greeting"), []byte(traced))
		}
		if _, err := Write(3, nodes, key, trace); err != nil {
			t.Errorf("%.5s…: %v", key, err)
		}
	}
}
