package client

import (
	"context"
	"strconv"

	"raftkv/kv"
)

// The most used commands of hashes, lists, sets and sorted sets. Do has all others, except blocking ones.

// HSet sets a field of the hash in key, and reports whether the field is new.
func (c *Client) HSet(ctx context.Context, key, field, value string) (added bool, err error) {
	n, err := c.integer(ctx, "HSET", key, field, value)
	return n == 1, err
}

// HGet returns the value of a field of the hash in key, and whether it exists.
func (c *Client) HGet(ctx context.Context, key, field string) (value string, found bool, err error) {
	return c.text(ctx, "HGET", key, field)
}

// HGetAll returns the fields of the hash in key with their values.
func (c *Client) HGetAll(ctx context.Context, key string) (map[string]string, error) {
	both, err := c.stringList(ctx, "HGETALL", key)
	if err != nil {
		return nil, err
	}
	out := make(map[string]string, len(both)/2)
	for i := 0; i+1 < len(both); i += 2 {
		out[both[i]] = both[i+1]
	}
	return out, nil
}

// HDel deletes fields of the hash in key, and returns how many existed.
func (c *Client) HDel(ctx context.Context, key string, fields ...string) (int64, error) {
	return c.integer(ctx, append([]string{"HDEL", key}, fields...)...)
}

// RPush adds elements to the end of the list in key, and returns its new length.
func (c *Client) RPush(ctx context.Context, key string, elements ...string) (int64, error) {
	return c.integer(ctx, append([]string{"RPUSH", key}, elements...)...)
}

// LPop pops the first element of the list in key, and reports whether there was one. A lost connection or a failover
// does not lose the element: the retry returns the same one.
func (c *Client) LPop(ctx context.Context, key string) (element string, found bool, err error) {
	return c.text(ctx, "LPOP", key)
}

// LRange returns the elements of the list in key from start to stop, both included. Negative indexes count from the end.
func (c *Client) LRange(ctx context.Context, key string, start, stop int64) ([]string, error) {
	return c.stringList(ctx, "LRANGE", key, strconv.FormatInt(start, 10), strconv.FormatInt(stop, 10))
}

// SAdd adds members to the set in key, and returns how many are new.
func (c *Client) SAdd(ctx context.Context, key string, members ...string) (int64, error) {
	return c.integer(ctx, append([]string{"SADD", key}, members...)...)
}

// SRem removes members from the set in key, and returns how many existed.
func (c *Client) SRem(ctx context.Context, key string, members ...string) (int64, error) {
	return c.integer(ctx, append([]string{"SREM", key}, members...)...)
}

// SMembers returns the members of the set in key.
func (c *Client) SMembers(ctx context.Context, key string) ([]string, error) {
	return c.stringList(ctx, "SMEMBERS", key)
}

// ZAdd gives a member of the sorted set in key a score, and reports whether the member is new.
func (c *Client) ZAdd(ctx context.Context, key string, score float64, member string) (added bool, err error) {
	n, err := c.integer(ctx, "ZADD", key, strconv.FormatFloat(score, 'g', -1, 64), member)
	return n == 1, err
}

// ZRem removes members from the sorted set in key, and returns how many existed.
func (c *Client) ZRem(ctx context.Context, key string, members ...string) (int64, error) {
	return c.integer(ctx, append([]string{"ZREM", key}, members...)...)
}

// ZRange returns the members of the sorted set in key from rank start to stop, both included, in ascending order of score.
// Negative ranks count from the end.
func (c *Client) ZRange(ctx context.Context, key string, start, stop int64) ([]string, error) {
	return c.stringList(ctx, "ZRANGE", key, strconv.FormatInt(start, 10), strconv.FormatInt(stop, 10))
}

func (c *Client) stringList(ctx context.Context, args ...string) ([]string, error) {
	reply, err := c.Do(ctx, args...)
	switch {
	case err != nil:
		return nil, err
	case reply.Kind != kv.Array && reply.Kind != kv.Set && reply.Kind != kv.Map:
		return nil, unexpected(args[0], reply)
	}
	out := make([]string, len(reply.Elems))
	for i, e := range reply.Elems {
		out[i] = string(e.Str)
	}
	return out, nil
}
