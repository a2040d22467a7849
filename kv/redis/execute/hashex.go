package execute

import (
	"bytes"
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/rdb"
)

// This file has HGETDEL, HGETEX and HSETEX, which combine access to fields with a change of their lifetime.

func hGetDel(h hash, a [][]byte) kv.Reply {
	names, err := parseNames(a[2:], errNoFields)
	if err != "" {
		return err.Reply()
	}
	return h.getAndChange(names, h.remove)
}

// getAndChange replies with the values of fields, and calls change for each existing one. change reports whether it has
// modified the hash.
func (h *hash) getAndChange(names [][]byte, change func(name []byte, had int64) bool) kv.Reply {
	if !h.ctx.mayReturnElements(len(names)) {
		return kv.Reply{}
	}
	// All values are read before the first change, so they point into stored leaves, and a refusal has no effect.
	out, changed := kv.ArrayReply(each(names, h.valueOf)...), false
	if len(names) > 1 && !h.ctx.mayReturn(&out) {
		return kv.Reply{}
	}
	for i, name := range names {
		if out.Elems[i].Kind == kv.Nil {
			continue
		}
		if _, had, found := h.get(name); found {
			changed = change(name, had) || changed
		} else { // a repeated name, whose field has just been removed
			out.Elems[i] = kv.Reply{}
		}
	}
	if changed {
		h.saveUnexpired()
	}
	return out
}

// fieldOptions are the arguments of HGETEX and HSETEX.
type fieldOptions struct {
	fnx, fxx bool
	flag     bool  // PERSIST or KEEPTTL
	expires  bool  // at is given
	passed   bool  // at is not in the future
	at       int64 // 0 unless expires
	fields   [][]byte
}

// parseFieldOptions parses HGETEX or HSETEX. flag is its option that excludes a time, and width the number of arguments
// for each field.
func (c *Ctx) parseFieldOptions(a [][]byte, name, flag string, width int) (o fieldOptions, err kv.ReplyError) {
	timeAt := 0
	for i := 2; i < len(a); i++ {
		unit, isExpiry := expiryOption(a[i])
		isFlag, fnx, fxx := command.IsOption(a[i], flag), command.IsOption(a[i], "fnx"), command.IsOption(a[i], "fxx")
		switch more := i+1 < len(a); {
		case command.IsOption(a[i], "fields") && more && o.fields == nil:
			n, ok := parseInt(a[i+1])
			if !ok || n < 1 {
				return o, "ERR invalid number of fields"
			}
			if n > int64((len(a)-i-2)/width) {
				return o, "ERR wrong number of arguments"
			}
			o.fields = a[i+2:][:int(n)*width]
			i += 1 + len(o.fields)
		case (isExpiry || isFlag) && (o.expires || o.flag):
			return o, kv.ReplyError("ERR Only one of EX, PX, EXAT, PXAT or " + string(bytes.ToUpper([]byte(flag))) + " arguments can be specified")
		case isFlag:
			o.flag = true
		case isExpiry && more:
			if o.at, err = c.fieldDeadline(name, a[i+1], unit); err != "" {
				return o, err
			}
			o.expires, o.passed, timeAt = true, o.at <= c.Store.Clock(), i
			i++
		case (fnx || fxx) && width == 2:
			if o.fnx || o.fxx {
				return o, "ERR Only one of FXX or FNX arguments can be specified"
			}
			o.fnx, o.fxx = fnx, fxx
		default:
			return o, kv.ReplyError("ERR unknown argument: " + string(a[i][:min(len(a[i]), 128)]))
		}
	}
	if o.fields == nil {
		return o, "ERR missing FIELDS argument"
	}
	if c.Tentative && o.expires {
		c.Rewritten = slices.Clone(a)
		c.Rewritten[timeAt], c.Rewritten[timeAt+1] = []byte("PXAT"), strconv.AppendInt(nil, o.at, 10)
		if o.passed { // must also be in the past for a slower clock
			c.Rewritten[timeAt+1] = []byte("0")
		}
	}
	return o, ""
}

func (c *Ctx) fieldDeadline(name string, arg []byte, unit expiryUnit) (int64, kv.ReplyError) {
	if n, ok := parseInt(arg); ok && n < 0 {
		return 0, "ERR invalid expire time, must be >= 0"
	}
	at, err := c.deadline(arg, unit, false, name)
	if at > rdb.LatestDeadline {
		return 0, errExpireTime(name)
	}
	return at, err
}

func hGetEx(h hash, a [][]byte) kv.Reply {
	o, err := h.ctx.parseFieldOptions(a, "hgetex", "persist", 1)
	if err != "" {
		return err.Reply()
	}
	return h.getAndChange(o.fields, func(name []byte, had int64) bool {
		switch {
		case o.passed:
			return h.remove(name, had)
		case o.expires:
			h.ctx.Deadlines++
		case !o.flag || had == 0:
			return false
		}
		h.SetDeadline(name, had, o.at)
		return true
	})
}

func hSetEx(h hash, a [][]byte) kv.Reply {
	o, err := h.ctx.parseFieldOptions(a, "hsetex", "keepttl", 2)
	if err != "" {
		return err.Reply()
	}
	for i := 0; i < len(o.fields) && (o.fnx || o.fxx); i += 2 {
		if _, _, found := h.get(o.fields[i]); found == o.fnx {
			return kv.IntReply(0)
		}
	}
	changed := !o.passed
	for pair := range slices.Chunk(o.fields, 2) {
		if o.passed {
			_, had, found := h.get(pair[0])
			changed = found && h.remove(pair[0], had) || changed
			continue
		}
		h.set(pair[0], pair[1], o.flag)
		if o.expires {
			h.SetDeadline(pair[0], 0, o.at)
			h.ctx.Deadlines++
		}
	}
	if changed {
		h.saveUnexpired()
	}
	return kv.IntReply(1)
}
