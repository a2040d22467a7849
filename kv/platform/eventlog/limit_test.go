package eventlog

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"raftkv/kv/platform/logline"
)

// summary shows the lines as second:message/peer*repeated@second.
func summary(t *testing.T, lines []string) string {
	t.Helper()
	var out []string
	for _, line := range lines {
		ev := mustParse(t, line)
		start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
		s := fmt.Sprintf("%.1f:%s", ev.Time.Sub(start).Seconds(), ev.Msg)
		if peer, ok := ev.Attrs["peer"]; ok {
			s += fmt.Sprint("/", peer)
		}
		if n, ok := ev.Attrs["repeated"]; ok {
			s += fmt.Sprint("*", n)
		}
		if last, ok := ev.Attrs["last"].(string); ok { // when it was logged
			at, err := time.Parse(time.RFC3339Nano, last)
			if err != nil {
				t.Error(err)
			}
			s += fmt.Sprintf("@%.1f", at.Sub(start).Seconds())
		}
		out = append(out, s)
	}
	return strings.Join(out, " ")
}

// repeat calls log every 100 ms for a time.
func repeat(d time.Duration, log func()) {
	for range d / (100 * time.Millisecond) {
		log()
		synctest.Wait()
		time.Sleep(100 * time.Millisecond)
	}
}

func TestRepeatedLinesBackOff(t *testing.T) {
	const first = "0.0:m/n2 1.0:m/n2*9 5.0:m/n2*39 21.0:m/n2*159 "
	const again = "30.0:m/n2*89 34.0:m/n2*39 50.0:m/n2*159"
	for name, c := range map[string]struct {
		after30s func(hclog.Logger)
		want     string
	}{
		"nothing changes": {func(hclog.Logger) {}, first + "81.0:m/n2*599"},
		"another peer":    {func(h hclog.Logger) { h.Error("m", "peer", "n3") }, first + "30.0:m/n3 81.0:m/n2*599"},
		"hung, then killed": {
			func(h hclog.Logger) { h.Error("m", "peer", "n2", "error", "connect: connection refused") }, first + "30.0:m/n2 81.0:m/n2*599",
		},
		"reset":    {ResetBackoff, first + again},
		"new role": {func(h hclog.Logger) { h.Info(logline.RaftLeads) }, first + "30.0:" + logline.RaftLeads + " " + again},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				lines := logged(t, func(log *slog.Logger) {
					h := Hclog(log, TopicReplication)
					repeat(30*time.Second, func() { h.Error("m", "peer", "n2") })
					c.after30s(h)
					repeat(time.Minute, func() { h.Named("x").Error("m", "peer", "n2") }) // it shares the limit
				})
				if got := summary(t, lines); got != c.want {
					t.Errorf("got  %s\nwant %s", got, c.want)
				}
			})
		})
	}
}

func TestResetsLetOnlyOneLineASecondPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := logged(t, func(log *slog.Logger) {
			h := Hclog(log, TopicReplication)
			repeat(10*time.Second, func() {
				ResetBackoff(h)
				h.Error("m")
			})
		})
		if len(lines) != 10 {
			t.Errorf("%d lines in 10 s", len(lines))
		}
	})
}

func TestOnlyRepeatsOfOneCandidacyAreSuppressed(t *testing.T) {
	lines := logged(t, func(log *slog.Logger) {
		h := Hclog(log, TopicReplication)
		for _, term := range []uint64{5, 5, 5, 6, 7} {
			h.Info(logline.RaftCandidate, "term", term)
		}
		for range 3 {
			h.Info(logline.RaftFollows)
			h.Info(logline.RaftCandidate, "term", uint64(7))
		}
	})
	// A candidacy is written when it begins, and its first repeat begins the backoff.
	if got := strings.Count(strings.Join(lines, ""), logline.RaftCandidate); got != 7 {
		t.Errorf("%d candidacies, want 7: %q", got, lines)
	}
}

func TestNoCandidacyIsWrittenAfterTheElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := logged(t, func(log *slog.Logger) {
			h := Hclog(log, TopicReplication)
			repeat(time.Second, func() { h.Info(logline.RaftCandidate, "term", uint64(5)) })
			h.Info(logline.RaftLeads)
			time.Sleep(time.Hour)
			h.Info("later")
		})
		if got := summary(t, lines); !strings.HasSuffix(got, logline.RaftLeads+" 3601.0:later") {
			t.Errorf("got %s", got)
		}
	})
}

