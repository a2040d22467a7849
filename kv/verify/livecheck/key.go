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

// keyCount is how many keys the clients share: few, so that they meet. Spread rounds it up to a multiple of the groups.
const keyCount = 8

// key is a key with its linearizability checker. It is safe for concurrent use.
type key struct {
	load     *load
	name     string // for people: a
	redisKey string
	slot     uint16

	leaderAddr atomic.Pointer[string] // the address of the node that seems to lead
	answered   atomic.Int64           // the time of the last reply from there, in ns since the load began
	readAt     atomic.Int64           // the start of a recent read from there that has been checked, in the same unit
	// readFrom is the value of leaderAddr at the last read. While the two differ, the key is not written: a new value would hide the
	// loss of the previous one in a failover.
	readFrom atomic.Pointer[string]

	retired atomic.Bool // it has been replaced, and will be deleted; set with mu held

	mu      sync.Mutex
	checker *history.Register
	suspect *suspect
}

// suspect is a violation that is still being classified: a lost write, or a stale read of a write that others see. The
// key is not written meanwhile.
type suspect struct {
	wrong       *history.Contradiction
	since       int64
	same, other int // answers of leaders since then: the same value again, and another one
}

const (
	// confirmTime is how long the classification takes. A write that seems lost gets more time: a new leader may not
	// know yet that it was committed.
	confirmTime     = 150 * time.Millisecond
	confirmLostTime = 500 * time.Millisecond
	// reportInterval is the least time between two violations: the user needs time to read, and clients to write.
	reportInterval = 2 * time.Second
)

// lost reports whether all later reads returned the same stale value.
func (d *suspect) lost() bool { return d.same > 0 && d.other == 0 }

// newKey makes a key in one of the slots, which must not be empty. Its name in Redis differs from those of all earlier keys.
func (l *load) newKey(name string, slots []shard.Range) *key {
	k, home := &key{load: l, name: name, checker: history.NewRegister(name)}, l.home()
	for k.redisKey == "" || !covers(slots, k.slot) {
		l.keysMade++
		k.redisKey = fmt.Sprintf("%s%08x:%s%d", Prefix, l.identity, name, l.keysMade)
		k.slot = shard.Slot([]byte(k.redisKey))
	}
	k.leaderAddr.Store(&home)
	return k
}

// retire ends the checking of the key, and reports a violation that is still being classified.
func (k *key) retire() {
	k.withChecker(func(*history.Register) { k.retired.Store(true) })
	k.resolveSuspect(k.load.now() + int64(confirmLostTime))
}

// write begins a write, unless a violation of the key is being classified.
func (k *key) write(client int) (o history.Operation, ok bool) {
	now := k.load.now()
	k.resolveSuspect(now)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.suspect != nil {
		return o, false
	}
	return k.checker.Set(client, now), true
}

// read begins a read.
func (k *key) read(client int) history.Operation {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.checker.Get(client, k.load.now())
}

// withChecker calls do with the checker locked.
func (k *key) withChecker(do func(*history.Register)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	do(k.checker)
}

// check checks a reply. leads says that it came from the presumed leader.
func (k *key) check(o history.Operation, leads bool) {
	if leads {
		k.answered.Store(o.Return)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.retired.Load() {
		return
	}
	k.load.traffic.answers.Add(1)
	wrong := k.checker.Answered(o)
	if wrong != nil {
		k.load.wrongAt.Store(o.Return)
	}
	if d := k.suspect; d != nil && leads && o.Call > d.wrong.Wrong.Return {
		if o.Steps[0].Got == d.wrong.Wrong.Steps[0].Got {
			d.same++
		} else {
			d.other++
		}
	}
	if wrong == nil || !k.load.mayReport(o.Return) {
		return
	}
	k.suspect = &suspect{wrong: wrong, since: o.Return}
	k.load.suspectKey.Store(k)
}

// resolveSuspect reports the suspected violation once it has been observed for long enough.
func (k *key) resolveSuspect(now int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.suspect
	if d == nil || now-d.since < int64(confirmTime) || d.lost() && now-d.since < int64(confirmLostTime) {
		return
	}
	k.suspect = nil
	k.load.suspectKey.CompareAndSwap(k, nil)
	k.load.report(explain(d.wrong, d.lost()), d.wrong.Wrong.Return)
}
