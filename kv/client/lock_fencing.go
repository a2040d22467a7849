package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// fencingScript executes a command only if the caller's fencing token is still that of the lock.
const fencingScript = `
local text = redis.call('GET', KEYS[1])
if not text or cjson.decode(text).token ~= tonumber(ARGV[1]) then
  return redis.error_reply('LOCKLOST another has had the lock since')
end
return redis.call(unpack(ARGV, 2))`

// DoFenced executes one command, fenced by a lock's token. If the lock has been granted again since, it does nothing
// and returns an error that wraps ErrLockLost. So a holder that was paused beyond its lease cannot overwrite the work
// of its successor.
//
// In a sharded cluster, the command's keys must be in the lock's slot: for example {orders}:state for the lock "orders".
// If the reply is lost, the command is not retried, and the error wraps [ErrUncertain].
func (c *Client) DoFenced(ctx context.Context, name string, token int64, args ...string) (kv.Reply, error) {
	if _, err := parse(args); err != nil {
		return kv.Reply{}, err
	}
	raw := rawOf(args)
	keys := []string{LockKey(name)}
	for _, key := range command.Lookup(raw[0]).AppendKeys(nil, raw) {
		keys = append(keys, string(key))
	}
	reply, err := c.Eval(ctx, fencingScript, keys, append([]string{strconv.FormatInt(token, 10)}, args...)...)
	var said kv.ReplyError
	switch {
	case !errors.As(err, &said):
	case said.Code() == "LOCKLOST":
		err = fmt.Errorf("lock %q: %w: %w", name, ErrLockLost, said)
	case said == kv.ErrCrossSlot:
		err = fmt.Errorf("%w: the keys must hash to the same slot as lock %q, for example {%s}%s", said, name, name, keys[len(keys)-1])
	}
	return reply, err
}
