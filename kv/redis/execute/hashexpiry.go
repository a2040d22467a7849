package execute

import (
	"bytes"
	"math/rand/v2"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/rdb"
	"raftkv/kv/redis/store"
)

// hash is a hash as clients see it: it hides expired fields that store.ExpireFields has not removed yet.
type hash struct {
	handle
	ctx *Ctx
}

func (c *Ctx) hash(key []byte) (hash, kv.ReplyError) {
	h, err := c.openKey(key, store.Hash)
	return hash{h, c}, err
}

// noteValidUntil records that the result of the command depends on a deadline, if that is in the future.
func (h *hash) noteValidUntil(at int64) { h.ctx.DependsOn(at) }

func (h *hash) isExpired(at int64) bool { return at != 0 && at <= h.store.Clock() }

// deadline returns the deadline of a field, which may have passed.
func (h *hash) deadline(name []byte) int64 {
	at := h.Deadline(name)
	h.noteValidUntil(at)
	if h.isExpired(at) && h.ctx.OnExpiredField != nil {
		h.ctx.OnExpiredField(h.key, name, at)
	}
	return at
}

// FieldsOutdated is store.Store.KeyOutdated for the readers of some fields of a hash.
func FieldsOutdated(st *store.Store, key []byte, names [][]byte, at int64) bool {
	it, found := st.Get(key)
	if !found || it.Kind != store.Hash || it.ExpiredAt(at) {
		return found && it.ExpiredAt(at)
	}
	h, _ := (&Ctx{Store: st}).hash(key)
	for _, name := range names {
		if deadline := h.Deadline(name); deadline > st.Clock() && deadline <= at {
			return true
		}
	}
	return false
}

// get returns the value of a field and its deadline.
func (h *hash) get(name []byte) (value []byte, at int64, found bool) {
	if at = h.deadline(name); h.isExpired(at) {
		return nil, 0, false
	}
	value, found = h.Main.Get(name)
	return value, at, found
}

// set sets a field and reports whether it is new. An existing field loses its deadline unless keepDeadline is set.
func (h *hash) set(name, value []byte, keepDeadline bool) (added bool) {
	at := h.deadline(name)
	switch {
	case h.isExpired(at):
		h.remove(name, at) // its position must not depend on whether the store has removed it yet
	case !keepDeadline:
		h.SetDeadline(name, at, 0)
	}
	return h.Main.Put(name, value)
}

func (h *hash) remove(name []byte, at int64) (found bool) {
	h.SetDeadline(name, at, 0)
	_, found = h.Main.Delete(name)
	return found
}

// saveUnexpired is save for a hash in which all remaining fields may have expired.
func (h *hash) saveUnexpired() {
	end := h.LastDeadline()
	if h.noteValidUntil(end); h.isExpired(end) {
		h.Main.Clear()
		h.Index.Clear()
	}
	h.save()
}

// countExpired returns the number of expired fields. It makes the command depend on the next deadline.
func (h *hash) countExpired() int {
	if h.Deadlines() == 0 {
		return 0
	}
	due := h.CountExpired(h.store.Clock())
	next, _ := h.DeadlineAt(due)
	h.noteValidUntil(next)
	return due
}

// Len returns the number of fields.
func (h *hash) Len() int { return h.Main.Len() - h.countExpired() }

// each calls fn for all fields.
func (h *hash) each(fn func(name, value []byte)) {
	isDue := h.expiredFilter()
	h.Main.Ascend(0, func(name, value []byte) bool {
		if !isDue(name) {
			fn(name, value)
		}
		return true
	})
}

// expiredFilter returns a predicate for expired fields. It reads their names once, which is cheaper than a search per
// field.
func (h *hash) expiredFilter() func(name []byte) bool {
	due := h.countExpired()
	if due == 0 {
		return func([]byte) bool { return false }
	}
	names := make(map[string]struct{}, due)
	h.EachExpired(h.store.Clock(), func(name []byte) { names[sharedString(name)] = struct{}{} })
	return func(name []byte) bool {
		_, found := names[string(name)]
		return found
	}
}

