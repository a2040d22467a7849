//go:build long

package clients

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// steps are things done one after the other until one fails for good.
type steps struct{ err error }

// again does what an application does about errors: it tries again with the same client.
func (s *steps) again(what string, fn func() error) {
	for deadline := time.Now().Add(30 * time.Second); s.err == nil; time.Sleep(20 * time.Millisecond) {
		err := fn()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			s.err = fmt.Errorf("%s: %w", what, err)
		}
	}
}

func (s *steps) same(what string, got, want any) {
	if s.err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
		s.err = fmt.Errorf("%s: %v instead of %v", what, got, want)
	}
}

// written are the values of keys whose write was acknowledged.
type written map[string]string

// missed returns those that a scan has not found.
func (w written) missed(found []string) []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(w)), func(key string) bool { return slices.Contains(found, key) })
}

type goRedis struct {
	ctx     context.Context
	rdb     *redis.ClusterClient
	locks   *redsync.Redsync
	limiter *redis_rate.Limiter
	rounds  int
	written written
}

func startGoRedis(t *testing.T, addrs []string) (program, error) {
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ClusterStateReloadInterval: time.Second})
	t.Cleanup(func() { rdb.Close() })
	return &goRedis{
		ctx: t.Context(), rdb: rdb, written: make(written),
		locks: redsync.New(goredis.NewPool(rdb)), limiter: redis_rate.NewLimiter(rdb),
	}, nil
}

func (p *goRedis) round() error {
	var s steps
	p.rounds++
	key := fmt.Sprint("go-redis:", p.rounds)
	s.again("SET", func() error { return p.rdb.Set(p.ctx, key, "x", 10*time.Minute).Err() })
	p.written[key] = "x"

	a, b := "{"+key+"}a", "{"+key+"}b"
	s.again("MULTI", func() error {
		_, err := p.rdb.TxPipelined(p.ctx, func(tx redis.Pipeliner) error {
			tx.Set(p.ctx, a, "a", 0)
			tx.Set(p.ctx, b, "b", 0)
			return nil
		})
		return err
	})
	p.written[a], p.written[b] = "a", "b"

	var keys []string
	for i := range 20 {
		keys = append(keys, fmt.Sprint(key, ":", i))
	}
	s.again("a pipeline", func() error {
		_, err := p.rdb.Pipelined(p.ctx, func(pipe redis.Pipeliner) error {
			for _, k := range keys {
				pipe.Set(p.ctx, k, k, 0)
			}
			return nil
		})
		return err
	})
	for _, k := range keys {
		p.written[k] = k
	}

	// A lock whose answer was lost with a leader is free when it expires.
	lock := p.locks.NewMutex(key+":lock", redsync.WithExpiry(5*time.Second), redsync.WithTries(1))
	s.again("a lock", func() error { return lock.LockContext(p.ctx) })
	other := p.locks.NewMutex(key+":lock", redsync.WithTries(1))
	if err := other.LockContext(p.ctx); s.err == nil && err == nil && time.Now().Before(lock.Until()) {
		s.err = fmt.Errorf("two have the lock %s", key)
	}
	lock.UnlockContext(p.ctx)

	allowed := 0
	for range 5 {
		s.again("a limiter", func() error {
			r, err := p.limiter.Allow(p.ctx, key, redis_rate.PerHour(3))
			if err == nil {
				allowed += r.Allowed
			}
			return err
		})
	}
	if s.err == nil && allowed > 3 {
		s.err = fmt.Errorf("%d were allowed of 3", allowed)
	}
	return s.err
}

