//go:build long

package check

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
)

// anomaly is a kind of wrong answer, with the check that must find it.
type anomaly struct {
	workload          check.Workload
	name, keys, check string
	plant             planter
}

// planter changes a history at a place if the result is certainly wrong, whatever the unknown writes did. Otherwise it changes
// nothing and returns false.
type planter func(*place) bool

var anomalies = []anomaly{
	{check.Registers, "stale read", ":register$", check.Linearizable, noted("", staleRead)},
	{check.Proxied, "stale read", ":register$", check.Linearizable, noted("http", staleRead)},
	{check.Followers, "stale read", ":register$", check.Linearizable, noted("any node", staleRead)},
	{check.Registers, "refused write is read", ":register$", check.Linearizable, refusedButRead},
	{check.Swaps, "swap of an old value", ":register$", check.Linearizable, func(p *place) bool { return p.Version == 0 && staleSwap(p) }},
	{check.Versions, "swap of an old version", ":register$", check.Linearizable, func(p *place) bool { return p.Version > 0 && staleSwap(p) }},
	{check.Deadlines, "early expiry", ":lease$", check.Linearizable, earlyExpiry},
	{check.Deadlines, "late expiry", ":lease$", check.Linearizable, lateExpiry},
	{check.Increments, "number returned twice", ":counter$", check.Linearizable, noted("", repeatedNumber)},
	{check.Increments, "final count too low", ":counter$", check.Counters, finalCount(-1)},
	{check.Increments, "final count too high", ":counter$", check.Counters, finalCount(1)},
	{check.Transactions, "stale stamp", ":counter$", check.Linearizable, staleRead},
	{check.Transactions, "EXEC is not isolated", ":counter$", check.Linearizable, interleavedExec},
	{check.Hashes, "number returned twice", `\.hash$`, check.Linearizable, repeatedNumber},
	{check.SortedSets, "number returned twice", `\.zset$`, check.Linearizable, repeatedNumber},
	{check.Optimistic, "lost update", `:(hash|zset|list)-\d+$`, check.Linearizable, repeatedNumber},
	{check.Appends, "lost append", `:list\d+$`, check.Acknowledged, finalToken("")},
	{check.Appends, "token of no client", `:list\d+$`, check.ExactlyOnce, finalToken("$[0.0]")},
	{check.Sessions, "executed twice", `:list\d+$`, check.ExactlyOnce, noted("once", finalToken("$$"))},
	{check.Locks, "earlier holder writes", ":diary$", check.LockOrder, reordered(otherHolder)},
	{check.Lists, "popped twice", `\.list$`, check.Linearizable, deliveredTwice},
	{check.Lists, "element missing in a read", `\.list$`, check.Linearizable, missingInRead},
	{check.Sets, "member missing in a read", `\.set$`, check.Linearizable, missingInRead},
	{check.Sets, "refused write is read", `\.set$`, check.Linearizable, refusedButRead},
	{check.Streams, "delivered twice", `\.stream$`, check.Linearizable, deliveredTwice},
	{check.Streams, "entry missing in a read", `\.stream$`, check.Linearizable, missingInRead},
	{check.Streams, "id returned twice", `\.stream$`, check.Linearizable, repeatedNumber},
	{check.Queues, "delivered twice", `:jobs\.`, check.Jobs, deliveredTwice},
	{check.Queues, "lost with LMOVE", `\.moved$`, check.Jobs, lostJob},
	{check.Queues, "lost with RPOP", `\.popped$`, check.Jobs, lostJob},
	{check.Queues, "early", `:jobs\.`, check.Jobs, earlyJob},
	{check.Queues, "overtaken", `:jobs\.`, check.Jobs, overtakenJob},
	{check.Ordering, "late write", `\.ordered$`, check.ConnectionOrder, reordered(sameConnection)},
	{check.Disconnecting, "taken after a disconnect", `\.abandoned$`, check.Disconnects, finalToken("")},
	{check.ListAppend, "lost append", `\.txn$`, check.Serializable, finalToken("")},
	{check.ListAppend, "aborted read", `\.txn$`, check.Serializable, refusedButRead},
	{check.ListAppend, "two orders", `\.txn$`, check.Serializable, reordered(sameConnection)},
	{check.ListAppend, "stale read", `\.txn$`, check.Serializable, missingInRead},
	{check.ListAppend, "part of a transaction", `\.txn$`, check.Serializable, partialRead},
	{check.Bank, "wrong total", `\d\.account$`, check.Balances, wrongBalances(1, 0)},
	{check.Bank, "negative balance", `\d\.account$`, check.Balances, wrongBalances(-1000, 1000)},
	{check.Bank, "lost transfer", `\d\.account$`, check.Balances, miscounted(-1)},
	{check.Bank, "repeated or refused transfer", `\d\.account$`, check.Balances, miscounted(1)},
	{check.Renames, "two tokens", ":token-", check.Balances, wrongBalances(1, 0)},
	{check.Renames, "lost rename", ":token-", check.Balances, miscounted(-1)},
	{check.Renames, "refused rename is applied", ":token-", check.Balances, miscounted(1)},
}

