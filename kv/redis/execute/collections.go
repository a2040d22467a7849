package execute

import (
	"math/rand/v2"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv"
	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// ErrWrongType is the reply to a command for another type than the key holds.
const ErrWrongType kv.ReplyError = "WRONGTYPE Operation against a key holding the wrong kind of value"

const errNegative kv.ReplyError = "ERR value is out of range, must be positive"

// handle is a key with its open collection, for the duration of one command. Changes take effect with save.
type handle struct {
	*collection.Collection
	ctx      *Ctx
	store    *store.Store
	key      []byte
	kind     store.Kind
	expireAt int64
	version  uint64
	replaced *collection.Collection // the replaced collection, whose nodes save drops
}

// openKey opens the collection of a key. A missing key yields an empty collection.
func (c *Ctx) openKey(key []byte, kind store.Kind) (h handle, err kv.ReplyError) {
	if h = c.run.unsaved; h.Collection != nil { // of this key: see BeginCommand
		if h.kind != kind {
			return handle{}, ErrWrongType
		}
		return h, ""
	}
	it, found := c.Store.GetWithHint(key, c.Hint)
	if found && it.Kind != kind {
		return h, ErrWrongType
	}
	return c.open(key, kind, it), ""
}

func (c *Ctx) openList(key []byte) (handle, kv.ReplyError) { return c.openKey(key, store.List) }
func (c *Ctx) openSet(key []byte) (handle, kv.ReplyError)  { return c.openKey(key, store.Set) }

func (c *Ctx) open(key []byte, kind store.Kind, it store.Item) handle {
	h := handle{ctx: c, store: c.Store, key: key, kind: kind, expireAt: it.ExpireAt, version: it.Version}
	h.Collection = collection.Open(it.Value, kind.Order(), func(id uint64) collection.Storage {
		return c.Store.TreeNodes(store.TreeSlot(shard.Slot(key), it.Value), id)
	})
	return h
}

// Len returns the number of elements in a key, or 0 if it holds another kind.
func (c *Ctx) Len(key []byte, kind store.Kind) int {
	h, err := c.openKey(key, kind)
	if err != "" {
		return 0
	}
	return h.Main.Len()
}

// save writes the collection to its key, or deletes the key if the collection is empty.
func (h *handle) save() {
	if h.postponeSave() {
		return
	}
	if record := h.Record(); record != nil {
		if h.replaced != nil {
			h.replaced.Main.Clear()
			h.replaced.Index.Clear()
		}
		h.store.Keep(h.key, record, h.kind, h.expireAt)
	} else {
		h.store.Delete(h.key)
	}
}

// changeEach calls change for each item, and replies with the number of calls that returned true. It saves only if
// there was one, so that a command without effect leaves the key's version alone.
func changeEach[T any](items []T, change func(T) bool, save func()) kv.Reply {
	n := int64(0)
	for _, item := range items {
		if change(item) {
			n++
		}
	}
	if n > 0 {
		save()
	}
	return kv.IntReply(n)
}

// replace returns an empty collection without a deadline, which replaces the key's value when it is saved. Observers
// see a single change.
func (c *Ctx) replace(key []byte, kind store.Kind) handle {
	h := c.open(key, kind, store.Item{})
	switch it, found := c.Store.Get(key); {
	case !found:
		c.Store.Delete(key) // it may have expired
	case it.Kind != store.String:
		h.replaced = c.open(key, it.Kind, it).Collection
	}
	return h
}

// deterministicRand returns a generator that is the same on all replicas, and differs after each change of the key.
func (h *handle) deterministicRand() *rand.PCG { return rand.NewPCG(h.version, xxhash.Sum64(h.key)) }

// localRand returns a generator for replies that need not be the same on all replicas.
func localRand() *rand.Rand { return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())) }

