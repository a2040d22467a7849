package check

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"raftkv/kv/verify/history"
	"raftkv/shard"
)

// window is a stretch of a run with keys of its own, and what was seen of them. Its
// methods may be called from any goroutine.
type window struct {
	number int
	tags   []*tag

	collections []*collection // of the workload optimistic

	transactions *transactionKeys // nil without transactional workloads
	spare        []*tag           // that only these use

	mu   sync.Mutex
	ops  []history.Operation
	busy sync.WaitGroup // operations under way
	left bool
}

// tag is a set of keys in one slot, but for the stamp if the cluster takes keys of several in a transaction.
type tag struct {
	apart  bool
	name   string
	slot   uint16
	tokens atomic.Int64 // that were to be appended
	leases atomic.Int64 // sets with a deadline that were to be
	held   atomic.Int64 // tokens that holders of the lock were to append
	outage outage
	extra  extraKeys
}

// maxTokens is how many tokens one list gets: its value is in each read of it.
const maxTokens = 60

// maxLeases bounds the deadlines in a set of keys: each is an operation that may
// happen at any of many moments, and the judge tries them.
const maxLeases = 40

func newWindow(seed uint64, number, keys int, apart bool) *window {
	w := &window{number: number}
	for i := range keys {
		w.tags = append(w.tags, newTag(seed, number, i, apart))
	}
	return w
}

func newTag(seed uint64, window, index int, apart bool) *tag {
	name := fmt.Sprintf("check:{%x-%d-%d}:", seed, window, index)
	return &tag{apart: apart, name: name, slot: shard.Slot([]byte(name))}
}

func (t *tag) register() string { return t.name + "register" }
func (t *tag) counter() string  { return t.name + "counter" }
func (t *tag) lease() string    { return t.name + "lease" }
func (t *tag) queue() string    { return t.name + "queue" + history.InList }
func (t *tag) fields() string   { return t.name + "fields" + history.InHash }
func (t *tag) members() string  { return t.name + "members" + history.InSet }
func (t *tag) scores() string   { return t.name + "scores" + history.InSortedSet }
func (t *tag) stream() string   { return t.name + "log" + history.InStream }

// stamp tells who counted last, by EXEC.
func (t *tag) stamp() string {
	if t.apart {
		return strings.Replace(t.name, "{", "{stamp-", 1) + "stamp"
	}
	return t.name + "stamp"
}

func (t *tag) diary() string { return t.name + "diary" } // what holders of the lock append

// lock names the lock whose holders may write: its key is in the slot of the others.
func (t *tag) lock() string {
	_, name, _ := strings.Cut(t.name, "{")
	name, _, _ = strings.Cut(name, "}")
	return name
}

// list returns the list that the next token belongs to.
func (t *tag) list() string { return fmt.Sprint(t.name, "list", t.tokens.Load()/maxTokens) }

// lists lists all lists that may hold something.
func (t *tag) lists() (out []string) {
	for i := range t.tokens.Load()/maxTokens + 1 {
		out = append(out, fmt.Sprint(t.name, "list", i))
	}
	return out
}

func (t *tag) keys() []string {
	return append(t.lists(), t.register(), t.counter(), t.stamp(), t.lease(), t.diary(), t.queue(), t.fields(), t.members(), t.scores(), t.stream())
}

// enter tells the window that an operation on it begins; false: all are to leave.
func (w *window) enter() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.left {
		w.busy.Add(1)
	}
	return !w.left
}

// leave is enter's end.
func (w *window) leave() { w.busy.Done() }

// close waits until the operations on the window are over; no more begin.
func (w *window) close() {
	w.mu.Lock()
	w.left = true
	w.mu.Unlock()
	w.busy.Wait()
}

func (w *window) record(o history.Operation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ops = append(w.ops, o)
}
