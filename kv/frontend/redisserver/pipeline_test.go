package redisserver_test

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
)

// pipeline sends commands, whose words are separated by "|", in one write and returns the replies.
func (p *peer) pipeline(commands ...string) (replies []string) {
	p.t.Helper()
	var raw []byte
	for _, c := range commands {
		raw = resp.AppendCommand(raw, strings.Split(c, "|")...)
	}
	if _, err := p.Write(raw); err != nil {
		p.t.Fatal(err)
	}
	for range commands {
		replies = append(replies, p.get())
	}
	return replies
}

const incrScript = "EVAL|return redis.call('incr', KEYS[1])|1|"

func TestPipelinesShareEntries(t *testing.T) {
	const n = 300
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		for key, unit := range map[string][]string{
			"scripts":      {incrScript + "scripts"},
			"transactions": {"MULTI", "INCR|transactions", "EXEC"},
			"writes":       {"SET|writes|" + strings.Repeat("v", 2000), "STRLEN|writes", "INCR|{writes}n"},
			"both":         {"MULTI", incrScript + "both", "EXEC"},
		} {
			var commands []string
			for range n {
				commands = append(commands, unit...)
			}
			before := w.of(key).proposed.Load()
			replies := w.dial(t).pipeline(commands...)
			for i := 1; i <= n; i++ {
				if got := strings.Trim(replies[i*len(unit)-1], "[]"); got != fmt.Sprint(i) {
					t.Fatalf("%s: reply %d is %s", key, i, got)
				}
			}
			if entries := w.of(key).proposed.Load() - before; entries > n/3 { // a slow machine ends batches early
				t.Errorf("%d %s took %d entries", n, key, entries)
			}
		}
	})
}

// eachDivision is eachWay, and also runs a test in an undivided cluster, where plain commands share the workspaces of scripts.
func eachDivision(t *testing.T, opts redisserver.Options, test func(*testing.T, *world)) {
	eachWay(t, opts, test)
	t.Run("undivided", func(t *testing.T) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		test(t, serveGroups(t, l, opts, newFakeGroup(1)))
	})
}

// A pipeline gets the replies that its commands get one at a time, also at limits.
func TestPipelinesEqualSingleCommands(t *testing.T) {
	units := [][]string{
		{incrScript + "@n"},
		{incrScript + "#n"},
		{"EVAL|redis.call('incr', KEYS[1]) error('no')|1|@n"},
		{"EVAL|redis.call('incr', KEYS[1]) return redis.error_reply('no')|1|@n"},
		{"EVAL|return redis.call('rpush', KEYS[1], redis.call('get', KEYS[2]) or 'none')|2|@l|@n"},
		{"EVAL|return redis.call('object', 'encoding', KEYS[1])|1|@l"},
		{"EVAL|for i = 1, 6 do redis.call('exists', KEYS[1] .. string.rep(redis.call('incr', KEYS[1]) % 10, 999)) end|1|@n"},
		{"EVAL|return redis.call('set', KEYS[1], string.rep('v', 6000))|1|@v"},
		{"EVAL_RO|return redis.call('get', KEYS[1])|1|@n"},
		{"EVAL|return redis.call('incr', ARGV[1])|0|@n"},
		{"EVALSHA|none|1|@n"},
		{"INCR|@n"}, {"GET|@n"}, {"LPOP|@l"}, {"DEL|@l"}, {"PING"}, {"PING|a|b"}, {"NOSUCH"},
		{"WATCH|@n"}, {"MULTI"}, {"EXEC"}, {"DISCARD"},
		{"MULTI", "INCR|@n", "LRANGE|@l|0|-1", "EXEC"},
		{"MULTI", "INCR|#n", "LPUSH|#n|x", "EXEC"},
		{"MULTI", incrScript + "@n", "LPOP|@l", "EXEC"},
		{"MULTI", "INCR|@n", "PING", "EXEC"},
		{"MULTI", "GET|@n", "EXEC"},
	}
	eachDivision(t, redisserver.Options{MaxCommand: 10 << 10}, func(t *testing.T, w *world) {
		p, round := w.dial(t), 0
		rapid.Check(t, func(r *rapid.T) {
			var commands []string
			for _, unit := range rapid.SliceOfN(rapid.SampledFrom(units), 4, 12).Draw(r, "units") {
				commands = append(commands, unit...)
			}
			commands = append(commands, "RESET", "GET|@n", "GET|#n", "LRANGE|@l|0|-1")
			named := func(command string) string {
				return strings.NewReplacer("@", fmt.Sprintf("{k0}%06d", round), "#n", fmt.Sprintf("{k1}%06d", round)).Replace(command)
			}
			var want []string
			round++
			for _, c := range commands {
				want = append(want, p.pipeline(named(c))...)
			}
			round++
			together := make([]string, len(commands))
			for i, c := range commands {
				together[i] = named(c)
			}
			for i, got := range p.pipeline(together...) {
				if got != want[i] {
					r.Fatalf("command %d, %s: %q instead of %q", i, commands[i], got, want[i])
				}
			}
		})
	})
}