// optionalCount parses the count of a pop such as LPOP key [count].
func optionalCount(a [][]byte) (int, kv.ReplyError) {
	if len(a) < 3 {
		return 1, ""
	}
	n, ok := parseInt(a[2])
	if !ok || n < 0 {
		return 0, errNegative
	}
	return int(min(n, maxCount)), ""
}

// maxCount exceeds the size of any collection.
const maxCount = 1 << 40

// positions converts inclusive Redis indexes, where negative ones count from the end, to the range [from, to).
func positions(start, stop int64, n int) (from, to int) {
	clip := func(i int64) int {
		if i < 0 {
			i += int64(n)
		}
		return int(max(min(i, int64(n)), -1))
	}
	from, to = max(clip(start), 0), min(clip(stop)+1, n)
	return from, max(to, from)
}

// scanOptions are the options of HSCAN, SSCAN and ZSCAN.
type scanOptions struct {
	cursor   uint64
	count    int
	pattern  []byte
	noValues bool // NOVALUES
	steps    int  // remaining budget for pattern matching
}

// Matching is quadratic for some patterns, and blocks the group's writes. So a scan may take MaxScanSteps, plus
// stepsPerByte for each byte of the elements that it visits.
const (
	MaxScanSteps = 1 << 24
	stepsPerByte = 4
)

func parseScan(a [][]byte, bare bool) (o scanOptions, err kv.ReplyError) {
	o.count, o.steps = 10, MaxScanSteps
	var bad error
	if o.cursor, bad = strconv.ParseUint(string(a[2]), 10, 64); bad != nil {
		return o, "ERR invalid cursor"
	}
	for i := 3; i < len(a); i++ {
		switch {
		case command.IsOption(a[i], "count") && i+1 < len(a):
			i++
			n, ok := parseInt(a[i])
			if !ok {
				return o, command.ErrNotInteger
			}
			if n < 1 {
				return o, command.ErrSyntax
			}
			o.count = int(min(n, maxScanCount))
		case command.IsOption(a[i], "match") && i+1 < len(a):
			i++
			o.pattern = a[i]
		case command.IsOption(a[i], "novalues") && bare:
			o.noValues = true
		default:
			return o, command.ErrSyntax
		}
	}
	return o, command.CheckPattern(o.pattern)
}

// cursorOf returns the position of a key in scan order. Cursors are such positions.
func cursorOf(key []byte) uint64 { return xxhash.Sum64(key) >> (64 - cursorBits) }

const cursorBits = 48

// wants reports whether a key is at or after the cursor and matches the pattern.
func (o *scanOptions) wants(c *Ctx, key []byte) bool {
	if cursorOf(key) < o.cursor {
		return false
	}
	if o.pattern == nil {
		return true
	}
	o.steps += stepsPerKey + stepsPerByte*len(key)
	matches, steps := command.MatchSteps(o.pattern, key, o.steps)
	if o.steps -= steps; o.steps < 0 {
		return c.refuse(errSteps(MaxScanSteps))
	}
	return matches
}

// scan executes HSCAN, SSCAN and ZSCAN, in hash order. As in Redis, a small collection is returned in one reply; if it
// was large when the scan began, only the part from the cursor on.
func (o *scanOptions) scan(c *Ctx, t *collection.Tree, add func(out []kv.Reply, key, value []byte) []kv.Reply) kv.Reply {
	found := kv.Reply{Kind: kv.Array, Elems: []kv.Reply{}}
	next, seen, last, from := uint64(0), 0, uint64(0), 0
	if t.Large() {
		from = t.RankOfHash(o.cursor << (64 - cursorBits))
	}
	t.Ascend(from, func(key, value []byte) bool {
		at := cursorOf(key)
		if t.Large() && seen >= o.count && at != last {
			next = at
			return false
		}
		last = at
		seen++
		if o.wants(c, key) && c.reserve(2) {
			found.Elems = add(found.Elems, key, value)
		}
		return c.Refusal == ""
	})
	return kv.ArrayReply(kv.BulkReply(strconv.AppendUint(nil, next, 10)), found)
}
