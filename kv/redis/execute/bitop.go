package execute

import (
	"encoding/binary"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/shard/agreed"
)

const errSources kv.ReplyError = "ERR the values of all keys have more than 128 MiB together"

// bitOp writes what becomes of several values, bit by bit. Shorter ones end in zeros.
func bitOp(c *Ctx, a [][]byte) kv.Reply {
	var combine func(a, b uint64) uint64
	invert := false
	switch {
	case command.IsOption(a[1], "and"):
		combine = func(a, b uint64) uint64 { return a & b }
	case command.IsOption(a[1], "or"):
		combine = func(a, b uint64) uint64 { return a | b }
	case command.IsOption(a[1], "xor"):
		combine = func(a, b uint64) uint64 { return a ^ b }
	case command.IsOption(a[1], "not"):
		if invert = true; len(a) != 4 {
			return kv.ErrorReply("ERR BITOP NOT must be called with a single source key.")
		}
	default:
		return command.ErrSyntax.Reply()
	}
	values, longest, total := make([][]byte, len(a)-3), 0, 0
	for i, key := range a[3:] {
		it, _ := c.Store.Get(key)
		values[i], longest = it.Value, max(longest, len(it.Value))
		if total += len(it.Value); total > agreed.MaxSources {
			return errSources.Reply()
		}
	}
	if longest == 0 {
		c.Store.Delete(a[2])
		return kv.IntReply(0)
	}
	out := grown(values[0], (longest+7)&^7)
	// A source costs only its own length: beyond it OR and XOR change nothing, and AND leaves zeros for good.
	open, and := out, command.IsOption(a[1], "and")
	for _, value := range values[1:] {
		n := min((len(value)+7)&^7, len(open))
		combineWords(open[:n], value, combine)
		if and {
			clear(open[n:])
			open = open[:n]
		}
	}
	if invert {
		combineWords(out, nil, func(a, _ uint64) uint64 { return ^a })
	}
	c.setString(a[2], out[:longest], 0)
	return kv.IntReply(int64(longest))
}

// combineWords changes all words of out, which is made of whole ones. value goes on in zeros.
func combineWords(out, value []byte, combine func(a, b uint64) uint64) {
	for ; len(out) > 0; out = out[8:] {
		var b uint64
		if len(value) >= 8 {
			b, value = binary.LittleEndian.Uint64(value), value[8:]
		} else if len(value) > 0 {
			var last [8]byte
			copy(last[:], value)
			b, value = binary.LittleEndian.Uint64(last[:]), nil
		}
		binary.LittleEndian.PutUint64(out, combine(binary.LittleEndian.Uint64(out), b))
	}
}
