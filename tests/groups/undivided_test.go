package groups

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// accounts are keys of different slots.
var accounts = []string{"ann", "bob", "cid", "dora", "eve", "fred"}

const money = 100 // of each at first

const transferScript = `
local from, to = tonumber(redis.call('GET', KEYS[1])), tonumber(redis.call('GET', KEYS[2]))
redis.call('MSET', KEYS[1], from - ARGV[1], KEYS[2], to + ARGV[1])
return redis.call('INCR', 'transfers')`

// bank moves money between accounts, by scripts and by transactions.
type bank struct {
	t      *testing.T
	c      *cluster.Cluster
	client *client.Client
	moved  [2]atomic.Int64 // by scripts, and by transactions
}

// Money that is moved between keys of different slots is neither lost nor made, and never missing for a
// reader: in one group, while its leader dies, and while a person divides the cluster. From then on such
// commands are refused. With one group again they are done again.
func TestUndivided(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 1})
	db := c.GoClient(t)
	b := &bank{t: t, c: c, client: db}
	set := []string{"MSET"}
	for _, a := range accounts {
		set = append(set, a, fmt.Sprint(money))
	}
	ctx := cluster.Patient(t)
	if _, err := db.Do(ctx, set...); err != nil {
		t.Fatal(err)
	}

	var clients sync.WaitGroup
	for range 3 {
		clients.Go(func() { b.scripts(ctx) })
		clients.Go(func() { b.transactions(ctx) })
	}
	clients.Go(func() { b.read(ctx) })
	b.goesOn("at first")
	leader := c.Leader()
	if err := c.Kill(leader); err != nil {
		t.Fatal(err)
	}
	b.goesOn("without " + leader)
	c.Launch(leader)

	data := "--data=" + c.Dir()
	if out, err := cluster.Run(t, "group", "add", data); err == nil || !strings.Contains(out, "nothing was changed") {
		t.Errorf("a cluster is divided without --yes: %s", out)
	}
	b.goesOn("undivided still")
	cluster.RunWithRetries(t, "balance", "off", data)
	cluster.Must(t, "group", "add", "--yes", data)
	cluster.Must(t, "slots", "move", "--slots=0-8191", "--to=2", data)
	clients.Wait() // they end once keys of several slots are refused
	b.total("divided")

	cluster.Must(t, "slots", "move", "--slots=0-8191", "--to=1", data)
	cluster.Must(t, "group", "remove", "2", data)
	c.Eventually("keys of several slots are taken again", func() error {
		_, err := db.Do(ctx, append([]string{"MGET"}, accounts...)...)
		return err
	})
	b.total("with one group again")
}

// goesOn waits for more of both sorts.
func (b *bank) goesOn(when string) {
	b.t.Helper()
	before := [2]int64{b.moved[0].Load(), b.moved[1].Load()}
	b.c.Eventually("transfers "+when, func() error {
		if scripts, transactions := b.moved[0].Load()-before[0], b.moved[1].Load()-before[1]; scripts < 20 || transactions < 20 {
			return fmt.Errorf("%d scripts and %d transactions were executed", scripts, transactions)
		}
		return nil
	})
}

// total reads each account by itself.
func (b *bank) total(when string) {
	b.t.Helper()
	sum := 0
	for _, a := range accounts {
		r, err := b.client.Do(cluster.Patient(b.t), "GET", a)
		if err != nil {
			b.t.Fatal(err)
		}
		sum += number(r)
	}
	if sum != money*len(accounts) {
		b.t.Errorf("%s, all have %d, want %d", when, sum, money*len(accounts))
	}
}

func number(r kv.Reply) (n int) {
	_, _ = fmt.Sscan(string(r.Str), &n)
	return n
}

func two() (from, to string) {
	at := rand.Perm(len(accounts))
	return accounts[at[0]], accounts[at[1]]
}

func crossed(err error) bool { return errors.Is(err, kv.ErrCrossSlot) }

func (b *bank) scripts(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(4 * cluster.ThinkTime) { // seldom, or transactions would hardly ever commit
		from, to := two()
		switch _, err := b.client.Eval(ctx, transferScript, []string{from, to}, "1"); {
		case err == nil:
			b.moved[0].Add(1)
		case crossed(err):
			return
		}
	}
}

// read sees that all have the same money together at each moment.
func (b *bank) read(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(cluster.ThinkTime) {
		r, err := b.client.Do(ctx, append([]string{"MGET"}, accounts...)...)
		if crossed(err) {
			return
		}
		sum := 0
		for _, a := range r.Elems {
			sum += number(a)
		}
		if err == nil && sum != money*len(accounts) {
			b.t.Errorf("a reader sees %d, want %d", sum, money*len(accounts))
			return
		}
	}
}

func (b *bank) transactions(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		conn, err := cluster.Dial(b.c.At(b.c.IDs()[n%len(b.c.IDs())]).Redis)
		if err != nil {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		for ; err == nil; time.Sleep(2 * cluster.ThinkTime) {
			err = b.transaction(conn)
		}
		conn.Close()
		if crossed(err) {
			return
		}
	}
}

// transaction moves money unless somebody else does meanwhile.
func (b *bank) transaction(conn *cluster.Conn) error {
	from, to := two()
	do := func(args ...string) (kv.Reply, error) {
		r, err := conn.Do(args...)
		if err == nil && r.Kind == kv.Error {
			err = kv.ReplyError(r.Str)
		}
		return r, err
	}
	if _, err := do("WATCH", from, to); err != nil {
		return err
	}
	has, err := do("MGET", from, to)
	if err != nil {
		return err
	}
	for _, words := range [][]string{
		{"MULTI"}, {"SET", from, fmt.Sprint(number(has.Elems[0]) - 1)}, {"SET", to, fmt.Sprint(number(has.Elems[1]) + 1)},
	} {
		if _, err := do(words...); err != nil {
			return err
		}
	}
	r, err := do("EXEC")
	if err == nil && r.Kind == kv.Array {
		b.moved[1].Add(1)
	}
	return err
}
