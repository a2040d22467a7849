package execute

import (
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

// maxTestValue is the largest value in bytes, here and in redis-server.
const maxTestValue = 1 << 20

// local executes commands as the state machine of a group does.
type local struct {
	ctx   Ctx
	index uint64
}

func newLocal() *local {
	return &local{ctx: Ctx{Store: store.New(), MaxValue: maxTestValue, Level: agreed.NewestLevel}}
}

func (l *local) do(args ...[]byte) kv.Reply {
	l.index++
	l.ctx.Store.Advance(time.Now().UnixMilli(), l.index)
	spec := command.Lookup(args[0])
	if spec == nil || !spec.OnStore {
		return command.UnknownCommand(args).Reply()
	}
	if err := spec.CheckArity(len(args)); err != nil {
		return kv.ErrorReply(err.Error())
	}
	if _, _, err := spec.Slot(args); err != "" {
		return err.Reply()
	}
	return Run(&l.ctx, spec, args)
}

func (l *local) doWords(args ...string) kv.Reply {
	var words [][]byte
	for _, a := range args {
		words = append(words, []byte(a))
	}
	return l.do(words...)
}

// valueLimitHint is what raftkv adds to Redis's errors about a value that is too large.
const valueLimitHint = ": a value may have 1048576 bytes (flag --max-value)"
