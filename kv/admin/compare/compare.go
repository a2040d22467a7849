// Package compare checks that two servers that speak the Redis protocol have the same keys, with the same values and
// times to live. It is for moves from and to Redis, and only reads.
//
// Values are read by the commands of their types, since DUMP gives other bytes for the same value. Both servers may be
// in use: a key that differs is read again a few times, in case a write was on its way.
//
// Of a stream it also compares the last id, the positions of the consumer groups, and the owners of pending entries. Of a
// hash it also compares the deadlines of the fields.
package compare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"raftkv/kv/platform/timing"
)

// Options configure a comparison.
type Options struct {
	// Slack is the tolerance for times to live: tools that copy keys send the remaining TTL, a moment later.
	Slack time.Duration
	// Pause is the delay before each recheck of the keys that differ.
	Pause time.Duration
}

const (
	maxRechecks = 3
	// maxSuspects bounds the keys that are kept for rechecks. With more, the comparison ends early.
	maxSuspects = 100_000
)

// Difference is a key that is not the same at both servers.
type Difference struct {
	Database int
	Key      string
	How      string
}

// Result is the outcome of a comparison.
type Result struct {
	Keys        int // of the first server that were read; SCAN may give some twice
	Differences []Difference
	Cut         bool // there were too many differences to go on
}

type dbKey struct {
	db  int
	key string
}

type comparison struct {
	Options
	a, b     *Server
	keys     int
	suspects map[dbKey]string
}

var errTooManyDifferences = fmt.Errorf("more than %d keys differ between the two servers", maxSuspects)

// Run compares all databases of two servers.
func Run(ctx context.Context, a, b *Server, o Options) (Result, error) {
	c := &comparison{Options: o, a: a, b: b, suspects: make(map[dbKey]string)}
	err := c.scanBoth(ctx)
	for look := 0; look < maxRechecks && err == nil && len(c.suspects) > 0; look++ {
		timing.Pause(ctx, o.Pause)
		err = cmp.Or(ctx.Err(), c.recheck())
	}
	out := Result{Keys: c.keys, Cut: err == errTooManyDifferences} //nolint:errorlint // it is never wrapped
	if err != nil && !out.Cut {
		return out, err
	}
	for at, how := range c.suspects {
		out.Differences = append(out.Differences, Difference{at.db, at.key, how})
	}
	slices.SortFunc(out.Differences, func(x, y Difference) int { return cmp.Or(x.Database-y.Database, cmp.Compare(x.Key, y.Key)) })
	return out, nil
}

// scanBoth compares the keys of the first server, and looks for those that only the second one has.
func (c *comparison) scanBoth(ctx context.Context) error {
	err := c.a.scan(ctx, func(db int, keys []string) error {
		c.keys += len(keys)
		return c.compare(db, keys)
	})
	if err != nil {
		return err
	}
	return c.b.scan(ctx, func(db int, keys []string) error {
		missing, err := c.a.missing(db, keys)
		if err != nil {
			return err
		}
		return c.compare(db, missing)
	})
}

func (c *comparison) recheck() error {
	byDB := make(map[int][]string)
	for at := range maps.Keys(c.suspects) {
		byDB[at.db] = append(byDB[at.db], at.key)
	}
	for db, all := range byDB {
		for keys := range slices.Chunk(all, pageSize) {
			if err := c.compare(db, keys); err != nil {
				return err
			}
		}
	}
	return nil
}

// compare reads keys at both servers at the same time, and notes which differ.
func (c *comparison) compare(db int, keys []string) error {
	var second []*value
	done := make(chan error, 1)
	go func() {
		var err error
		second, err = c.b.read(db, keys)
		done <- err
	}()
	first, err := c.a.read(db, keys)
	if err = cmp.Or(err, <-done); err != nil {
		return err
	}
	for i, key := range keys {
		if how := c.difference(first[i], second[i]); how != "" {
			c.suspects[dbKey{db, key}] = how
		} else {
			delete(c.suspects, dbKey{db, key})
		}
	}
	if len(c.suspects) > maxSuspects {
		return errTooManyDifferences
	}
	return nil
}

// difference says how two values differ, or "".
func (c *comparison) difference(a, b *value) string {
	switch {
	case a.kind == none && b.kind == none:
	case a.kind == none:
		return "missing at " + c.a.Addr
	case b.kind == none:
		return "missing at " + c.b.Addr
	case a.kind != b.kind:
		return fmt.Sprintf("other type: %s and %s", a.kind, b.kind)
	case a.unreadable || b.unreadable:
		return "a " + a.kind + " that could not be read"
	case !maps.Equal(a.elementHashes, b.elementHashes):
		return "other value"
	default:
		return cmp.Or(c.deadlineDifference(a.expires, b.expires), c.fieldDifference(a, b))
	}
	return ""
}

// deadlineDifference says how two deadlines differ, or "". Zero means none.
func (c *comparison) deadlineDifference(a, b time.Time) string {
	switch {
	case a.IsZero() != b.IsZero():
		return "expires at one server only"
	case a.Sub(b).Abs() > c.Slack:
		return fmt.Sprintf("times to live differ by %v", a.Sub(b).Abs().Round(time.Millisecond))
	}
	return ""
}

// fieldDifference describes the alphabetically first field of a hash whose deadlines differ, or returns "".
func (c *comparison) fieldDifference(a, b *value) (how string) {
	var first string
	for _, v := range []*value{a, b} {
		for name := range v.fieldExpires {
			if how != "" && name >= first {
				continue
			}
			if differs := c.deadlineDifference(a.fieldExpires[name], b.fieldExpires[name]); differs != "" {
				first, how = name, fmt.Sprintf("field %.100q: %s", name, differs)
			}
		}
	}
	return how
}
