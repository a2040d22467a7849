package execute

import (
	"bytes"
	"slices"

	"raftkv/kv"
	"raftkv/kv/platform/rawio"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
)

// get checks the type itself, so that the most frequent command looks its key up once.
func get(c *Ctx, a [][]byte) kv.Reply {
	switch it, found := c.Store.GetWithHint(a[1], c.Hint); {
	case !found:
		return kv.Reply{}
	case it.Kind != store.String:
		return ErrWrongType.Reply()
	default:
		return kv.BulkReply(it.Value)
	}
}

// setOptions are what SET takes behind key and value.
type setOptions struct {
	nx, xx, get, keepTTL bool
	ifEqual              []byte // nil: not given
	expireAt             int64

	ifVersion, withVersion bool
	version                uint64 // that the key must have; 0: it must not exist
}

// condition tells whether a condition of another kind than XX and NX was given.
func (o *setOptions) condition() bool { return o.ifEqual != nil || o.ifVersion }

// allows tells whether a key, which exists if found is set, may be set.
func (o *setOptions) allows(is store.Item, found bool) bool {
	switch {
	case o.nx:
		return !found
	case o.xx:
		return found
	case o.ifEqual != nil:
		return found && is.Kind == store.String && bytes.Equal(is.Value, o.ifEqual)
	case o.ifVersion:
		return is.Version == o.version
	}
	return true
}

// parseSet parses the options of SET or MSETEX.
func (c *Ctx) parseSet(a [][]byte, name string) (o setOptions, err kv.ReplyError) {
	expires := false
	var unit expiryUnit
	var when []byte
	for i := 0; i < len(a); i++ {
		u, isExpiry := expiryOption(a[i])
		more := i+1 < len(a)
		switch {
		case command.IsOption(a[i], "nx") && !o.xx && !o.condition():
			o.nx = true
		case command.IsOption(a[i], "xx") && !o.nx && !o.condition():
			o.xx = true
		case command.IsOption(a[i], "ifeq") && more && !o.nx && !o.xx && !o.condition():
			i++
			o.ifEqual = a[i]
		case command.IsOption(a[i], "ifversion") && more && !o.nx && !o.xx && !o.condition() && c.Store.VersionsEnabled():
			i++
			if o.version, o.ifVersion = parseVersion(a[i]); !o.ifVersion {
				return o, command.ErrNotInteger
			}
		case command.IsOption(a[i], "withversion") && !o.get && c.Store.VersionsEnabled():
			o.withVersion = true
		case command.IsOption(a[i], "get") && !o.withVersion:
			o.get = true
		case command.IsOption(a[i], "keepttl") && !expires:
			o.keepTTL = true
		case isExpiry && more && (!expires || u == unit) && !o.keepTTL: // the last one counts
			i++
			expires, unit, when = true, u, a[i]
		default:
			return o, command.ErrSyntax
		}
	}
	if expires {
		o.expireAt, err = c.deadline(when, unit, true, name)
	}
	return o, err
}

func set(c *Ctx, a [][]byte) kv.Reply {
	if len(a) == 3 {
		c.Store.Set(a[1], a[2], 0)
		return kv.OK
	}
	o, err := c.parseSet(a[3:], "set")
	if err != "" {
		return err.Reply()
	}
	old, found := c.Store.Get(a[1])
	before := kv.Reply{}
	if found && old.Kind != store.String && o.get {
		return ErrWrongType.Reply()
	}
	if found {
		before = kv.BulkReply(old.Value)
	}
	if o.withVersion && c.Tentative {
		return errTentative.Reply()
	}
	if !o.allows(old, found) && !(o.ifVersion && c.AnyVersion) {
		if o.get {
			return before
		}
		return kv.Reply{}
	}
	at := o.expireAt
	if o.keepTTL {
		at = old.ExpireAt
	}
	c.Store.Set(a[1], a[2], at)
	switch {
	case o.get:
		return before
	case o.withVersion:
		is, _ := c.Store.Get(a[1])
		return kv.IntReply(int64(is.Version))
	}
	return kv.OK
}

func setNX(c *Ctx, a [][]byte) kv.Reply {
	if _, found := c.Store.Get(a[1]); found {
		return kv.IntReply(0)
	}
	c.Store.Set(a[1], a[2], 0)
	return kv.IntReply(1)
}

func setEx(c *Ctx, a [][]byte) kv.Reply  { return c.setWithTTL(a, expiryUnit{seconds: true}, "setex") }
func psetEx(c *Ctx, a [][]byte) kv.Reply { return c.setWithTTL(a, expiryUnit{}, "psetex") }

func (c *Ctx) setWithTTL(a [][]byte, unit expiryUnit, name string) kv.Reply {
	at, err := c.deadline(a[2], unit, true, name)
	if err != "" {
		return err.Reply()
	}
	c.Store.Set(a[1], a[3], at)
	return kv.OK
}

func getSet(c *Ctx, a [][]byte) kv.Reply {
	before := get(c, a)
	c.Store.Set(a[1], a[2], 0)
	return before
}

func getDel(c *Ctx, a [][]byte) kv.Reply {
	before := get(c, a)
	c.Store.Delete(a[1])
	return before
}

func delIfEqual(c *Ctx, a [][]byte) kv.Reply {
	it, found := c.Store.Get(a[1])
	if !found || !bytes.Equal(it.Value, a[2]) {
		return kv.IntReply(0)
	}
	c.Store.Delete(a[1])
	return kv.IntReply(1)
}

