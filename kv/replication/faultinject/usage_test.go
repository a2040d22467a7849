package faultinject

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/redis/command"
)

type withoutRules struct{ Body }

func (withoutRules) Break([]string) {}

func TestUsageIsReadFromTheLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := []string{"lose-reply INCR once", "uncertain key a", "delay-reply 1s GET key b client w", "stop-at elected", "cut n1 n2"}
		var logs [2]bytes.Buffer
		for i := range logs {
			s := New(Options{Node: fmt.Sprint("n", i+1), Body: withoutRules{}, Log: slog.New(slog.NewJSONHandler(&logs[i], nil))})
			for id, line := range lines {
				if _, err := s.Start(Order{ID: fmt.Sprint(id), Fault: line}); err != nil {
					t.Fatal(err)
				}
				s.opts.Log.Warn("a fault begins", "topic", "fault", "id", fmt.Sprint(id), "fault", line)
			}
			for _, line := range strings.Split("PING;GET b"+strings.Repeat(";INCRBY a 1", 500), ";") {
				request := &Request{Client: "x", Command: command.Parse(bytes.Fields([]byte(line)))}
				if hit, _ := s.SelectOnArrival(t.Context(), request); hit != nil {
					hit.Claim()
				}
			}
			time.Sleep(UsageInterval)
			s.Close()
		}
		var got []string
		for _, u := range ReadUsage(logs[0].Bytes(), append([]byte(`"topic":"fault" is torn`+"\n"), logs[1].Bytes()...)) {
			got = append(got, fmt.Sprintf("%d; %s", u.Fired, u.Instead()))
		}
		want := `0; commands seen instead: GET, INCRBY
1000; commands seen instead: GET "b"
0; commands seen instead: GET "b" from client "x", INCRBY "a" from client "x"
0; no node reached the step`
		if all := strings.Join(got, "\n"); all != want || logs[0].Len() > 4000 {
			t.Errorf("from %d bytes of log:\n%s\nwant:\n%s", logs[0].Len(), all, want)
		}
	})
}

func TestHitsNameTheirRequestsWithoutValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := New(Options{Node: "n1", Body: withoutRules{}, Log: slog.New(slog.NewJSONHandler(&log, nil))})
		const line = "lose-reply key cart:*"
		if _, err := s.Start(Order{ID: "1", Fault: line}); err != nil {
			t.Fatal(err)
		}
		s.opts.Log.Warn("a fault begins", "topic", "fault", "id", "1", "fault", line)
		parse := func(line string) command.Parsed { return command.Parse(bytes.Fields([]byte(line))) }
		for i := range 100 {
			queued := []command.Parsed{parse("GET other"), parse(fmt.Sprint("MSET other secret cart:", i, " secret"))}
			hit, _ := s.SelectOnArrival(t.Context(), &Request{Client: "shop", Command: parse("EXEC"), Queued: queued})
			hit.Claim()
		}
		time.Sleep(UsageInterval)
		s.Close()
		u := ReadUsage(log.Bytes())[0]
		if u.Fired != 100 || len(u.Hits) != promptHits+1 || u.Hits[0].Target != (Target{"EXEC", "cart:0", "shop"}) ||
			u.Hits[promptHits].Key != "cart:99" || strings.Contains(log.String(), "secret") {
			t.Errorf("%d hits in\n%s", u.Fired, &log)
		}
	})
}

func TestUsageHasEachReasonForAMiss(t *testing.T) {
	var log bytes.Buffer
	s := New(Options{Node: "n1", Body: withoutRules{}, Log: slog.New(slog.NewJSONHandler(&log, nil))})
	for id, line := range []string{"lose-reply once", "uncertain 1% seed 1"} {
		if _, err := s.Start(Order{ID: fmt.Sprint(id), Fault: line}); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		hit, _ := s.SelectOnArrival(t.Context(), &Request{Command: command.Parse(bytes.Fields([]byte("INCR a")))})
		if hit != nil {
			hit.Claim()
		}
	}
	s.Close()
	for _, want := range []string{"INCR (an older fault took it)", "INCR (spared by chance)"} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("want %q once in\n%s", want, &log)
		}
	}
}