// place is a step of a history, whose operations are in the order of their calls.
type place struct {
	ops []history.Operation
	op  *history.Operation
	*history.Step
}

func (p *place) acknowledged() bool     { return !p.op.Unknown && !p.op.Aborted }
func (p *place) before(q *place) bool   { return p.acknowledged() && p.op.Return < q.op.Call }
func (p *place) shows(text string) bool { return text != "" && strings.Contains(p.Got, text) }

// last returns the last step on the same key that fits, or nil.
func (p *place) last(fits func(*place) bool) *place {
	q := &place{ops: p.ops}
	for i := range slices.Backward(p.ops) {
		for j := range p.ops[i].Steps {
			q.op, q.Step = &p.ops[i], &p.ops[i].Steps[j]
			if q.Key == p.Key && fits(q) {
				return q
			}
		}
	}
	return nil
}

func (p *place) final() *place {
	return p.last(func(q *place) bool { return q.op.Note == check.Final })
}

func (p *place) previous(kind history.Kind) *place {
	return p.last(func(q *place) bool { return q.Kind == kind && q.before(p) })
}

// overwritten returns the latest value that was certainly replaced before the place, or "".
func (p *place) overwritten() string {
	if newer := p.previous(history.Set); newer != nil {
		if older := newer.previous(history.Set); older != nil {
			return older.Value
		}
	}
	return ""
}

func noted(note string, plant planter) planter {
	return func(p *place) bool { return p.op.Note == note && plant(p) }
}

func staleRead(p *place) bool {
	if p.Kind != history.Get || p.overwritten() == "" {
		return false
	}
	p.Found, p.Got = true, p.overwritten()
	return true
}

func staleSwap(p *place) bool {
	if p.Kind != history.Swap || !p.Found || p.overwritten() == "" {
		return false
	}
	p.Old = p.overwritten()
	return true
}

func refusedButRead(p *place) bool {
	p.op.Aborted = p.last(func(q *place) bool { return q.op != p.op && q.shows(p.Value) }) != nil
	return p.op.Aborted
}

// earlyExpiry hides a value from a read, before the deadline of each value that the key can hold.
func earlyExpiry(p *place) bool {
	set := p.previous(history.Set)
	if p.Kind != history.Get || set == nil || p.last(func(e *place) bool {
		return e.Kind == history.Expire && e.op.Call <= p.op.Return &&
			!p.last(func(q *place) bool { return q.Kind == history.Set && q.Value == e.Value }).before(set)
	}) != nil {
		return false
	}
	p.Found, p.Got = false, ""
	return true
}

// lateExpiry ends the history with a SET, and a read of its value a minute later. No default fault explains that.
func lateExpiry(p *place) bool {
	if p.TTL == 0 {
		return false
	}
	at := p.op.Return + int64(time.Minute)
	read := history.Operation{Call: at, Return: at, Steps: []history.Step{{Kind: history.Get, Key: p.Key, Found: true, Got: p.Value}}}
	p.ops = append(slices.DeleteFunc(slices.Clone(p.ops), func(o history.Operation) bool {
		kind := o.Steps[0].Kind
		return kind == history.Get && o.Return >= p.op.Call || kind == history.Set && o.Call > p.op.Call
	}), read)
	return true
}

func repeatedNumber(p *place) bool {
	earlier := p.previous(p.Kind)
	if p.Kind != history.Incr && p.Kind != history.Append || len(p.op.Steps) > 1 || earlier == nil {
		return false
	}
	p.Number = earlier.Number
	return true
}

// finalCount sets a counter to one less than its acknowledged increments, or to one more than its attempted ones.
func finalCount(beyond int) planter {
	return func(p *place) bool {
		if p.op.Note != check.Final || p.previous(history.Incr) == nil {
			return false
		}
		n := beyond
		for _, o := range p.ops {
			if o.Steps[0].Kind == history.Incr && (!o.Unknown || beyond > 0) {
				n++
			}
		}
		p.Got = strconv.Itoa(n)
		return true
	}
}

func interleavedExec(p *place) bool {
	if len(p.op.Steps) != 3 {
		return false
	}
	p.op.Steps[2].Got = strconv.FormatInt(p.Number+1, 10)
	return true
}

// finalToken replaces an appended token in the last read. $ stands for the token.
func finalToken(with string) planter {
	return func(p *place) bool {
		if p.Kind != history.Append {
			return false
		}
		final := p.final()
		final.Got = strings.Replace(final.Got, p.Value, strings.ReplaceAll(with, "$", p.Value), 1)
		return true
	}
}

func sameConnection(p, q *place) bool { return p.op.Connection == q.op.Connection }
func otherHolder(p, q *place) bool {
	return strings.Split(p.Value, ".")[0] != strings.Split(q.Value, ".")[0]
}

