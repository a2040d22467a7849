package livecheck

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/verify/history"
	"raftkv/shard"
)

// Prefix begins all keys of the traffic.
const Prefix = "raftkv:traffic:"

// keys is how many keys the clients share: few, so that they meet.
const keys = 8

// key is a key, and the judge of what clients see of it. Its methods may be called from
// any goroutine.
type key struct {
	load *load
	name string // for people: a
	real string
	slot uint16

	home     atomic.Pointer[string] // the address of the node that seems to lead
	answered atomic.Int64           // when somebody was who asked there, in ns since the load began

	mu    sync.Mutex
	judge *history.Register
	doubt *doubt
}

// doubt is a wrong answer of which more must be known: whether the write is lost that it
// does not show, or others see it. Nobody writes to the key meanwhile.
type doubt struct {
	wrong       *history.Contradiction
	since       int64
	same, other int // answers of leaders since then: the same value again, and another one
}

const (
	// doubtFor is how long a doubt lasts. A write that seems to be lost gets more time: a new
	// leader may only not know yet that it was committed.
	doubtFor  = 150 * time.Millisecond
	doubtLost = 500 * time.Millisecond
	// calm is how long nothing else is doubted: people want to read what was wrong, and
	// clients have to write.
	calm = 2 * time.Second
)

// lost tells whether all who asked since then got the same answer.
func (d *doubt) lost() bool { return d.same > 0 && d.other == 0 }

// newKey makes the key of a number. All keys lie evenly over the slots, so that each
// group should have some. home is who is asked first.
func newKey(l *load, identity uint32, number int, home string) *key {
	k := &key{load: l, name: string(rune('a' + number))}
	for try := 0; k.real == "" || int(k.slot)*keys/shard.Slots != number; try++ {
		k.real = fmt.Sprintf("%s%08x:%s%d", Prefix, identity, k.name, try)
		k.slot = shard.Slot([]byte(k.real))
	}
	k.judge = history.NewRegister(k.name)
	k.home.Store(&home)
	return k
}

// write begins a write, unless the key is doubted.
func (k *key) write(client int) (o history.Operation, ok bool) {
	now := k.load.now()
	k.settle(now)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.doubt != nil {
		return o, false
	}
	return k.judge.Set(client, now), true
}

// read begins a read.
func (k *key) read(client int) history.Operation {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.judge.Get(client, k.load.now())
}

// judged does something with the judge.
func (k *key) judged(do func(*history.Register)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	do(k.judge)
}

// learn judges an answer. leads tells that the node was asked because it seems to lead.
func (k *key) learn(o history.Operation, leads bool) {
	if leads {
		k.answered.Store(o.Return)
	}
	k.load.traffic.answers.Add(1)
	k.mu.Lock()
	defer k.mu.Unlock()
	wrong := k.judge.Answered(o)
	if d := k.doubt; d != nil && leads && o.Call > d.wrong.Wrong.Return {
		if o.Steps[0].Got == d.wrong.Wrong.Steps[0].Got {
			d.same++
		} else {
			d.other++
		}
	}
	if wrong == nil || !k.load.mayDoubt(o.Return) {
		return
	}
	k.doubt = &doubt{wrong: wrong, since: o.Return}
	k.load.doubted.Store(k)
}

// settle ends a doubt that has lasted long enough, and tells what was wrong.
func (k *key) settle(now int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.doubt
	if d == nil || now-d.since < int64(doubtFor) || d.lost() && now-d.since < int64(doubtLost) {
		return
	}
	k.doubt = nil
	k.load.doubted.CompareAndSwap(k, nil)
	k.load.publish(explain(d.wrong, d.lost()), d.wrong.Wrong.Return)
}
