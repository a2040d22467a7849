package budget

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

type client struct{ expelled bool }

func (c *client) Expel() { c.expelled = true }

// full returns a budget with 2 MiB for input, in which large requests have taken all that they may.
func full(t *testing.T) (b *Budget, inShare, overdrawn *Account) {
	t.Helper()
	b = New(8 * mib)
	inShare, overdrawn = b.Open(new(client)), b.Open(new(client))
	if !inShare.TrySpare(Input, 2*mib*7/8) || overdrawn.TrySpare(Input, mib) || !overdrawn.Try(Input, 100*mib) {
		t.Fatalf("usage %+v", b.Usage())
	}
	return b, inShare, overdrawn
}

func TestSmallAmountsAreNotCounted(t *testing.T) {
	b, _, _ := full(t)
	before := b.Usage()
	if a := b.Open(nil); !a.TrySpare(Input, Free) || b.Usage() != before {
		t.Errorf("usage %+v, was %+v", b.Usage(), before)
	}
}

func TestOverdraftGoesInOrderAndModestRequestsPass(t *testing.T) {
	b, inShare, overdrawn := full(t)
	var granted string
	request := func(name string, bytes int64) *Request {
		return b.Open(nil).Request(Input, bytes, func() { granted += name })
	}
	withdrawn := request("x", 50*mib)
	request("a", 50*mib)
	request("b", 40*mib)
	request("c", mib)
	excess := b.Open(nil)
	excess.Set(Input, 10*mib)
	if modest := b.Open(nil); modest.TrySpare(Input, 2*Free) || !modest.Try(Input, 2*Free) {
		t.Error("a modest request must pass, unless it can do with less")
	}
	inShare.Close()
	excess.Close()
	if withdrawn.End() {
		t.Error("a withdrawn request was granted")
	}
	overdrawn.Close()
	if u := b.Usage(); granted != "ca" || u.Waiting != 1 || u.Total() != 51*mib+2*Free {
		t.Errorf("granted %q, usage %+v", granted, u)
	}
}

func TestOverdraftNeverWaits(t *testing.T) {
	b, inShare, overdrawn := full(t)
	b.Open(nil).Set(Replies, 3*mib)
	b.Open(nil).Set(Replies, 3*mib)
	if inShare.Request(Input, 3*mib, func() {}) == nil || inShare.Try(Replies, mib) {
		t.Error("there is a second overdraft")
	}
	if !overdrawn.Try(Input, 200*mib) || overdrawn.Request(Replies, mib, nil) != nil {
		t.Error("the overdraft waits")
	}
}

func TestFewBuildAtOnce(t *testing.T) {
	b := New(1 << 30)
	first := b.Open(nil)
	first.RequestBuild(Replies, mib, nil)
	for range b.maxBuilders - 1 {
		b.Open(nil).RequestBuild(Replies, mib, nil)
	}
	woken := false
	if b.Open(nil).RequestBuild(Replies, mib, func() { woken = true }) == nil {
		t.Fatal("one more builds")
	}
	first.EndBuild(Replies, 5*mib)
	if got, want := b.Usage().Total(), int64(b.maxBuilders+5)*mib; !woken || got != want {
		t.Errorf("woken: %v, %d bytes, want %d", woken, got, want)
	}
}

func TestStalledClientIsClosedOnlyWhileOthersWaitForItsKind(t *testing.T) {
	b, stalled, busy := full(t)
	reader := b.Open(new(client))
	reader.Set(Replies, mib)
	reader.Stall()
	stalled.Stall()
	later := time.Now().Add(2 * StallTimeout)
	if b.CloseStalled(later) != 0 {
		t.Error("a client is closed while nobody waits")
	}
	b.Open(nil).Request(Input, mib, func() {})
	if b.CloseStalled(time.Now()) != 0 {
		t.Error("a client is closed at once")
	}
	b.CloseStalled(later)
	for a, want := range map[*Account]bool{stalled: true, busy: false, reader: false} {
		if got := a.client.(*client).expelled; got != want {
			t.Errorf("the holder of %d bytes of input is closed: %v", a.Held(Input), got)
		}
	}
}

func TestMessageCountsOnce(t *testing.T) {
	b, m := New(8*mib), &Message{Bytes: make([]byte, 3*mib)}
	receivers := make([]*Account, 100)
	for i := range receivers {
		receivers[i] = b.Open(nil)
		receivers[i].Enqueue(m)
	}
	if used := b.Usage().Total(); used < 3*mib || used > 3*mib+4<<10 || m.Delayed { // no receiver was behind
		t.Errorf("%d bytes, delayed: %v", used, m.Delayed)
	}
	woken := false
	b.Open(nil).RequestPublish(func() { woken = true })
	for _, a := range receivers {
		if woken {
			t.Fatal("the publisher goes on too early")
		}
		a.Dequeue(m)
	}
	if u := b.Usage(); !woken || u.Total() != 0 {
		t.Errorf("woken: %v, usage %+v", woken, u)
	}
}

func TestSlowReceiversOfSeveralChannelsAreRefused(t *testing.T) {
	b, payload := New(256*mib), make([]byte, mib)
	receivers := []*Account{b.Open(nil), b.Open(nil), b.Open(nil)}
	for i := 0; receivers[i%3].Enqueue(&Message{Bytes: payload}); i++ {
		if b.Usage().Total() > b.MaxPushes()+2*mib {
			t.Fatal("each receiver may have twice the share")
		}
	}
}

func TestOverflowRefusesOnlyReceiversThatStallOrAreFarBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(8 * mib)
		slow, stalled, fast := b.Open(nil), b.Open(nil), b.Open(nil)
		stalled.Enqueue(&Message{Bytes: make([]byte, 2*Free)})
		stalled.Stall()
		time.Sleep(time.Second)
		for slow.Enqueue(&Message{Bytes: make([]byte, mib)}) {
			if b.Usage().Total() > b.MaxPushes()+2*mib {
				t.Fatal("there is no limit")
			}
		}
		if stalled.Enqueue(&Message{Bytes: []byte("x")}) {
			t.Error("a stalled receiver gets more")
		}
		for range 3 {
			if !fast.Enqueue(&Message{Bytes: make([]byte, mib)}) {
				t.Fatal("a receiver is refused for another one's backlog")
			}
		}
	})
}

// Accounts grow step by step while they hold credit. All must finish, within the share and one overdraft.
func TestGrowingAccountsDoNotDeadlock(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			const most = 8 * mib
			b := New(8 * mib)
			var all sync.WaitGroup
			var input atomic.Int64
			for i := range uint64(50) {
				all.Go(func() {
					random, a, held := rand.New(rand.NewPCG(seed, i)), b.Open(nil), int64(0)
					defer a.Close()
					for range 1 + random.IntN(8) {
						more := 2*Free + random.Int64N(most/8-2*Free)
						held += more
						a.Acquire(context.Background(), Input, held)
						if now := input.Add(more); now > 2*mib+most {
							t.Errorf("seed %d: %d bytes are in use", seed, now)
						}
						time.Sleep(time.Duration(random.IntN(10)))
					}
					a.Acquire(context.Background(), Replies, random.Int64N(most))
					time.Sleep(time.Duration(random.IntN(10)))
					input.Add(-held)
				})
			}
			all.Wait()
			if u := b.Usage(); u.Total() != 0 || u.Waiting != 0 || len(b.holders) != 0 {
				t.Errorf("seed %d: usage %+v with %d holders", seed, u, len(b.holders))
			}
		})
	}
}