// reordered exchanges the tokens of two successive appends in the last read.
func reordered(fit func(p, q *place) bool) planter {
	return func(p *place) bool {
		q := p.previous(history.Append)
		if p.Kind != history.Append || q == nil || !fit(p, q) {
			return false
		}
		final := p.final()
		final.Got = strings.NewReplacer(p.Value, q.Value, q.Value, p.Value).Replace(final.Got)
		return true
	}
}

func deliveredTwice(p *place) bool {
	earlier := p.previous(p.Kind)
	if p.Kind != history.Pop && p.Kind != history.Take || earlier == nil || !earlier.shows(".") {
		return false
	}
	p.Found, p.Got = earlier.Found, earlier.Got
	return true
}

// missingInRead removes a token from a read that was appended before it and is shown after it.
func missingInRead(p *place) bool {
	added := p.previous(history.Append)
	if p.Kind != history.Get || added == nil || p.last(func(q *place) bool { return p.before(q) && q.shows(added.Value) }) == nil {
		return false
	}
	p.Got = strings.NewReplacer("*"+added.Value, "", added.Value, "").Replace(p.Got)
	p.Found = p.Got != ""
	return true
}

// partialRead adds a read that is concurrent with everything, and shows only the first of a transaction's two appends.
func partialRead(p *place) bool {
	if len(p.op.Steps) < 2 || p.Kind != history.Append || p.op.Steps[1].Kind != history.Append {
		return false
	}
	second := &place{p.ops, p.op, &p.op.Steps[1]}
	with, _, _ := strings.Cut(p.final().Got, p.Value)
	without, _, _ := strings.Cut(second.final().Got, second.Value)
	p.ops = append(p.ops, history.Operation{Return: int64(time.Hour), Steps: []history.Step{
		{Kind: history.Get, Key: p.Key, Found: true, Got: with + p.Value},
		{Kind: history.Get, Key: second.Key, Found: without != "", Got: without},
	}})
	return true
}

// taker returns the take of a push's first job, or nil.
func (p *place) taker() *place {
	if p.Kind != history.Push {
		return nil
	}
	job := strings.Fields(p.Value)[0]
	return p.last(func(q *place) bool { return q.Kind == history.Take && slices.Contains(strings.Fields(q.Got), job) })
}

// lostJob adds a job to a push, if a later job was taken before any pop lost its reply.
func lostJob(p *place) bool {
	earlier, taker := p.previous(history.Push), p.taker()
	if earlier == nil || taker == nil || p.Number+earlier.Number != 0 || p.last(func(q *place) bool {
		return q.Kind == history.Take && q.op.Unknown && !taker.before(q) && strings.HasSuffix(q.Key, history.Popped)
	}) != nil {
		return false
	}
	earlier.Value += " 0.0"
	return true
}

func earlyJob(p *place) bool {
	if p.Number == 0 || p.taker() == nil {
		return false
	}
	p.Number = p.taker().op.Return + 1
	return true
}

// overtakenJob exchanges the jobs of two successive pushes that were taken one after the other.
func overtakenJob(p *place) bool {
	q := p.previous(history.Push)
	if q == nil || p.Number+q.Number != 0 || p.taker() == nil || q.taker() == nil || !q.taker().before(p.taker()) {
		return false
	}
	p.Value, q.Value = q.Value, p.Value
	return true
}

func wrongBalances(errors ...int) planter {
	return func(p *place) bool {
		if p.Kind != history.Get {
			return false
		}
		for i, by := range errors {
			s := &p.op.Steps[i]
			balance, _ := strconv.Atoi(s.Got)
			s.Found, s.Got = true, strconv.Itoa(balance+by)
		}
		return true
	}
}

// miscounted makes the reads show a transfer once more, or once less, than the history has it. Before some later read, no other
// transfers may be able to make up for that.
func miscounted(by int64) planter {
	return func(p *place) bool {
		if p.Kind != history.Add {
			return false
		}
		if p.last(func(read *place) bool {
			return read.Kind == history.Get && p.before(read) && !read.mayHide(by*p.Number)
		}) == nil {
			return false
		}
		if by > 0 {
			p.op.Aborted = true
		} else {
			p.ops = append(p.ops, *p.op)
		}
		return true
	}
}

// mayHide reports whether some of the concurrent and unknown transfers would explain a read of one account with an error.
func (p *place) mayHide(amount int64) bool {
	balance, _ := strconv.ParseInt(p.Got, 10, 64)
	opening, sums := int64(0), []int64{0}
	p.last(func(q *place) bool {
		switch {
		case q.op.Aborted || p.before(q):
		case q.Kind == history.Set:
			opening, _ = strconv.ParseInt(q.Value, 10, 64) // of several attempts, only one opens the account
		case q.before(p):
			balance -= q.Number
		default:
			for _, sum := range sums {
				if !slices.Contains(sums, sum+q.Number) {
					sums = append(sums, sum+q.Number)
				}
			}
		}
		return false
	})
	return slices.Contains(sums, balance-opening+amount)
}