func (p *goRedis) end() error {
	var s steps
	for key, value := range p.written {
		var got string
		s.again("GET", func() (err error) {
			got, err = p.rdb.Get(p.ctx, key).Result()
			if errors.Is(err, redis.Nil) {
				err = nil
			}
			return err
		})
		s.same(key, got, value)
	}
	var found []string
	s.again("SCAN", func() error {
		var mu sync.Mutex // masters are asked at the same time
		return p.rdb.ForEachMaster(p.ctx, func(ctx context.Context, master *redis.Client) error {
			keys := master.Scan(ctx, 0, "*go-redis:*", 100).Iterator()
			for key := range keys.Vals(ctx) {
				mu.Lock()
				found = append(found, key)
				mu.Unlock()
			}
			return keys.Err()
		})
	})
	s.same("keys that SCAN misses", p.written.missed(found), "[]")
	return s.err
}

type rueidisProgram struct {
	ctx     context.Context
	client  rueidis.Client
	release *rueidis.Lua
	rounds  int
	written written
}

func startRueidis(t *testing.T, addrs []string) (program, error) {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addrs, DisableCache: true})
	if err != nil {
		return nil, err
	}
	t.Cleanup(client.Close)
	release := rueidis.NewLuaScript("if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0")
	return &rueidisProgram{ctx: t.Context(), client: client, release: release, written: make(written)}, nil
}

func (p *rueidisProgram) set(key string) rueidis.Completed {
	return p.client.B().Set().Key(key).Value(key).Ex(10 * time.Minute).Build()
}

// first returns the first error of several results.
func first(results []rueidis.RedisResult) error {
	for _, r := range results {
		if err := r.Error(); err != nil {
			return err
		}
	}
	return nil
}

func (p *rueidisProgram) round() error {
	var s steps
	p.rounds++
	key := fmt.Sprint("rueidis:", p.rounds)
	s.again("SET", func() error { return p.client.Do(p.ctx, p.set(key)).Error() })
	p.written[key] = key

	a, b := "{"+key+"}a", "{"+key+"}b"
	s.again("MULTI", func() error {
		return p.client.Dedicated(func(c rueidis.DedicatedClient) error {
			return first(c.DoMulti(p.ctx, c.B().Multi().Build(), p.set(a), p.set(b), c.B().Exec().Build()))
		})
	})
	p.written[a], p.written[b] = a, b

	var keys []string
	for i := range 20 {
		keys = append(keys, fmt.Sprint(key, ":", i))
	}
	s.again("a pipeline", func() error {
		var commands rueidis.Commands
		for _, k := range keys {
			commands = append(commands, p.set(k))
		}
		return first(p.client.DoMulti(p.ctx, commands...))
	})
	for _, k := range keys {
		p.written[k] = k
	}

	lock := key + ":lock"
	s.again("a lock", func() error {
		err := p.client.Do(p.ctx, p.client.B().Set().Key(lock).Value("me").Nx().Build()).Error()
		if rueidis.IsRedisNil(err) { // an earlier try has it
			err = nil
		}
		return err
	})
	s.again("the release", func() error { return p.release.Exec(p.ctx, p.client, []string{lock}, []string{"me"}).Error() })
	s.again("EXISTS", func() error {
		n, err := p.client.Do(p.ctx, p.client.B().Exists().Key(lock).Build()).AsInt64()
		if err == nil {
			s.same("locks that were released", n, 0)
		}
		return err
	})
	return s.err
}

func (p *rueidisProgram) end() error {
	var s steps
	for key, value := range p.written {
		var got string
		s.again("GET", func() (err error) {
			got, err = p.client.Do(p.ctx, p.client.B().Get().Key(key).Build()).ToString()
			if rueidis.IsRedisNil(err) {
				err = nil
			}
			return err
		})
		s.same(key, got, value)
	}
	var found []string
	s.again("SCAN", func() error {
		for _, node := range p.client.Nodes() {
			for page := (rueidis.ScanEntry{}); ; {
				var err error
				page, err = node.Do(p.ctx, node.B().Scan().Cursor(page.Cursor).Match("*rueidis:*").Count(100).Build()).AsScanEntry()
				if err != nil {
					return err
				}
				if found = append(found, page.Elements...); page.Cursor == 0 {
					break
				}
			}
		}
		return nil
	})
	s.same("keys that SCAN misses", p.written.missed(found), "[]")
	return s.err
}
