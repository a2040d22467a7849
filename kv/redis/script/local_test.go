package script

import (
	"context"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
)

// local is a Host that executes commands on a store of its own.
type local struct {
	ctx   execute.Ctx
	index uint64
}

func newLocal() *local {
	return &local{ctx: execute.Ctx{Store: store.New(), MaxValue: 1 << 20}}
}

func (h *local) UsedKeys() int { return 0 }

func (h *local) Call(args [][]byte) (kv.Reply, error) {
	h.index++
	h.ctx.Store.Advance(time.Now().UnixMilli(), h.index)
	spec := command.Lookup(args[0])
	if spec == nil || !spec.OnStore {
		return kv.ErrorReply("ERR Unknown Redis command called from script"), nil
	}
	if spec.CheckArity(len(args)) != nil {
		return kv.ErrorReply("ERR Wrong number of args calling Redis command from script"), nil
	}
	return execute.Run(&h.ctx, spec, args), nil
}

func (h *local) Allows(args [][]byte) (allowed, known bool) {
	return true, command.Lookup(args[0]) != nil
}

func (h *local) Log(int, string) {}

// eval runs EVAL with the arguments that follow it.
func (h *local) eval(text string, args ...string) kv.Reply {
	s, err := Compile(text)
	if err != "" {
		return err.Reply()
	}
	n, _ := strconv.Atoi(args[0])
	var words [][]byte
	for _, a := range args[1:] {
		words = append(words, []byte(a))
	}
	result, bad := Run(context.Background(), s, words[:n], words[n:], h)
	if bad != nil {
		return kv.ErrorReply(bad.Error())
	}
	return result.Reply
}