// sampler returns a function that draws a random unexpired field. Fields with a deadline come from the index. The
// others are found by rejection sampling, until that would cost more than listing them.
func (h *hash) sampler(numbers *rand.Rand) func() (name, value []byte) {
	due := h.countExpired()
	timed, lasting := h.Deadlines()-due, h.Main.Len()-h.Deadlines()
	tries := h.Main.Len() / (4 * readsPerLookup)
	var listed [][2][]byte // the fields without a deadline
	return func() (name, value []byte) {
		if due == 0 {
			return h.Main.At(numbers.IntN(h.Main.Len()))
		}
		if pos := numbers.IntN(timed + lasting); pos < timed {
			_, name = h.DeadlineAt(due + pos)
			value, _ = h.Main.Get(name)
			return name, value
		}
		for ; tries > h.Main.Len()/lasting; tries-- {
			if name, value = h.Main.At(numbers.IntN(h.Main.Len())); h.Deadline(name) == 0 {
				return name, value
			}
		}
		if listed == nil {
			h.each(func(name, value []byte) {
				if timed == 0 || h.Deadline(name) == 0 {
					listed = append(listed, [2][]byte{name, value})
				}
			})
		}
		if len(listed) == 0 { // the hash is damaged
			return nil, nil
		}
		field := listed[numbers.IntN(len(listed))]
		return field[0], field[1]
	}
}

// sampleDistinct calls fn for n distinct random fields. n must be less than Len.
func (h *hash) sampleDistinct(numbers *rand.Rand, n int, fn func(name, value []byte)) {
	if h.countExpired() == 0 {
		for _, pos := range distinctPositions(numbers, h.Main.Len(), n) {
			fn(h.Main.At(pos))
		}
		return
	}
	draw := h.sampler(numbers)
	for seen := make(map[string]bool, n); len(seen) < n; {
		if name, value := draw(); !seen[string(name)] {
			seen[string(name)] = true
			fn(name, value)
		}
	}
}

// fill loads the unexpired fields of an RDB value into a new hash. Of duplicates, the first wins.
func (h *hash) fill(fields []rdb.Element) {
	seen := make(map[string]bool, len(fields))
	h.BuildFields(func(add func(name, value []byte, at int64)) {
		for _, e := range fields {
			if !seen[string(e.Name)] && !h.isExpired(e.ExpireAt) {
				add(e.Name, e.Value, e.ExpireAt)
			}
			seen[string(e.Name)] = true
		}
	})
}

// legacyEquals reports whether the hash has exactly the fields of the chunks, ignoring expired ones.
func (h *hash) legacyEquals(chunks [][]byte) bool {
	same, seen := true, 0
	for _, chunk := range chunks {
		collection.EachField(chunk, func(name, value []byte, at int64) bool {
			if !h.isExpired(at) {
				is, until, found := h.get(name)
				same = same && found && until == at && bytes.Equal(is, value)
				seen++
			}
			return same
		})
	}
	return same && seen == h.Len()
}

// expireFieldCommand returns the command that sets the deadline of a field.
func expireFieldCommand(key, name []byte, at int64) [][]byte {
	return [][]byte{[]byte("HPEXPIREAT"), key, strconv.AppendInt(nil, at, 10), []byte("FIELDS"), []byte("1"), name}
}

// Per-field replies of the expiry commands, besides noExpiry and times.
const (
	noField      = -2
	fieldKept    = 0 // the condition is not met
	fieldChanged = 1
	fieldRemoved = 2 // the time has passed
)

// fieldUnits holds the time unit of each command that sets field deadlines.
var fieldUnits = map[string]expiryUnit{
	"hexpire": {seconds: true}, "hpexpire": {}, "hexpireat": {seconds: true, absolute: true}, "hpexpireat": {absolute: true},
}

// parseNames parses "FIELDS count name...". none is the error for an invalid count.
func parseNames(a [][]byte, none kv.ReplyError) (names [][]byte, err kv.ReplyError) {
	if !command.IsOption(a[0], "fields") {
		return nil, "ERR Mandatory argument FIELDS is missing or not at the right position"
	}
	switch n, ok := parseInt(a[1]); {
	case !ok || n < 1:
		return nil, none
	case n != int64(len(a)-2):
		return nil, "ERR The `numfields` parameter must match the number of arguments"
	}
	return a[2:], ""
}

const errNoFields kv.ReplyError = "ERR Number of fields must be a positive integer"

