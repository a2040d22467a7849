package check

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/verify/history"
)

// The workload bank transfers amounts between accounts and reads all of them at once, for history.CheckBalances. The
// workload rename is a bank with one unit: the token, which RENAME moves between two keys. A key without it is missing,
// and a node may treat missing keys differently from changed ones.
//
// Half of the bank's scripts and reads also use leases: lists that expire within milliseconds, and so often in the middle
// of a transaction. The history has none of that. A script that finds a damaged lease fails, which is a wrong answer.

const (
	bankAccounts   = 6
	openingBalance = 100
	maxTransfer    = 30
	maxLeaseMS     = 60
)

// transferScript moves ARGV[1] from KEYS[1] to KEYS[2] if that much is there. It returns 1 if so.
//
// Further keys are leases. It creates them for ARGV[2] ms, or appends to them, and extends them if that number is even. An
// effect that ran on a lease after its expiry would leave it without its deadline or its first element.
const transferScript = `for i = 3, #KEYS do
  local ttl = redis.call('PTTL', KEYS[i])
  if ttl == -1 or ttl >= 0 and redis.call('LINDEX', KEYS[i], 0) ~= 'first' then
    return redis.error_reply('ERR the lease ' .. KEYS[i] .. ' has lost its deadline or its first element')
  end
  redis.call('RPUSH', KEYS[i], ttl == -2 and 'first' or 'next')
  if ttl == -2 or ARGV[2] % 2 == 0 then redis.call('PEXPIRE', KEYS[i], ARGV[2]) end
end
local amount = tonumber(ARGV[1])
local from, to = tonumber(redis.call('GET', KEYS[1])), tonumber(redis.call('GET', KEYS[2]))
if from < amount then return 0 end
redis.call('SET', KEYS[1], from - amount)
redis.call('SET', KEYS[2], to + amount)
return 1`

const auditScript = `return redis.call('MGET', unpack(KEYS))`

// bank is a set of accounts with a constant total.
type bank struct {
	accounts []string
	leases   []string
	opening  []history.Step // sent as one MSETNX. One of its keys stays, so a late or repeated one changes nothing
	opened   atomic.Bool
}

func newBank(tags []*tag) *bank {
	b := new(bank)
	for i, t := range tags {
		b.leases = append(b.leases, t.extraKey(fmt.Sprint("lease-", i), false))
	}
	for i := range bankAccounts {
		key := tags[i%len(tags)].extraKey(fmt.Sprint(i, history.Account), false)
		b.accounts = append(b.accounts, key)
		b.opening = append(b.opening, history.Step{Kind: history.Set, Key: key, Value: strconv.Itoa(openingBalance)})
	}
	return b
}

func newToken(here, there *tag) *bank {
	b := &bank{accounts: []string{here.extraKey("token-a"+history.Account, false), there.extraKey("token-b"+history.Account, false)}}
	b.opening = []history.Step{
		{Kind: history.Set, Key: b.accounts[0], Value: "1"},
		{Kind: history.Set, Key: here.extraKey("token-issued"+history.Account, false), Value: "1"},
	}
	return b
}

func (b *bank) reads() (steps []history.Step) {
	for _, key := range b.accounts {
		steps = append(steps, history.Step{Kind: history.Get, Key: key})
	}
	return steps
}

func (b *bank) mget() []string { return append([]string{"MGET"}, b.accounts...) }

// transfer returns the steps that move an amount between two accounts, by their indexes.
func (b *bank) transfer(from, to int, amount int64) []history.Step {
	return []history.Step{
		{Kind: history.Add, Key: b.accounts[from], Number: -amount},
		{Kind: history.Add, Key: b.accounts[to], Number: amount},
	}
}

// useBank is a round of the workload bank.
func (c *standaloneClient) useBank(ctx context.Context, w *window) {
	c.bankRound(ctx, w, w.transactions.bank, c.transfer)
}

// useToken is a round of the workload rename.
func (c *standaloneClient) useToken(ctx context.Context, w *window) {
	c.bankRound(ctx, w, w.transactions.token, c.rename)
}

func (c *standaloneClient) bankRound(ctx context.Context, w *window, b *bank, write func(*window, *standaloneConn, *bank)) {
	switch l := c.transactionConn(ctx); {
	case l == nil:
	case !b.opened.Load():
		c.open(w, l, b)
	case c.rnd.IntN(100) < readShare:
		c.audit(w, l, b)
	default:
		write(w, l, b)
	}
}

// open creates the accounts. Clients repeat it until one has a reply.
func (c *standaloneClient) open(w *window, l *standaloneConn, b *bank) {
	words := []string{"MSETNX"}
	for _, s := range b.opening {
		words = append(words, s.Key, s.Value)
	}
	o := c.beginSteps(l, b.opening, "open")
	if c.succeeded(w, &o, c.request(w, l, &o, words)) && !b.opened.Swap(true) {
		w.record(o)
	}
}

