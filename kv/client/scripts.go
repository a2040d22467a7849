package client

import (
	"context"
	"strconv"

	"raftkv/kv"
)

// Eval runs a Lua script with the given keys and arguments. In a sharded cluster, all keys must be in one slot. If the
// reply is lost, the script is not retried, and the error wraps [ErrUncertain].
func (c *Client) Eval(ctx context.Context, script string, keys []string, args ...string) (kv.Reply, error) {
	return c.eval(ctx, "EVAL", script, keys, args)
}

// EvalRO is like [Client.Eval] for a read-only script, which fails if it tries to write. It is retried if the reply is lost.
func (c *Client) EvalRO(ctx context.Context, script string, keys []string, args ...string) (kv.Reply, error) {
	return c.eval(ctx, "EVAL_RO", script, keys, args)
}

func (c *Client) eval(ctx context.Context, name, script string, keys, args []string) (kv.Reply, error) {
	command := append([]string{name, script, strconv.Itoa(len(keys))}, keys...)
	return c.Do(ctx, append(command, args...)...)
}
