package fsm

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"raftkv/shard/agreed"
)

// Consecutive commands that add to one collection share its record (execute.Ctx.BeginCommand). The commands of
// transactions do not, so the same commands as transactions are the reference.
func TestRunsOfAdditionsEqualSingleCommands(t *testing.T) {
	for seed := range uint64(8) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		shared, single := listenedMachine(), listenedMachine()
		for entry := range 60 {
			var plain, wrapped [][]byte
			for _, args := range append(shrinkAndGrow("z"), randomRuns(rnd)...) {
				plain = append(plain, cmd(args...))
				wrapped = append(wrapped, cmd(append([]string{"RAFTKV.EXEC", "0", strconv.Itoa(len(args))}, args...)...))
			}
			clock := int64(1000 + 10*entry)
			got, want := shared.apply(Commands, clock, plain...), single.apply(Commands, clock, wrapped...)
			for i := range plain {
				if len(want[i].Elems) != 1 || text(got[i]) != text(want[i].Elems[0]) {
					t.Fatalf("seed %d: %.80q is answered %q, and in a transaction %q", seed, plain[i], text(got[i]), text(want[i]))
				}
			}
			if !bytes.Equal(shared.snapshot(t), single.snapshot(t)) || shared.state.store.Bytes() != single.state.store.Bytes() {
				t.Fatalf("seed %d: the states differ after entry %d", seed, entry)
			}
		}
		if !slices.Equal(shared.opts.Live.(*recordingListener).lines, single.opts.Live.(*recordingListener).lines) {
			t.Fatalf("seed %d: the listeners were notified of different changes", seed)
		}
	}
}

func listenedMachine() *machine {
	m := atLevel(agreed.NewestLevel)
	m.opts.Live = new(recordingListener)
	m.EnableListener()
	return m
}

// shrinkAndGrow returns commands in whose last run a large sorted set becomes a single leaf, and then large again.
func shrinkAndGrow(key string) (commands [][]string) {
	add := func(score, name int) {
		commands = append(commands, []string{"ZADD", key, strconv.Itoa(score), strings.Repeat(strconv.Itoa(name), 1000)})
	}
	for i := range 5 {
		add(i, i)
	}
	commands = append(commands, []string{"ZPOPMAX", key, "3"})
	for i := range 5 {
		add(10+i, i)
	}
	return commands
}

// randomRuns returns runs of additions to a few keys, with other commands on the same key in between.
func randomRuns(rnd *rand.Rand) (commands [][]string) {
	element := func() string {
		n := rnd.IntN(40)
		return strings.Repeat(strconv.Itoa(n), 1+n*n/2) // a few of them make a collection large
	}
	score := func() string { return strconv.Itoa(rnd.IntN(5)) }
	for range 1 + rnd.IntN(4) {
		kind := rnd.IntN(4)
		key := "k" + strconv.Itoa(kind)
		for range 1 + rnd.IntN(30) {
			additions := [][]string{
				{"LPUSH", key, element()}, {"HSET", key, score() + score(), element()}, {"SADD", key, element()},
				{"ZADD", key, score(), element()}, {"rpush", key, element(), element()}, {"ZADD", key, "XX", "no number", element()},
			}
			others := [][]string{
				{"DEL", key}, {"PEXPIRE", key, "25"}, {"RPOP", key, "5"}, {"ZPOPMIN", key, "9"}, {"SPOP", key, "5"}, {"SET", key, "v", "PX", "5"},
				{"HPEXPIRE", key, "25", "FIELDS", "1", score() + score()}, {"COPY", key, "copy", "REPLACE"}, {"HLEN", key},
			}
			switch n := rnd.IntN(150); {
			case n < len(others):
				commands = append(commands, others[n])
			case n < 25:
				commands = append(commands, additions[rnd.IntN(len(additions))])
			default:
				commands = append(commands, additions[kind])
			}
		}
	}
	return commands
}
