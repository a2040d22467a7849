package execute

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
)

func (l *local) wholeStream() string {
	r := timeless("", l.doWords("XINFO", "STREAM", "s", "FULL", "COUNT", "0"))
	return string(resp.AppendReply(nil, &r, 3))
}

// at executes a line at a time of the log's clock.
func (l *local) at(clock int64, line string) kv.Reply {
	l.index++
	l.ctx.Store.Advance(clock, l.index)
	args := bytes.Fields([]byte(line))
	return Run(&l.ctx, command.Lookup(args[0]), args)
}

// What depends on the clock, and what Redis 7.0 says otherwise than 7.2 and 7.4.
func TestStreamsInTime(t *testing.T) {
	l := newLocal()
	for _, step := range []struct {
		clock      int64
		line, want string
	}{
		{1000, "XADD s * f 1", `"1000-0"`},
		{1000, "XADD s * f 2", `"1000-1"`},
		{1000, "XADD s 5000-18446744073709551615 f 3", `"5000-18446744073709551615"`},
		{1000, "XADD s * f 4", `"5001-0"`}, // the clock is behind
		{1000, "XREAD STREAMS s +", `["s" [["5001-0" ["f" "4"]]]]`},
		{1000, "XDEL s 5001-0", "1"},
		{1000, "XSETID s 5000-18446744073709551615", "(error) ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"},
		{1000, "XADD s * f 5", `"5001-1"`},
		{1000, "XREAD STREAMS s t 0", "(error) ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified."},
		{1000, "XGROUP CREATE s g 0", "OK"},
		{1100, "XREADGROUP GROUP g ann COUNT 1 STREAMS s >", `["s" [["1000-0" ["f" "1"]]]]`},
		{1200, "XCLAIM s g bob 101 1000-0", "[]"},
		{1300, "XINFO CONSUMERS s g", `[["name" "ann" "pending" 1 "idle" 200 "inactive" 200] ["name" "bob" "pending" 0 "idle" 100 "inactive" -1]]`},
		{1300, "XGROUP CREATECONSUMER s g bob", "0"},
		{1300, "XGROUP CREATECONSUMER s g cy", "1"},
		{1300, "XAUTOCLAIM s g bob 200 - JUSTID", `["0-0" ["1000-0"] []]`},
		{1350, "XPENDING s g IDLE 50 - + 9", `[["1000-0" "bob" 50 1]]`},
		{1350, "XPENDING s g IDLE 51 - + 9", "[]"},
		{1350, "XREADGROUP GROUP g " + strings.Repeat("c", 1025) + " STREAMS s >", "(error) ERR the name of a consumer or of its group has 1025 bytes, the limit is 1024"},
		{1350, "XADD s * a " + strings.Repeat("v", maxTestValue/2) + " b " + strings.Repeat("v", maxTestValue/2), "(error) " + string(errTooLong) + valueLimitHint},
		{1350, "XADD s 18446744073709551615-18446744073709551615 f 1", `"18446744073709551615-18446744073709551615"`},
		{1350, "XADD s * f 1", "(error) ERR The stream has exhausted the last possible ID, unable to add more items"},
	} {
		if got := l.at(step.clock, step.line).String(); got != step.want {
			t.Errorf("%.60s: %s, not %s", step.line, got, step.want)
		}
	}
}

// The lag of a group is how many entries it has yet to get. Only deleted entries can hide it.
func TestLag(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, deleted := newLocal(), false
		l.at(1, "XGROUP CREATE s g 0 MKSTREAM")
		for range 40 {
			line := rapid.SampledFrom([]string{"XADD s * f 1", "XADD s * f 2", "XADD s * f 3", "XREADGROUP GROUP g c COUNT 2 STREAMS s >", "XTRIM s MAXLEN 2", "XDEL s 1-N"}).Draw(t, "line")
			r := l.at(1, strings.Replace(line, "-N", "-"+strconv.Itoa(rapid.IntRange(0, 20).Draw(t, "entry")), 1))
			deleted = deleted || strings.HasPrefix(line, "XDEL") && r.Int > 0
			group := l.at(1, "XINFO GROUPS s").Elems[0].Elems
			lag, left := group[11], l.at(1, "XRANGE s ("+string(group[7].Str)+" +").Elems
			if lag.Kind == kv.Nil && !deleted || lag.Kind == kv.Int && lag.Int != int64(len(left)) {
				t.Fatalf("the lag is %s, and %d entries are left", lag, len(left))
			}
		}
	})
}

