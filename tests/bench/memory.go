package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"time"
)

// contents are what memory fills servers with: so many keys, or members.
var contents = map[string]func(ctx context.Context, s system, l load) error{
	"strings": fill,
	"hashes": func(ctx context.Context, s system, l load) error {
		hash := []string{"HSET", "hash:%d"}
		for field := range 10 {
			hash = append(hash, fmt.Sprint("field", field), "%s")
		}
		return crowd{64, 4}.fill(ctx, s, words(hash...), int(l.Keys))
	},
	"zset": func(ctx context.Context, s system, l load) error {
		return crowd{64, 4}.fill(ctx, s, words("ZADD", "zset", "%s", "member:%d"), int(l.Keys))
	},
}

// residence is how many bytes the largest process of a system occupies.
type residence struct{ empty, full, later int64 }

// memory prints how much memory the servers need for many keys.
func memory(ctx context.Context, args []string, out io.Writer) error {
	l := load{}
	systems, data := list{raftkvWAL, redisName}, list{"strings", "hashes", "zset"}
	idle := 30 * time.Second
	lab, err := labFor(ctx, "memory", args, func(f *flag.FlagSet) {
		f.Int64Var(&l.Keys, "keys", 1_000_000, "number of keys, or of members of the sorted set")
		f.IntVar(&l.Value, "value", 100, "size of strings in bytes")
		f.Var(&systems, "systems", "which systems; all but raftkv and redis have strings alone")
		f.Var(&data, "data", "of strings, hashes (of ten fields) and zset (one sorted set)")
		f.DurationVar(&idle, "idle", idle, "how long the servers are left alone before the second look")
	})
	if err != nil {
		return err
	}
	defer lab.close()
	fmt.Fprintf(out, "### Resident memory of the largest node with %d keys or members\n\n", l.Keys)
	fmt.Fprintf(out, "| data | system | empty | after writing | x redis | %v later | x redis | bytes for each, later |\n|---|---|---|---|---|---|---|---|\n", idle)
	for _, what := range data {
		if contents[what] == nil {
			return fmt.Errorf("there are no data %q: there are strings, hashes and zset", what)
		}
		all := make(map[string]residence)
		for _, name := range systems {
			note("%s: write %s", name, what)
			s, err := lab.system(ctx, name)
			if err == nil {
				all[name], err = reside(ctx, s, idle, func() error { return contents[what](ctx, s, l) })
			}
			if err != nil {
				return err
			}
			lab.drop(s)
		}
		for _, name := range systems {
			r, redis := all[name], all[redisName]
			fmt.Fprintf(out, "| %s | %s | %s MiB | %s MiB | %s | %s MiB | %s | %d |\n", what, name, mib(r.empty),
				mib(r.full), ratio(r.full, redis.full), mib(r.later), ratio(r.later, redis.later), (r.later-r.empty)/l.Keys)
		}
	}
	return nil
}

// reside looks at a system's memory before it is filled, after that, and after some rest.
func reside(ctx context.Context, s system, idle time.Duration, fill func() error) (r residence, err error) {
	look := func(at *int64) error {
		each, err := memoryOf(s)
		if err == nil {
			*at = slices.Max(each)
		}
		return err
	}
	if err := look(&r.empty); err != nil {
		return r, err
	}
	if err := fill(); err != nil {
		return r, err
	}
	if err := look(&r.full); err != nil {
		return r, err
	}
	if err := sleep(ctx, idle); err != nil {
		return r, err
	}
	err = look(&r.later)
	return r, err
}

func memoryOf(s system) (out []int64, err error) {
	for _, pid := range s.pids() {
		n, err := residentMemory(pid)
		if err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	return out, nil
}

func mib(n int64) string { return fmt.Sprintf("%.0f", float64(n)/(1<<20)) }

func ratio(a, b int64) string {
	if b == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", float64(a)/float64(b))
}
