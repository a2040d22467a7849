package execute

import (
	"cmp"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"unsafe"

	"raftkv/kv"
	"raftkv/kv/platform/memory"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

// bulkAdd is the number of members from which SADD bulk-loads a small set. That shapes the tree, so replicas must agree on it.
const bulkAdd = 8192

func sAdd(h handle, a [][]byte) kv.Reply {
	if len(a[2:]) < bulkAdd || h.Main.Large() || h.ctx.Level < agreed.BoundsLevel {
		return changeEach(a[2:], h.Main.Add, h.save)
	}
	added := h.Main.AddAll(a[2:])
	if added > 0 {
		h.save()
	}
	return kv.IntReply(int64(added))
}

func sRem(h handle, a [][]byte) kv.Reply {
	return changeEach(a[2:], func(member []byte) bool {
		_, found := h.Main.Delete(member)
		return found
	}, h.save)
}
func sCard(c *Ctx, a [][]byte) kv.Reply       { return c.size(a[1], store.Set) }
func sIsMember(h handle, a [][]byte) kv.Reply { return kv.BoolInt(h.has(a[2])) }

func sMIsMember(h handle, a [][]byte) kv.Reply {
	return kv.ArrayReply(each(a[2:], func(member []byte) kv.Reply { return kv.BoolInt(h.has(member)) })...)
}

func sMembers(c *Ctx, a [][]byte) kv.Reply { return c.combine(a[1:2], union) }

func sScan(c *Ctx, a [][]byte) kv.Reply {
	o, err := parseScan(a, false)
	if err != "" {
		return err.Reply()
	}
	h, err := c.openKey(a[1], store.Set)
	if err != "" {
		return err.Reply()
	}
	return o.scan(c, &h.Main, func(out []kv.Reply, member, _ []byte) []kv.Reply { return append(out, kv.BulkReply(member)) })
}

func sRandMember(c *Ctx, a [][]byte) kv.Reply {
	return c.randomElements(a, store.Set, "", func(out []kv.Reply, member, _ []byte, _ bool) []kv.Reply { return append(out, kv.BulkReply(member)) })
}

func sPop(c *Ctx, a [][]byte) kv.Reply {
	if len(a) > 3 {
		return command.ErrSyntax.Reply()
	}
	n, err := optionalCount(a)
	if err != "" {
		return err.Reply()
	}
	h, err := c.openKey(a[1], store.Set)
	if err != "" {
		return err.Reply()
	}
	out := kv.Reply{Kind: kv.Set, Elems: []kv.Reply{}}
	if n = min(n, h.Main.Len()); n > 0 {
		if !c.reserve(n) {
			return out
		}
		out.Elems = make([]kv.Reply, 0, n)
		chosen := distinctPositions(h.deterministicRand(), h.Main.Len(), n)
		slices.Sort(chosen)
		for _, pos := range slices.Backward(chosen) {
			member, _ := h.Main.At(pos)
			out.Elems = append(out.Elems, kv.BulkReply(member))
		}
		if n > 1 && !c.mayReturn(&out) {
			return out
		}
		h.Main.DeleteAt(chosen)
		h.save()
	}
	switch {
	case len(a) == 3:
		return out
	case n == 0:
		return kv.Reply{}
	}
	return out.Elems[0]
}

// distinctPositions returns n distinct random positions below size. Its use of the generator must never change:
// replicas have to agree on the result.
func distinctPositions(numbers rand.Source, size, n int) []int {
	below := func(n int) int {
		high, _ := bits.Mul64(numbers.Uint64(), uint64(n))
		return int(high)
	}
	moved := make(map[int]int, n) // a sparse, partial Fisher-Yates shuffle
	at := func(pos int) int {
		if there, is := moved[pos]; is {
			return there
		}
		return pos
	}
	out := make([]int, n)
	for i := range out {
		pos := i + below(size-i)
		out[i] = at(pos)
		moved[pos] = at(i)
	}
	return out
}

func sMove(c *Ctx, a [][]byte) kv.Reply {
	from, err := c.openKey(a[1], store.Set)
	to, err2 := c.openKey(a[2], store.Set)
	there := from.has(a[3])
	switch {
	case err != "" || from.Main.Len() > 0 && err2 != "":
		return cmp.Or(err, err2).Reply()
	case !there:
		return kv.IntReply(0)
	case string(a[1]) == string(a[2]):
		return kv.IntReply(1)
	}
	from.Main.Delete(a[3])
	from.save()
	if to.has(a[3]) && c.Level >= agreed.StreamsLevel { // Put may merge nodes that the stored record refers to. Entries below level 7 did that.
		return kv.IntReply(1)
	}
	if to.Main.Put(a[3], nil) { // otherwise nothing changed, and watchers must not be notified
		to.save()
	}
	return kv.IntReply(1)
}

func (h *handle) has(member []byte) bool {
	if h.Collection == nil {
		return false
	}
	_, found := h.Main.Get(member)
	return found
}

// setOperation is union, intersection or difference.
type setOperation int

const (
	union setOperation = iota
	intersection
	difference
)

func sUnion(c *Ctx, a [][]byte) kv.Reply { return c.combine(a[1:], union) }
func sInter(c *Ctx, a [][]byte) kv.Reply { return c.combine(a[1:], intersection) }
func sDiff(c *Ctx, a [][]byte) kv.Reply  { return c.combine(a[1:], difference) }

func sUnionStore(c *Ctx, a [][]byte) kv.Reply { return c.combineInto(a, union) }
func sInterStore(c *Ctx, a [][]byte) kv.Reply { return c.combineInto(a, intersection) }
func sDiffStore(c *Ctx, a [][]byte) kv.Reply  { return c.combineInto(a, difference) }

func (c *Ctx) combine(keys [][]byte, how setOperation) kv.Reply {
	var members memory.ChunkedSlice[[]byte]
	err := c.eachOf(keys, how, func(member []byte) bool {
		members.Add(member)
		return c.reserve(1)
	})
	if err = cmp.Or(err, c.Refusal); err != "" {
		return err.Reply()
	}
	return kv.Reply{Kind: kv.Set, Elems: each(members.Slice(), kv.BulkReply)}
}

func (c *Ctx) combineInto(a [][]byte, how setOperation) kv.Reply {
	var members memory.ChunkedSlice[[]byte]
	err := c.eachOf(a[2:], how, func(member []byte) bool {
		members.Add(member)
		return c.charge(2*len(member) + setOverhead) // Build sorts a copy
	})
	if err = cmp.Or(err, c.Refusal); err != "" {
		return err.Reply()
	}
	to := c.replace(a[1], store.Set)
	to.Main.Build(func(add func(member, value []byte)) {
		for _, member := range members.Slice() {
			add(member, nil)
		}
	})
	to.save()
	return kv.IntReply(int64(to.Main.Len()))
}

// mayCombine bounds the work of a combination of collections, of which at returns each. The first one is walked, unless
// it is a union. The work of a union or intersection of different keys is bounded by the state, so repeats are limited too.
func (c *Ctx) mayCombine(how setOperation, collections int, at func(i int) *handle) bool {
	work, named := 0, make(map[string]int)
	for i := range collections {
		if how == union {
			work += at(i).Main.Len()
		} else {
			work += at(0).Main.Len()
		}
		if collections <= agreed.MaxRepeats || at(i).Main.Len() == 0 {
			continue
		}
		if named[string(at(i).key)]++; named[string(at(i).key)] > agreed.MaxRepeats {
			return c.refuse(kv.ReplyError(fmt.Sprintf("ERR the command names a key more than %d times; nothing was done, combine fewer keys", agreed.MaxRepeats)))
		}
	}
	return work <= agreed.MaxCombined ||
		c.refuse(kv.ReplyError(fmt.Sprintf("ERR the command would look at %d members, the limit is %d; nothing was done, combine fewer keys", work, agreed.MaxCombined)))
}

// sharedString returns bytes that never change as a string, without a copy.
func sharedString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) } //nolint:gosec // the store's bytes are immutable