// All writes of a shared entry learn that its outcome is unknown. After a definite failure they run again, in order.
func TestPipelineWhoseEntryFails(t *testing.T) {
	transaction := []string{"MULTI", "INCR|k", "EXEC"}
	eachDivision(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, g := w.dial(t), w.of("k")
		for _, x := range []struct {
			failure  kv.ReplyError
			refusals int
			commands []string
			want     string
		}{
			{kv.ErrUnserved, 1, []string{incrScript + "k", incrScript + "k", incrScript + "k"}, "1,2,3"},
			{kv.ErrUnserved, 2, append(transaction[:3:3], transaction...), `OK,QUEUED,\[1\],OK,QUEUED,\[2\]`},
			{kv.ErrOutOfMemory, 2, []string{incrScript + "k", incrScript + "k", incrScript + "k"}, "OOM[^,]*,1,2"},
			{kv.ErrOutOfMemory, 1, []string{incrScript + "k", "DEL|k", incrScript + "k", "INCR|k", incrScript + "k"}, "(OOM[^,]*,0|1,1),1,2,3"},
			{kv.ErrUncertain, 1, []string{incrScript + "k", "GET|k", incrScript + "k", "INCR|k"},
				"UNCERTAIN[^,]*,(CLUSTERDOWN.*,UNCERTAIN.*,UNCERTAIN.*|.nil.,1,2)"},
			{kv.ErrUncertain, 1, []string{incrScript + "k", "EVAL|return redis.call('get', KEYS[1])|1|k"}, "UNCERTAIN[^,]*,(CLUSTERDOWN.*|.nil.)"},
		} {
			p.do("DEL", "k")
			g.refuseWith(x.failure, x.refusals)
			if got := strings.Join(p.pipeline(x.commands...), ","); !regexp.MustCompile("^" + x.want + "$").MatchString(got) {
				t.Errorf("after %s: %s instead of %s", x.failure, got, x.want)
			}
		}
	})
}

// Scripts on single slots succeed at whichever moment the cluster is divided.
func TestPipelinedScriptsWhileTheClusterIsDivided(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := serveGroups(t, l, redisserver.Options{}, newFakeGroup(1))
	p := w.dial(t)
	for calls := range int64(12) {
		w.node.dividesAt.Store(w.node.undividedCalls.Load() + calls + 1)
		fmt.Fprint(p, "EVAL \"return redis.call('incr', KEYS[1])\" 1 a\r\nEVAL \"return redis.call('incr', KEYS[1])\" 1 b\r\n")
		p.want(fmt.Sprint(calls + 1))
		p.want(fmt.Sprint(calls + 1))
	}
}

// At the moment when the cluster is divided, the group refuses transactions on several slots. They run again, but not
// after a later command of their pipeline.
func TestPipelinedTransactionsWhileTheClusterIsDivided(t *testing.T) {
	cluster, g := new(startingCluster), newFakeGroup(1)
	cluster.level.Store(8)
	p := serveStandalone(t, cluster, g).dial(t)
	g.refuseWith(kv.ErrCrossSlot, 1)
	if got := p.pipeline("MULTI", "MSET|a|0|b|0", "EXEC", "PING"); got[2] != "[OK]" {
		t.Errorf("after CROSSSLOT: %q", got)
	}
	g.refuse(1)
	got := p.pipeline("MULTI", "SET|a|1", "SET|b|1", "EXEC", "SET|b|2")
	if b := p.pipeline("GET|b")[0]; b != "2" {
		t.Errorf("b is %s after %q", b, got)
	}
}

// At the Redis port the groups of a pipeline work side by side, also next to a script.
func TestScriptDoesNotSerializeTheGroupsOfAPipeline(t *testing.T) {
	const script, writes = "EVAL return 1 k1\r\n", "SET k0 v\r\nSET k1 v\r\n"
	for _, pipeline := range []string{script + writes, writes + script} {
		eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
			w.of("k0").hold()
			defer w.of("k0").release()
			fmt.Fprint(w.dial(t), pipeline)
			eventually(t, "the other group gets its write", func() bool { return w.of("k1").proposed.Load() > 0 })
		})
	}
}

// The cost of EXPIRE depends on the script's writes, and in none of these cases can the transactions share its workspace.
func TestTransactionsBehindScriptShareProposals(t *testing.T) {
	old, contended := newFakeGroup(1), newFakeGroup(1)
	old.old = true
	contended.hot.Store(true)
	for name, groups := range map[string][]*fakeGroup{"divided": {newFakeGroup(1), newFakeGroup(2)}, "old": {old}, "contended": {contended}} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		commands := []string{incrScript + "a"}
		for i := range 40 {
			commands = append(commands, "MULTI", fmt.Sprint("INCR|", i), fmt.Sprintf("EXPIRE|%d|60", i), "EXEC")
		}
		replies := strings.Join(serveGroups(t, l, redisserver.Options{}, groups...).dial(t).pipeline(commands...), " ")
		if entries := groups[0].proposed.Load(); entries > 8 || replies != "1"+strings.Repeat(" OK QUEUED QUEUED [1 1]", 40) {
			t.Errorf("%s: %d entries for %.100s", name, entries, replies)
		}
	}
}