func TestVotesAndVictoriesAreNeverSuppressed(t *testing.T) {
	lines := logged(t, func(log *slog.Logger) {
		h := Hclog(log, TopicReplication)
		for range 3 {
			h.Debug(logline.RaftVote, "from", "n2")
			h.Warn("rejecting vote request since our last index is greater", "candidate", "n2")
			h.Info(logline.RaftWon)
		}
	})
	if len(lines) != 9 {
		t.Errorf("%d lines, want 9: %q", len(lines), lines)
	}
}

func TestOtherLinesAreNotLimited(t *testing.T) {
	lines := logged(t, func(log *slog.Logger) {
		h := Hclog(log, TopicReplication)
		for range 3 {
			h.Info("vote granted", "from", "n2") // below warn
		}
		h.Warn("a", "peer", "n2")
		h.Error("a", "peer", "n2")
		h.Error("b", "peer", "n2")
		Hclog(log, TopicReplication).Error("b", "peer", "n2") // another group's raft
	})
	if len(lines) != 7 {
		t.Errorf("%d lines, want 7: %q", len(lines), lines)
	}
}

func TestLastRepeatsAreReportedByALaterLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := logged(t, func(log *slog.Logger) {
			h := Hclog(log, TopicReplication)
			for range 4 {
				h.Error("no answer", "peer", "n2")
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(20 * time.Second)
			h.Info("pipelining")
			time.Sleep(10 * time.Second)
			h.Info("later")
		})
		// The last one held back tells its own time; two more like it were left out.
		want := "0.0:no answer/n2 20.4:no answer/n2*2@0.3 20.4:pipelining 30.4:later"
		if got := summary(t, lines); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

func TestLimiterForgets(t *testing.T) {
	now := time.Unix(1000, 0)
	h := newHclog(slog.New(slog.DiscardHandler), TopicStore, func() time.Time { return now })
	h.handler = slog.NewTextHandler(&strings.Builder{}, nil)
	for i := range 10 * limitLines {
		h.Error("m", "peer", i)
	}
	if n := len(h.limiter.seen); n != limitLines {
		t.Errorf("remembers %d lines, want %d", n, limitLines)
	}
	now = now.Add(2 * forgetAfter)
	h.Info("any")
	if n := len(h.limiter.seen); n != 0 {
		t.Errorf("still remembers %d lines", n)
	}
}

func TestClockSetBackSilencesNothing(t *testing.T) {
	now := time.Unix(1000, 0)
	lines := logged(t, func(log *slog.Logger) {
		h := newHclog(log, TopicStore, func() time.Time { return now })
		h.Error("m")
		now = now.Add(-time.Hour)
		h.Error("m")
	})
	if len(lines) != 2 {
		t.Errorf("%d lines, want 2", len(lines))
	}
}

// TestLimiterCountsEveryLine checks under concurrency that each line is either
// written or counted in a repeated count.
func TestLimiterCountsEveryLine(t *testing.T) {
	const callers, each = 8, 200
	var mu sync.Mutex
	now := time.Unix(1000, 0)
	clock := func() time.Time { // every call is a while later
		mu.Lock()
		defer mu.Unlock()
		now = now.Add(7 * time.Millisecond)
		return now
	}
	path := t.TempDir() + "/log"
	l, err := Open(Options{Path: path, Node: "n1", Queue: 2 * callers * each})
	if err != nil {
		t.Fatal(err)
	}
	h := newHclog(l.Logger(), TopicStore, clock)
	var wg sync.WaitGroup
	for c := range callers {
		wg.Go(func() {
			for i := range each {
				h.Error("m", "peer", (c+i)%3)
			}
		})
	}
	wg.Wait()
	// Two lines a window apart let out what is held.
	for range 2 {
		mu.Lock()
		now = now.Add(2 * forgetAfter)
		mu.Unlock()
		h.Info("end")
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	total := int64(0)
	for _, line := range readLines(t, path) {
		ev := mustParse(t, line)
		if ev.Msg == "m" {
			n, _ := ev.Attrs["repeated"].(int64)
			total += 1 + n
		}
	}
	if total != callers*each {
		t.Errorf("written and counted %d lines, logged %d", total, callers*each)
	}
}