func getEx(c *Ctx, a [][]byte) kv.Reply {
	persist, expires := false, false
	var unit expiryUnit
	var when []byte
	for i := 2; i < len(a); i++ {
		u, isExpiry := expiryOption(a[i])
		switch {
		case command.IsOption(a[i], "persist") && !expires:
			persist = true
		case isExpiry && i+1 < len(a) && (!expires || u == unit) && !persist:
			i++
			expires, unit, when = true, u, a[i]
		default:
			return command.ErrSyntax.Reply()
		}
	}
	it, found := c.Store.Get(a[1])
	if !found {
		return kv.Reply{}
	}
	at := it.ExpireAt
	switch {
	case persist:
		at = 0
	case expires:
		var err kv.ReplyError
		if at, err = c.deadline(when, unit, true, "getex"); err != "" {
			return err.Reply()
		}
	}
	if at != it.ExpireAt {
		c.Store.Set(a[1], it.Value, at)
	}
	return kv.BulkReply(it.Value)
}

func mget(c *Ctx, a [][]byte) kv.Reply {
	out := make([]kv.Reply, 0, len(a)-1)
	for keys := range slices.Chunk(a[1:], store.PrefetchBatch) {
		found := c.Store.Prefetch(keys)
		for i, key := range keys {
			var r kv.Reply // MGET takes a collection for no key
			if it, ok := c.Store.GetWithHint(key, found[i]); ok && it.Kind == store.String {
				r = kv.BulkReply(it.Value)
			}
			out = append(out, r)
		}
	}
	return kv.Reply{Kind: kv.Array, Elems: out}
}

func mset(c *Ctx, a [][]byte) kv.Reply {
	if len(a)%2 == 0 {
		return command.WrongArity("mset").Reply()
	}
	for i := 1; i < len(a); i += 2 {
		c.Store.Set(a[i], a[i+1], 0)
	}
	return kv.OK
}

func msetEx(c *Ctx, a [][]byte) kv.Reply {
	pairs, options, err := command.CountedPairs(a)
	if err != "" {
		return err.Reply()
	}
	o, err := c.parseSet(options, "msetex")
	switch {
	case o.get || o.withVersion || o.condition():
		return command.ErrSyntax.Reply()
	case err != "":
		return err.Reply()
	}
	for pair := range slices.Chunk(pairs, 2) {
		if !o.allows(c.Store.Get(pair[0])) {
			return kv.IntReply(0)
		}
	}
	for pair := range slices.Chunk(pairs, 2) {
		at := o.expireAt
		if o.keepTTL {
			old, _ := c.Store.Get(pair[0])
			at = old.ExpireAt
		}
		c.Store.Set(pair[0], pair[1], at)
	}
	return kv.IntReply(1)
}

func msetNX(c *Ctx, a [][]byte) kv.Reply {
	if len(a)%2 == 0 {
		return command.WrongArity("msetnx").Reply()
	}
	for i := 1; i < len(a); i += 2 {
		if _, found := c.Store.Get(a[i]); found {
			return kv.IntReply(0)
		}
	}
	mset(c, a)
	return kv.IntReply(1)
}

func appendValue(c *Ctx, a [][]byte) kv.Reply {
	it, _ := c.Store.Get(a[1])
	if len(it.Value)+len(a[2]) > c.MaxValue {
		return c.tooLong().Reply()
	}
	value := rawio.Append(rawio.Append(rawio.AllocNoZero(len(it.Value) + len(a[2]))[:0], it.Value), a[2])
	c.Store.Set(a[1], value, it.ExpireAt)
	return kv.IntReply(int64(len(value)))
}

func strLen(c *Ctx, a [][]byte) kv.Reply {
	it, _ := c.Store.Get(a[1])
	return kv.IntReply(int64(len(it.Value)))
}

func getRange(c *Ctx, a [][]byte) kv.Reply {
	start, ok1 := parseInt(a[2])
	end, ok2 := parseInt(a[3])
	if !ok1 || !ok2 {
		return command.ErrNotInteger.Reply()
	}
	it, _ := c.Store.Get(a[1])
	n := int64(len(it.Value))
	if start < 0 && end < 0 && start > end || n == 0 {
		return kv.BulkReply([]byte{})
	}
	if start < 0 {
		start = max(start+n, 0)
	}
	if end < 0 {
		end = max(end+n, 0)
	}
	end = min(end, n-1)
	if start > end {
		return kv.BulkReply([]byte{})
	}
	return kv.BulkReply(it.Value[start : end+1])
}

func setRange(c *Ctx, a [][]byte) kv.Reply {
	offset, ok := parseInt(a[2])
	if !ok {
		return command.ErrNotInteger.Reply()
	}
	if offset < 0 {
		return kv.ErrorReply("ERR offset is out of range")
	}
	it, _ := c.Store.Get(a[1])
	if len(a[3]) == 0 {
		return kv.IntReply(int64(len(it.Value)))
	}
	if offset > int64(c.MaxValue) || int(offset)+len(a[3]) > c.MaxValue {
		return c.tooLong().Reply()
	}
	value := make([]byte, max(len(it.Value), int(offset)+len(a[3])))
	copy(value, it.Value)
	copy(value[offset:], a[3])
	c.setString(a[1], value, it.ExpireAt)
	return kv.IntReply(int64(len(value)))
}
