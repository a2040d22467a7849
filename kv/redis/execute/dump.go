package execute

import (
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/rdb"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

func dump(c *Ctx, a [][]byte) kv.Reply {
	it, found := c.Store.Get(a[1])
	if !found {
		return kv.Reply{}
	}
	if it.Kind != store.String {
		if !c.reserve(c.Len(a[1], it.Kind) + 2*int(c.MemoryUsage(a[1], it))/agreed.ElementSize) { // unlike other replies, it copies the elements
			return kv.Reply{}
		}
		return kv.BulkReply(rdb.DumpElements(it.Kind.String(), c.list(a[1], it.Kind)))
	}
	return kv.BulkReply(rdb.Dump(it.Value))
}

// restoreOptions are the options of RESTORE.
type restoreOptions struct{ replace, absolute bool }

// parseRestore also validates IDLETIME and FREQ, although they are ignored.
func parseRestore(a [][]byte) (o restoreOptions, err kv.ReplyError) {
	var idle, freq bool
	for i := 4; i < len(a); i++ {
		more := i+1 < len(a)
		switch {
		case command.IsOption(a[i], "replace"):
			o.replace = true
		case command.IsOption(a[i], "absttl"):
			o.absolute = true
		case command.IsOption(a[i], "idletime") && more && !freq:
			i++
			n, ok := parseInt(a[i])
			if !ok {
				return o, command.ErrNotInteger
			}
			if n < 0 {
				return o, "ERR Invalid IDLETIME value, must be >= 0"
			}
			idle = true
		case command.IsOption(a[i], "freq") && more && !idle:
			i++
			n, ok := parseInt(a[i])
			if !ok {
				return o, command.ErrNotInteger
			}
			if n < 0 || n > 255 {
				return o, "ERR Invalid FREQ value, must be >= 0 and <= 255"
			}
			freq = true
		default:
			return o, command.ErrSyntax
		}
	}
	return o, ""
}

func restore(c *Ctx, a [][]byte) kv.Reply {
	o, err := parseRestore(a)
	if err != "" {
		return err.Reply()
	}
	if _, taken := c.Store.Get(a[1]); taken && !o.replace {
		return kv.ErrorReply("BUSYKEY Target key name already exists.")
	}
	ttl, ok := parseInt(a[2])
	if !ok {
		return command.ErrNotInteger.Reply()
	}
	if ttl < 0 {
		return kv.ErrorReply("ERR Invalid TTL value, must be >= 0")
	}
	var (
		kind    string
		build   func() handle
		value   []byte
		problem error
	)
	if c.Level >= agreed.BoundsLevel {
		kind, build, problem = c.measureDump(a[1], a[3])
	} else if c.Level >= agreed.CollectionsLevel {
		kind, build, problem = c.unpackDump(a[1], a[3])
	}
	if kind == "" && problem == nil {
		value, problem = rdb.Restore(a[3], c.MaxValue)
		c.charge(max(len(value)-len(a[3]), 0))
	}
	if err = c.dumpError(problem); err != "" {
		return err.Reply()
	}
	at := ttl
	if ttl > 0 {
		if at, err = c.deadline(a[2], expiryUnit{absolute: o.absolute}, true, "restore"); err != "" {
			return err.Reply()
		}
	}
	if kind == "" {
		c.Store.Set(a[1], value, at)
		return kv.OK
	}
	h := build()
	h.expireAt = at
	h.save()
	return kv.OK
}

// dumpError returns the error of RESTORE after its payload has been read, or "".
func (c *Ctx) dumpError(problem error) kv.ReplyError {
	switch {
	case c.Refusal != "":
		return c.Refusal
	case errors.Is(problem, rdb.ErrTrailer):
		return "ERR DUMP payload version or checksum are wrong"
	case errors.Is(problem, rdb.ErrTooLong):
		return c.tooLong()
	case errors.Is(problem, rdb.ErrType):
		return "ERR Bad data format: raftkv does not keep values of this type"
	case problem != nil:
		return "ERR Bad data format"
	}
	return ""
}

// CheckDump returns the error that RESTORE would have for the payload of a collection, and sets Used as RESTORE would. It builds nothing.
func (c *Ctx) CheckDump(dump []byte) kv.ReplyError {
	c.Used, c.Refusal = Usage{}, ""
	_, _, problem := c.measureDump(nil, dump)
	if c.Used.Data <= agreed.FreeData {
		c.Used.Data = 0
	}
	return c.dumpError(problem)
}

// listElementCost is what an element of a list counts in the budget beside its bytes. It is less than for the other
// kinds, whose elements each take a search and a write. Both bound the time of an entry, too.
const listElementCost = 16

// measureDump checks a payload and charges for its collection without keeping an element. build reads it again,
// and makes that collection. kind is "" if the payload holds none.
func (c *Ctx) measureDump(key, dump []byte) (kind string, build func() handle, err error) {
	payload := rdb.Payload{Bytes: dump, Level: c.Level, Allow: c.charge}
	count, size, tooLong, timed := 0, 0, false, false
	kind, err = payload.Each(func(e rdb.Element) bool {
		count, size, timed = count+1, size+len(e.Name)+len(e.Value), timed || e.ExpireAt != 0
		tooLong = max(len(e.Name), len(e.Value)) > c.MaxValue
		return !tooLong && c.charge(len(e.Name)+len(e.Value)+listElementCost)
	})
	switch {
	case tooLong:
		return "", nil, rdb.ErrTooLong
	case kind == "zset": // its index has the members again
		c.charge(count*(agreed.ElementSize-listElementCost) + size)
	case kind != "list" && kind != "":
		c.charge(count * (agreed.ElementSize - listElementCost))
	}
	return kind, func() handle {
		b := builder{handle: c.replace(key, store.KindOf(kind))}
		payload.Allow = nil
		each := func(fn func(rdb.Element) bool) { _, _ = payload.Each(fn) } // it was checked above
		if c.Level >= agreed.BulkRestoreLevel && count >= bulkAdd && !timed && b.kind != store.List && b.kind != store.Stream {
			b.bulkLoad(each, count)
		} else {
			each(b.addElement)
			b.flush()
		}
		return b.handle
	}, err
}

// unpackDump is measureDump for feature levels 6 and 7, which have no limit.
func (c *Ctx) unpackDump(key, dump []byte) (kind string, build func() handle, err error) {
	kind, elements, err := rdb.RestoreElements(dump, c.Level)
	if slices.ContainsFunc(elements, func(e rdb.Element) bool { return max(len(e.Name), len(e.Value)) > c.MaxValue }) {
		err = rdb.ErrTooLong
	}
	return kind, func() handle { return c.fill(key, kind, elements) }, err
}

// list returns all elements of a collection.
func (c *Ctx) list(key []byte, kind store.Kind) (out []rdb.Element) {
	h, _ := c.openKey(key, kind)
	fields := hash{h, c} // other kinds have no deadlines
	fields.each(func(element, value []byte) {
		e := rdb.Element{Name: element, Value: value, ExpireAt: h.Deadline(element)}
		if kind == store.SortedSet {
			e = rdb.Element{Name: decodeMember(element), Score: decodeScore(element)}
		}
		out = append(out, e)
	})
	return out
}

// fill returns a new collection for a key, with the given elements.
func (c *Ctx) fill(key []byte, kind string, elements []rdb.Element) handle {
	h := c.replace(key, store.KindOf(kind))
	if slices.ContainsFunc(elements, func(e rdb.Element) bool { return e.ExpireAt != 0 }) {
		(&hash{h, c}).fill(elements)
		return h
	}
	z := sortedSet{h}
	var list [][]byte
	for _, e := range elements {
		switch h.kind {
		case store.List:
			list = append(list, e.Name)
		case store.SortedSet:
			old, there := z.score(e.Name)
			z.set(e.Name, e.Score, old, there)
		default:
			z.Main.Put(e.Name, e.Value)
		}
	}
	z.push(right, list...)
	return z.handle
}

// Load stores a collection from an RDB file under a key.
func (c *Ctx) Load(key []byte, kind store.Kind, elements []rdb.Element, expireAt int64) {
	b := builder{handle: c.replace(key, kind)}
	for _, e := range elements {
		b.addElement(e)
	}
	b.flush()
	b.expireAt = expireAt
	b.save()
}

// Elements returns the elements of a key's collection, in the form of package rdb.
func (c *Ctx) Elements(key []byte) []rdb.Element {
	it, _ := c.Store.Get(key)
	return c.list(key, it.Kind)
}