// eachField replies with one integer per name: noField, or the result of fn for the field and its deadline.
func (h *hash) eachField(names [][]byte, fn func(name []byte, at int64) int64) kv.Reply {
	if !h.ctx.mayReturnElements(len(names)) {
		return kv.Reply{}
	}
	out := kv.Reply{Kind: kv.Array, Elems: make([]kv.Reply, len(names))}
	for i, name := range names {
		out.Elems[i] = kv.IntReply(noField)
		if _, at, found := h.get(name); found {
			out.Elems[i].Int = fn(name, at)
		}
	}
	return out
}

// hExpire executes HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT.
func hExpire(c *Ctx, a [][]byte) kv.Reply {
	h, err := c.hash(a[1])
	if err != "" {
		return err.Reply()
	}
	called := command.Lookup(a[0]).Name
	at, err := c.fieldDeadline(called, a[2], fieldUnits[called])
	if err != "" {
		return err.Reply()
	}
	allows, rest := parseCondition(a[3:], at)
	names, err := parseNames(rest, "ERR Parameter `numFields` should be greater than 0")
	if err != "" {
		return err.Reply()
	}
	changed, passed := false, at <= c.Store.Clock()
	if c.Tentative {
		c.Rewritten = append([][]byte{[]byte("HPEXPIREAT"), a[1], strconv.AppendInt(nil, at, 10)}, a[3:]...)
		if passed { // must also be in the past for a slower clock
			c.Rewritten[2] = []byte("0")
		}
	}
	reply := h.eachField(names, func(name []byte, had int64) int64 {
		if !allows(had) {
			return fieldKept
		}
		if changed = true; passed {
			h.remove(name, had)
			return fieldRemoved
		}
		h.SetDeadline(name, had, at)
		c.Deadlines++
		return fieldChanged
	})
	switch {
	case changed && passed:
		h.saveUnexpired()
	case changed:
		h.save()
	}
	return reply
}

// parseCondition parses an optional NX, XX, GT or LT, and returns a predicate on the current deadline. No deadline
// counts as infinite.
func parseCondition(a [][]byte, at int64) (allows func(had int64) bool, rest [][]byte) {
	switch {
	case command.IsOption(a[0], "nx"):
		return func(had int64) bool { return had == 0 }, a[1:]
	case command.IsOption(a[0], "xx"):
		return func(had int64) bool { return had != 0 }, a[1:]
	case command.IsOption(a[0], "gt"):
		return func(had int64) bool { return had != 0 && at > had }, a[1:]
	case command.IsOption(a[0], "lt"):
		return func(had int64) bool { return had == 0 || at < had }, a[1:]
	}
	return func(int64) bool { return true }, a
}

func hPersist(c *Ctx, a [][]byte) kv.Reply {
	changed := false
	h, reply := c.eachDeadline(a, func(h *hash, name []byte, at int64) int64 {
		h.SetDeadline(name, at, 0)
		changed = true
		return fieldChanged
	})
	if changed {
		h.save()
	}
	return reply
}

// eachDeadline is eachField for the fields that a command names. It calls fn only for those with a deadline.
func (c *Ctx) eachDeadline(a [][]byte, fn func(h *hash, name []byte, at int64) int64) (*hash, kv.Reply) {
	h, err := c.hash(a[1])
	if err != "" {
		return nil, err.Reply()
	}
	names, err := parseNames(a[2:], errNoFields)
	if err != "" {
		return nil, err.Reply()
	}
	return &h, h.eachField(names, func(name []byte, at int64) int64 {
		if at == 0 {
			return noExpiry
		}
		return fn(&h, name, at)
	})
}

func hTTL(c *Ctx, a [][]byte) kv.Reply         { return c.replyFieldTTLs(a, c.now(), 1000) }
func hPTTL(c *Ctx, a [][]byte) kv.Reply        { return c.replyFieldTTLs(a, c.now(), 1) }
func hExpireTime(c *Ctx, a [][]byte) kv.Reply  { return c.replyFieldTTLs(a, 0, 1000) }
func hPExpireTime(c *Ctx, a [][]byte) kv.Reply { return c.replyFieldTTLs(a, 0, 1) }

// replyFieldTTLs replies with the time from since to each deadline, in multiples of unit ms. Unlike for keys, it rounds
// up.
func (c *Ctx) replyFieldTTLs(a [][]byte, since, unit int64) kv.Reply {
	_, reply := c.eachDeadline(a, func(_ *hash, _ []byte, at int64) int64 { return (max(at-since, 0) + unit - 1) / unit })
	return reply
}
