package client

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"raftkv/kv"
)

// Get returns the value of key, and whether it exists.
func (c *Client) Get(ctx context.Context, key string) (value string, found bool, err error) {
	return c.text(ctx, "GET", key)
}

// Set sets key to value; an expiry of the key ends. For options, use Do.
func (c *Client) Set(ctx context.Context, key, value string) error {
	_, err := c.Do(ctx, "SET", key, value)
	return err
}

// CompareAndSet sets key to value if its value is old, and tells whether it was.
// A key that does not exist has no value that could be old. An expiry of the key
// ends if it is set.
func (c *Client) CompareAndSet(ctx context.Context, key, old, value string) (bool, error) {
	reply, err := c.Do(ctx, "SET", key, value, "IFEQ", old)
	switch {
	case err != nil || reply.Kind == kv.Nil:
		return false, err
	case reply.Kind != kv.Simple:
		return false, unexpected("SET IFEQ", reply)
	}
	return true, nil
}

// Del deletes keys, which must all be in one slot, and returns how many existed.
func (c *Client) Del(ctx context.Context, keys ...string) (int64, error) {
	return c.integer(ctx, append([]string{"DEL"}, keys...)...)
}

// Incr adds 1 to the number in key, which counts as 0 if it does not exist, and
// returns the sum.
func (c *Client) Incr(ctx context.Context, key string) (int64, error) {
	return c.integer(ctx, "INCR", key)
}

// IncrBy adds n to the number in key, which counts as 0 if it does not exist,
// and returns the sum.
func (c *Client) IncrBy(ctx context.Context, key string, n int64) (int64, error) {
	return c.integer(ctx, "INCRBY", key, strconv.FormatInt(n, 10))
}

// Append appends value to that of key, which is made if it does not exist, and
// returns the new length in bytes.
func (c *Client) Append(ctx context.Context, key, value string) (int64, error) {
	return c.integer(ctx, "APPEND", key, value)
}

// SetBit sets or clears a bit of the value of key, which grows if it must, and returns what the
// bit was. Bit 0 is the highest one of the first byte.
func (c *Client) SetBit(ctx context.Context, key string, offset int64, bit bool) (before bool, err error) {
	digit := "0"
	if bit {
		digit = "1"
	}
	n, err := c.integer(ctx, "SETBIT", key, strconv.FormatInt(offset, 10), digit)
	return n == 1, err
}

// GetBit returns a bit of the value of key. What was never set is false.
func (c *Client) GetBit(ctx context.Context, key string, offset int64) (bool, error) {
	n, err := c.integer(ctx, "GETBIT", key, strconv.FormatInt(offset, 10))
	return n == 1, err
}

// BitCount returns how many bits of the value of key are set.
func (c *Client) BitCount(ctx context.Context, key string) (int64, error) {
	return c.integer(ctx, "BITCOUNT", key)
}

// BitOp combines the values of keys bit by bit with AND, OR, XOR or, if there is one, NOT. It
// keeps the outcome in to, and returns its length in bytes. All keys must be in one slot.
func (c *Client) BitOp(ctx context.Context, operation, to string, keys ...string) (int64, error) {
	return c.integer(ctx, append([]string{"BITOP", operation, to}, keys...)...)
}

// PFAdd lets the HyperLogLog in key see elements; it is made if it does not exist. changed
// tells whether its count may differ since.
func (c *Client) PFAdd(ctx context.Context, key string, elements ...string) (changed bool, err error) {
	n, err := c.integer(ctx, append([]string{"PFADD", key}, elements...)...)
	return n == 1, err
}

// PFCount returns about how many different elements the HyperLogLogs in keys, which must all be
// in one slot, have seen together.
func (c *Client) PFCount(ctx context.Context, keys ...string) (int64, error) {
	return c.integer(ctx, append([]string{"PFCOUNT"}, keys...)...)
}

// PFMerge lets the HyperLogLog in to see what those in keys have seen. All keys must be in one
// slot.
func (c *Client) PFMerge(ctx context.Context, to string, keys ...string) error {
	_, err := c.Do(ctx, append([]string{"PFMERGE", to}, keys...)...)
	return err
}

// Expire lets key expire after ttl, which is counted in ms, and tells whether it exists.
func (c *Client) Expire(ctx context.Context, key string, ttl time.Duration) (bool, error) {
	n, err := c.integer(ctx, "PEXPIRE", key, strconv.FormatInt(ttl.Milliseconds(), 10))
	return n == 1, err
}

// Dump returns the value of key in the form that Restore and Redis's RESTORE take, and whether
// it exists.
func (c *Client) Dump(ctx context.Context, key string) (dumped string, found bool, err error) {
	return c.text(ctx, "DUMP", key)
}

// Restore sets key to a value that Dump or Redis's DUMP has returned; with a ttl of 0 it does not
// expire.
func (c *Client) Restore(ctx context.Context, key, dumped string, ttl time.Duration) error {
	ms := ttl.Milliseconds()
	if ms == 0 { // less than a millisecond must not become for ever
		ms = int64(cmp.Compare(ttl, 0))
	}
	_, err := c.Do(ctx, "RESTORE", key, strconv.FormatInt(ms, 10), dumped, "REPLACE")
	return err
}

func (c *Client) text(ctx context.Context, args ...string) (text string, found bool, err error) {
	reply, err := c.Do(ctx, args...)
	switch {
	case err != nil || reply.Kind == kv.Nil:
		return "", false, err
	case reply.Kind != kv.Bulk:
		return "", false, unexpected(args[0], reply)
	}
	return string(reply.Str), true, nil
}

func (c *Client) integer(ctx context.Context, args ...string) (int64, error) {
	reply, err := c.Do(ctx, args...)
	if err == nil && reply.Kind != kv.Int {
		err = unexpected(args[0], reply)
	}
	return reply.Int, err
}

// unexpected reports a reply of a kind that the command never has: the address
// is hardly that of a raftkv node.
func unexpected(name string, reply kv.Reply) error {
	return fmt.Errorf("%s: the reply %.40q makes no sense; is the address a raftkv node's?", name, reply.String())
}
