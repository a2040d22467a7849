package execute

import (
	"fmt"
	"math"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// Redis's texts.
const (
	errNotFloat  kv.ReplyError = "ERR value is not a valid float"
	errNotFinite kv.ReplyError = "ERR increment would produce NaN or Infinity"
	errOverflow  kv.ReplyError = "ERR increment or decrement would overflow"
	errLowest    kv.ReplyError = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
	errNoSuchKey kv.ReplyError = "ERR no such key"
	errTooLong   kv.ReplyError = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
)

// tooLong refuses a value beyond the limit.
func (c *Ctx) tooLong() kv.ReplyError { return c.namingLimit(errTooLong) }

// namingLimit appends the value size limit to a Redis error. Sessions store errors, so entries of older levels keep the
// plain text.
func (c *Ctx) namingLimit(err kv.ReplyError) kv.ReplyError {
	if c.legacy {
		return err
	}
	return kv.ReplyError(fmt.Sprintf("%s: a value may have %d bytes (flag --max-value)", err, c.MaxValue))
}

func errExpireTime(name string) kv.ReplyError {
	return kv.ReplyError("ERR invalid expire time in '" + name + "' command")
}

func parseInt(b []byte) (int64, bool) { return command.ParseInt(b) }

// expiryUnit says how an expiry is given.
type expiryUnit struct {
	seconds  bool
	absolute bool
}

var expiryOptions = []struct {
	name string
	unit expiryUnit
}{
	{"ex", expiryUnit{seconds: true}},
	{"px", expiryUnit{}},
	{"exat", expiryUnit{seconds: true, absolute: true}},
	{"pxat", expiryUnit{absolute: true}},
}

// expiryOption reports whether arg is EX, PX, EXAT or PXAT.
func expiryOption(arg []byte) (expiryUnit, bool) {
	for _, o := range expiryOptions {
		if command.IsOption(arg, o.name) {
			return o.unit, true
		}
	}
	return expiryUnit{}, false
}

// deadline turns an argument into ms since the Unix epoch. Times that overflow
// are refused; past ones are not, unless positive is set, as SET wants it.
func (c *Ctx) deadline(arg []byte, unit expiryUnit, positive bool, name string) (int64, kv.ReplyError) {
	n, ok := parseInt(arg)
	if !ok {
		return 0, command.ErrNotInteger
	}
	if positive && n <= 0 {
		return 0, errExpireTime(name)
	}
	if unit.seconds {
		if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
			return 0, errExpireTime(name)
		}
		n *= 1000
	}
	if !unit.absolute {
		from := c.LeaseStart()
		if n <= 0 { // the deadline must have passed by the store's clock
			from = c.Store.Clock()
		}
		if n > math.MaxInt64-from {
			return 0, errExpireTime(name)
		}
		n += from
	} else if !unit.seconds && n > 0 {
		n = max(n, c.MinDeadline)
	}
	return n, ""
}

// past keeps a deadline before 1970 from meaning "never".
func past(at int64) int64 {
	if at <= 0 {
		return 1
	}
	return at
}
