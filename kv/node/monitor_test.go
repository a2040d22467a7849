package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// Scripts of several nodes conflict, and run again at their node or at the coordinator.
func TestMonitorShowsEachWriteOfAScriptOnce(t *testing.T) {
	const incr = "if redis.call('get', 'a') ~= 'x' then redis.call('incr', 'a') end "
	for name, lines := range map[string][]string{
		"one group":     {"EVAL|" + incr + "|1|a"},
		"across groups": {"EVAL|" + incr + "redis.call('set', 'b', 1)|1|a"},
		"in MULTI":      {"MULTI", "EVAL|" + incr + "|0", "EXEC"},
		"pipeline":      {"EVAL|" + incr + "|2|a|b", "EVAL|" + incr + "|1|a", "EVAL|" + incr + "|2|a|c"},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				s := newSharded(t, 3)
				s.spreadLeaders()
				s.fault("delay 1ms")
				var monitors []client
				for _, n := range s.list {
					monitors = append(monitors, s.dial(n))
					monitors[len(monitors)-1].want("MONITOR", "+OK")
				}
				var writers sync.WaitGroup
				for _, n := range s.list {
					c := s.dial(n)
					writers.Go(func() {
						for range 10 {
							c.pipeline(lines...)
						}
					})
				}
				writers.Wait()
				time.Sleep(time.Second)
				shown := 0
				for i, n := range s.list {
					s.dial(n).do("ECHO end")
					shown += strings.Count(monitors[i].linesUntil(`"ECHO"`), `lua] "incr"`)
				}
				if counted := s.dial(s.list[0]).do("GET a"); counted != fmt.Sprint("$2 ", shown) {
					t.Errorf("the counter is %s, and MONITOR has shown %d increments", counted, shown)
				}
			})
		})
	}
}

func TestMonitorCountsTheCallsBeyondItsLimit(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		monitor := s.dial(s.list[0])
		monitor.want("MONITOR", "+OK")
		s.dial(s.list[0]).want("EVAL|local text = string.rep('x', 2^14) for i = 1, 300 do redis.call('echo', text) end|0", "$-1")
		shown := monitor.linesUntil("more calls")
		if !strings.Contains(shown, fmt.Sprintf(`"(%d more calls)"`, 300-strings.Count(shown, `lua] "echo"`))) || len(shown) > 5<<20 {
			t.Errorf("%d bytes that end with %q", len(shown), shown[len(shown)-50:])
		}
	})
}

// linesUntil returns the lines of MONITOR up to the first that contains a text.
func (c client) linesUntil(last string) string {
	var all strings.Builder
	for {
		line, err := c.Receive()
		if err != nil {
			c.t.Fatal(err)
		}
		all.Write(line.Str)
		if strings.Contains(string(line.Str), last) {
			return all.String()
		}
	}
}