// With ~ a stream keeps no fewer entries than it is told, and not many bytes more.
func TestApproximateTrimming(t *testing.T) {
	for size, want := range map[int]int64{1: 600, 1000: 556, 5000: 555} {
		l := newLocal()
		for range 1000 {
			l.doWords("XADD", "s", "MAXLEN", "~", "555", "*", "f", strings.Repeat("v", size))
		}
		if got := l.doWords("XLEN", "s").Int; got != want {
			t.Errorf("%d entries of %d bytes are kept, not %d", got, size, want)
		}
	}
}

// A script runs before its commands are in the log. What it has decided by the clock holds there, however late.
func TestRewrittenCommandsDoNotDependOnTheClock(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		script, replica := newLocal(), newLocal()
		script.ctx.Tentative = true
		for _, line := range []string{"XGROUP CREATE s g 0 MKSTREAM", "XADD s 1 f 1", "XADD s 2 f 1", "XADD s 3 f 1", "XREADGROUP GROUP g ann STREAMS s >", "XCLAIM s g ann 0 2 IDLE 500", "XDEL s 3"} {
			script.at(1000, line)
			replica.at(1000, line)
		}
		line := rapid.SampledFrom([]string{"XADD s * f N", "XCLAIM s g bob N 1 2 3", "XCLAIM s g bob N 2 2 IDLE 3 JUSTID", "XAUTOCLAIM s g bob N -", "XAUTOCLAIM s g bob N - COUNT 1 JUSTID"}).Draw(t, "line")
		script.at(1100, strings.Replace(line, " N", " "+strconv.Itoa(rapid.IntRange(0, 900).Draw(t, "idle")), 1))
		replica.at(9000, string(bytes.Join(script.ctx.Rewritten, []byte(" "))))
		for _, look := range []string{"XRANGE s - +", "XPENDING s g - + 9"} {
			if a, b := timeless("XPENDING", script.at(9000, look)).String(), timeless("XPENDING", replica.at(9000, look)).String(); a != b {
				t.Errorf("%s: %s for the script, %s in the log", look, a, b)
			}
		}
	})
}

// timeless leaves out of a reply what depends on clocks and on Redis's inner workings, and what 7.0 tells otherwise than 7.2:
// consumers who have got nothing, and the counts of TestLag.
func timeless(name string, r kv.Reply) kv.Reply {
	out := kv.Reply{Kind: r.Kind, Int: r.Int, Str: r.Str}
	for i := 0; i < len(r.Elems); i++ {
		e, text := r.Elems[i], ""
		if len(e.Elems) > 0 && string(e.Elems[0].Str) == "name" { // a group or a consumer
			text = e.String()
		}
		switch {
		case slices.Contains([]string{"radix-tree-keys", "radix-tree-nodes", "idle", "inactive", "seen-time", "active-time",
			"entries-read", "lag"}, string(e.Str)),
			string(e.Str) == "consumers" && r.Elems[i+1].Kind == kv.Int:
			i++
		case !strings.Contains(text, `"lag"`) && (strings.Contains(text, `"pending" 0`) || strings.Contains(text, `"pel-count" 0`)):
		case e.Kind == kv.Int && (e.Int > 1e12 || name == "XPENDING" && i == 2):
		default:
			out.Elems = append(out.Elems, timeless(name, e))
		}
	}
	return out
}
