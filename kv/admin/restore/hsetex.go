package restore

import (
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// hSetEx executes HSETEX as Redis 8 writes it into append-only files, which it also does for HINCRBYFLOAT:
//
//	HSETEX key [FNX|FXX] [KEEPTTL|PXAT ms] FIELDS count field value ...
//
// It goes through HPEXPIREAT, whose passed deadlines are deferred. FNX and FXX have held, or Redis would not have
// written the command.
func (s *emulator) hSetEx(args [][]byte) kv.Reply {
	fields := optionAt(args, 2, "fields")
	if fields == 0 || len(args) < fields+4 || (len(args)-fields)%2 != 0 {
		return command.ErrSyntax.Reply()
	}
	var deadline []byte
	keep := false
	for i := 2; i < fields; i++ {
		switch option := args[i]; {
		case command.Is(option, "keepttl"):
			keep = true
		case command.Is(option, "pxat") && i+1 < fields:
			i++
			deadline = args[i]
		case !command.Is(option, "fnx") && !command.Is(option, "fxx"):
			return command.ErrSyntax.Reply()
		}
	}
	for pair := range slices.Chunk(args[fields+2:], 2) {
		field := [][]byte{[]byte("FIELDS"), []byte("1"), pair[0]}
		run := func(name string, rest ...[]byte) kv.Reply {
			return s.dispatch(append([][]byte{[]byte(name), args[1]}, rest...))
		}
		if keep {
			deadline = nil
			if r := run("HPEXPIRETIME", field...); len(r.Elems) == 1 && r.Elems[0].Int > 0 {
				deadline = strconv.AppendInt(nil, r.Elems[0].Int, 10)
			}
		}
		r := run("HSET", pair...)
		if r.Kind != kv.Error && deadline != nil {
			r = run("HPEXPIREAT", append([][]byte{deadline}, field...)...)
		}
		if r.Kind == kv.Error {
			return r
		}
	}
	return kv.OK
}
