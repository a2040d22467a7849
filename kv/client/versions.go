package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// ErrNoVersions is wrapped by errors of calls that need key versions, during an upgrade from a release without them.
var ErrNoVersions = errors.New("key versions are unavailable until the cluster's upgrade is finished")

// doVersioned is Do for commands that need versions.
func (c *Client) doVersioned(ctx context.Context, args ...string) (kv.Reply, error) {
	reply, err := c.Do(ctx, args...)
	if refused, ok := errors.AsType[kv.ReplyError](err); ok && command.LacksVersions(refused) {
		err = fmt.Errorf("%w: %w", ErrNoVersions, err)
	}
	return reply, err
}

// GetVersion returns the value and version of key. The version increases with each change, and is 0 if the key does not exist.
func (c *Client) GetVersion(ctx context.Context, key string) (value string, version int64, err error) {
	reply, err := c.doVersioned(ctx, "RAFTKV.VERSION", key, "WITHVALUE")
	if err != nil {
		return "", 0, err
	}
	if reply.Kind != kv.Array || len(reply.Elems) != 2 || reply.Elems[0].Kind != kv.Int {
		return "", 0, unexpected("RAFTKV.VERSION", reply)
	}
	return string(reply.Elems[1].Str), reply.Elems[0].Int, nil
}

// SetIfVersion is compare-and-set: it sets key to value if the key has this version (0: it does not exist), and returns
// the new version. If the key has another version, nothing is done and now is 0.
func (c *Client) SetIfVersion(ctx context.Context, key, value string, version int64) (now int64, err error) {
	reply, err := c.doVersioned(ctx, "SET", key, value, "IFVERSION", strconv.FormatInt(version, 10), "WITHVERSION")
	if err == nil && reply.Kind != kv.Int && reply.Kind != kv.Nil {
		err = unexpected("SET IFVERSION", reply)
	}
	return reply.Int, err
}

// DelIfVersion deletes key if it has this version, and reports whether it did.
func (c *Client) DelIfVersion(ctx context.Context, key string, version int64) (bool, error) {
	reply, err := c.doVersioned(ctx, "RAFTKV.DELIFVERSION", key, strconv.FormatInt(version, 10))
	if err == nil && reply.Kind != kv.Int {
		err = unexpected("RAFTKV.DELIFVERSION", reply)
	}
	return reply.Int == 1, err
}

// Update sets key to change(value), with "" for a missing key. It uses optimistic concurrency control: if another
// client writes the key meanwhile, change is called again with the new value. An error from change ends it.
func (c *Client) Update(ctx context.Context, key string, change func(value string) (string, error)) error {
	for {
		value, version, err := c.GetVersion(ctx, key)
		if err != nil {
			return err
		}
		if value, err = change(value); err != nil {
			return err
		}
		if now, err := c.SetIfVersion(ctx, key, value, version); err != nil || now != 0 {
			return err
		}
	}
}