// audit reads all accounts.
func (c *standaloneClient) audit(w *window, l *standaloneConn, b *bank) {
	leases := c.someLeases(b)
	o, words := c.beginSteps(l, b.reads(), "mget"), [][]string{append(b.mget(), leases...)}
	switch c.rnd.IntN(6) {
	case 0:
		o.Note, words, leases = "multi", commands(&o), nil
	case 1:
		o.Note, words = "script", [][]string{script("EVAL_RO", auditScript, slices.Concat(b.accounts, leases))}
	}
	if reply, ok := c.commit(w, l, &o, words...); ok {
		c.run.recordReplies(w, &o, reply.Elems[:max(len(reply.Elems)-len(leases), 0)])
	}
}

// someLeases returns none of the bank's leases, or some of them.
func (c *standaloneClient) someLeases(b *bank) []string {
	if len(b.leases) == 0 || c.rnd.IntN(2) == 0 {
		return nil
	}
	return b.leases[c.rnd.IntN(len(b.leases)):]
}

// randomTransfer returns the indexes of two accounts, and an amount.
func (c *standaloneClient) randomTransfer() (from, to int, amount int64) {
	from = c.rnd.IntN(bankAccounts)
	return from, (from + 1 + c.rnd.IntN(bankAccounts-1)) % bankAccounts, 1 + c.rnd.Int64N(maxTransfer)
}

// scriptedTransfer returns a call of transferScript.
func (c *standaloneClient) scriptedTransfer(w *window, l *standaloneConn, b *bank) pipelined {
	from, to, amount := c.randomTransfer()
	o := c.beginSteps(l, b.transfer(from, to, amount), "script")
	keys := append(keysOf(o.Steps), c.someLeases(b)...)
	call := script("EVAL", transferScript, keys, fmt.Sprint(amount), fmt.Sprint(1+c.rnd.IntN(maxLeaseMS)))
	return pipelined{&o, [][]string{call}, func(reply *kv.Reply) {
		o.Aborted = reply.Int == 0
		w.record(o)
	}}
}

// transfer moves an amount by a script, or by WATCH and MULTI. Both write balances that they computed from a read.
func (c *standaloneClient) transfer(w *window, l *standaloneConn, b *bank) {
	if c.rnd.IntN(2) == 0 {
		c.commitSome(w, l, func() pipelined { return c.scriptedTransfer(w, l, b) })
		return
	}
	from, to, amount := c.randomTransfer()
	o := c.beginSteps(l, b.transfer(from, to, amount), "watch")
	keys := keysOf(o.Steps)
	read := c.beginSteps(l, b.reads(), "watch")
	replies := c.watchAndRead(w, l, &read, keys, b.mget())
	if replies == nil {
		return
	}
	c.run.answered()
	read.Return = c.run.now()
	c.run.recordReplies(w, &read, replies[0].Elems)
	source, _ := strconv.ParseInt(read.Steps[from].Got, 10, 64) // the checker reports a balance that is no number
	target, _ := strconv.ParseInt(read.Steps[to].Got, 10, 64)
	if source < amount {
		c.unwatch(l)
		return
	}
	writes := [][]string{{"SET", keys[0], fmt.Sprint(source - amount)}, {"SET", keys[1], fmt.Sprint(target + amount)}}
	if _, ok := c.commit(w, l, &o, together(writes)...); ok {
		w.record(o)
	}
}

// rename tries to move the token in a random direction.
func (c *standaloneClient) rename(w *window, l *standaloneConn, b *bank) {
	from := c.rnd.IntN(2)
	o := c.beginSteps(l, b.transfer(from, 1-from, 1), "rename")
	replies := c.request(w, l, &o, append([]string{"RENAME"}, keysOf(o.Steps)...))
	if isError(replies[0]) && string(replies[0].Str) == "ERR no such key" {
		c.run.answered()
	} else if c.succeeded(w, &o, replies) {
		w.record(o)
	}
}

// readBanks adds a last read of all accounts to a window that all clients have left.
func (r *run) readBanks(ctx context.Context, w *window) (complete bool) {
	if w.transactions == nil {
		return true
	}
	k := r.newStandaloneKeeper()
	defer k.close()
	for _, b := range []*bank{w.transactions.bank, w.transactions.token} {
		if !b.opened.Load() {
			continue
		}
		o := history.Operation{Client: k.id, Note: Final, Call: r.now(), Steps: b.reads()}
		reply, node, err := k.until(ctx, b.mget()...)
		if err != nil || reply.Kind != kv.Array {
			return false
		}
		o.Node, o.At, o.Return = node, o.Call, r.now()
		r.recordReplies(w, &o, reply.Elems)
	}
	return true
}
