package check

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/history"
)

// The workload optimistic increments counters inside collections by reading and writing them: under WATCH, or in a
// script. In the history each success is an Incr that returns the written number, so a lost update is a number that
// comes twice. The write changes no length or count, so a tree keeps its top node.

// The sizes of collections, in elements of padding. A collection becomes a tree at 4 KiB, and a follower runs a
// transaction itself if it reads a collection of more than 256 KiB.
const (
	paddingBytes = 128
	smallSize    = 4
	treeSize     = 64
	largeSize    = 2500
)

// layout is how one type of collection holds the counter and the padding.
type layout struct {
	name        string
	read, write []string // commands without their key
	grow        func(key string, size int) []string
	shrink      func(key string) []string // to smallSize
}

var layouts = []layout{
	{"hash", []string{"HGET", "n"}, []string{"HSET", "n", newValue},
		func(key string, size int) []string { return padded([]string{"HSET", key}, 0, size, "", "1") },
		func(key string) []string { return padded([]string{"HDEL", key}, smallSize, treeSize, "", "") }},
	{"zset", []string{"ZSCORE", "n"}, []string{"ZADD", newValue, "n"},
		func(key string, size int) []string { return padded([]string{"ZADD", key}, 0, size, "1e15", "") },
		func(key string) []string { return padded([]string{"ZREM", key}, smallSize, treeSize, "", "") }},
	{"list", []string{"LINDEX", "0"}, []string{"LSET", "0", newValue},
		func(key string, size int) []string { return padded([]string{"RPUSH", key, "0"}, 0, size, "", "") },
		func(key string) []string { return []string{"LTRIM", key, "0", strconv.Itoa(smallSize)} }},
}

// newValue stands for the number that a command writes.
const newValue = "VALUE"

// padded appends the elements from..to-1 of the padding to a command, each between two words unless they are empty.
func padded(words []string, from, to int, before, after string) []string {
	for i := from; i < to; i++ {
		for _, word := range []string{before, fmt.Sprintf("%0*d", paddingBytes, i), after} {
			if word != "" {
				words = append(words, word)
			}
		}
	}
	return words
}

// collection is a key with a counter. Growing and shrinking leave the counter alone, even if they come late or twice.
type collection struct {
	*layout
	key     string
	size    int // at first. One of treeSize shrinks and grows all the time
	filling sync.Mutex
	filled  atomic.Bool
}

// addCollections gives a window small and changing collections of each type, and a large one.
func (w *window) addCollections() {
	for i := range layouts {
		for _, size := range []int{smallSize, treeSize, largeSize} {
			if size == largeSize && i != w.number%len(layouts) {
				continue
			}
			t := w.tags[len(w.collections)%len(w.tags)]
			w.collections = append(w.collections, &collection{layout: &layouts[i], size: size, key: t.extraKey(fmt.Sprint(layouts[i].name, "-", size), false)})
		}
	}
}

// command makes a command on the collection of its layout's read or write.
func (x *collection) command(form []string, value int64) []string {
	words := []string{form[0], x.key}
	for _, word := range form[1:] {
		words = append(words, strings.Replace(word, newValue, strconv.FormatInt(value, 10), 1))
	}
	return words
}

// script returns the EVAL that increments the counter and returns it.
func (x *collection) script() []string {
	call := func(form []string) string {
		return fmt.Sprintf("redis.call('%s', KEYS[1], '%s')", form[0], strings.Join(form[1:], "', '"))
	}
	write := strings.Replace(call(x.write), "'"+newValue+"'", "n", 1)
	return []string{"EVAL", fmt.Sprintf("local n = tonumber(%s or 0) + 1 %s return n", call(x.read), write), "1", x.key}
}

// recordCounterRead notes the reply to a read in its step, and returns the counter. The 0 of a new list counts as missing.
func recordCounterRead(s *history.Step, reply *kv.Reply) int64 {
	if got := string(reply.Str); got != "" && got != "0" {
		s.Found, s.Got = true, got
	}
	n, _ := strconv.ParseInt(s.Got, 10, 64) // the judge finds anything else
	return n
}