// eachOf calls fn for the members of the result of a set operation, until it returns false.
func (c *Ctx) eachOf(keys [][]byte, how setOperation, fn func(member []byte) bool) kv.ReplyError {
	sets := make([]handle, len(keys))
	for i, key := range keys {
		var err kv.ReplyError
		if sets[i], err = c.openKey(key, store.Set); err != "" {
			return err
		}
	}
	if how == intersection { // iterate over the smallest set
		slices.SortStableFunc(sets, func(a, b handle) int { return cmp.Compare(a.Main.Len(), b.Main.Len()) })
	}
	if !c.mayCombine(how, len(sets), func(i int) *handle { return &sets[i] }) {
		return c.Refusal
	}
	if how == union && len(sets) > 1 {
		seen := make(map[string]bool)
		for _, s := range sets {
			more := true
			s.Main.Ascend(0, func(member, _ []byte) bool {
				if !seen[string(member)] {
					seen[sharedString(member)] = true
					more = fn(member)
				}
				return more
			})
			if !more {
				break
			}
		}
		return ""
	}
	sets[0].Main.Ascend(0, func(member, _ []byte) bool {
		for _, other := range sets[1:] {
			if _, found := other.Main.Get(member); found != (how == intersection) {
				return true
			}
		}
		return fn(member)
	})
	return ""
}

func sInterCard(c *Ctx, a [][]byte) kv.Reply {
	keys, rest, err := command.CountedKeys(a, 1)
	if err != "" {
		return err.Reply()
	}
	limit, err := cardLimit(rest)
	if err != "" {
		return err.Reply()
	}
	n := 0
	if err := c.eachOf(keys, intersection, func([]byte) bool {
		n++
		return n != limit
	}); err != "" {
		return err.Reply()
	}
	return kv.IntReply(int64(n))
}

// cardLimit reads the LIMIT of SINTERCARD and ZINTERCARD; 0: none.
func cardLimit(rest [][]byte) (int, kv.ReplyError) {
	limit := 0
	for i := 0; i < len(rest); i += 2 {
		if !command.IsOption(rest[i], "limit") || i+1 >= len(rest) {
			return 0, command.ErrSyntax
		}
		n, ok := parseInt(rest[i+1])
		if !ok || n < 0 {
			return 0, "ERR LIMIT can't be negative"
		}
		limit = int(min(n, maxCount))
	}
	return limit, ""
}