// focusInterval is how long most clients use the same collection, node and form of transaction, so that they meet in one batch.
const focusInterval = 200 * time.Millisecond

// increment is a round of the workload optimistic.
func (c *standaloneClient) increment(ctx context.Context, w *window) {
	choose := c.rnd
	if c.rnd.IntN(4) > 0 {
		choose = rand.New(rand.NewPCG(c.run.config.Seed, uint64(c.run.now()/int64(focusInterval))))
	}
	x := w.collections[choose.IntN(len(w.collections))]
	l := c.connTo(ctx, c.run.plain[choose.IntN(len(c.run.plain))])
	if l == nil {
		return
	}
	timeout := leastPatience + time.Duration(c.rnd.Int64N(int64(mostPatience-leastPatience)))
	switch n := c.rnd.IntN(20); {
	case !x.filled.Load():
		if x.filling.TryLock() {
			defer x.filling.Unlock()
			if !x.filled.Load() && c.resize(l, mostPatience, x.grow(x.key, x.size)) {
				x.filled.Store(true)
			}
		}
	case n == 0 && x.size == treeSize:
		c.resize(l, timeout, x.shrink(x.key))
	case n == 1 && x.size == treeSize:
		c.resize(l, timeout, x.grow(x.key, treeSize))
	case n < 6:
		o := c.begin(l, history.Step{Kind: history.Incr, Key: x.key}, "script")
		if replies := c.exchange(l, timeout, x.script()); c.succeeded(w, &o, replies) {
			o.Answered(&replies[0])
			w.record(o)
		}
	default:
		c.incrementWatched(w, l, x, choose.IntN(3), timeout)
	}
}

// resize sends a command that changes the padding, and reports whether it was executed.
func (c *standaloneClient) resize(l *standaloneConn, timeout time.Duration, words []string) bool {
	return c.exchange(l, timeout, words)[0].Kind != kv.Error
}

// incrementWatched tries WATCH, a read, and a transaction that writes the next number.
func (c *standaloneClient) incrementWatched(w *window, l *standaloneConn, x *collection, form int, timeout time.Duration) {
	read := c.begin(l, history.Step{Kind: history.Get, Key: x.key}, "watch")
	replies := c.exchange(l, timeout, []string{"UNWATCH"}, []string{"WATCH", x.key}, x.command(x.read, 0))
	if !c.succeeded(w, &read, replies[2:]) {
		return
	}
	next := recordCounterRead(&read.Steps[0], &replies[2]) + 1
	w.record(read)
	if replies[1].Kind == kv.Error {
		c.run.missed(nodeclient.Refused)
		return
	}
	// The other command decides whether the transaction is executed in the log, or before it by the node.
	body := [][]string{x.command(x.write, next)}
	switch form {
	case 0:
		body = append(body, x.command(x.read, 0))
	case 1:
		body = append(body, []string{"EVAL", "return 1", "0"})
	}
	o := c.begin(l, history.Step{Kind: history.Incr, Key: x.key, Number: next}, "watch")
	replies = c.exchange(l, timeout, together(body)...)
	if c.succeeded(w, &o, replies) && replies[len(replies)-1].Kind == kv.Array { // else another client came first
		w.record(o)
	}
}

// readCollections adds a last read of each counter to a window that all have left.
func (k *keeper) readCollections(ctx context.Context, w *window) (complete bool) {
	for _, x := range w.collections {
		o := history.Operation{Client: k.id, Note: Final, Call: k.run.now(), Steps: []history.Step{{Kind: history.Get, Key: x.key}}}
		reply, node, err := k.until(ctx, x.command(x.read, 0)...)
		if err != nil {
			return false
		}
		o.Node, o.At, o.Return = node, o.Call, k.run.now()
		recordCounterRead(&o.Steps[0], &reply)
		w.record(o)
	}
	return true
}
