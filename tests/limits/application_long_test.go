//go:build long

package limits

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/tests/cluster"
)

const (
	hashes = 500
	// warmUpChanges fill the change logs of three groups.
	warmUpChanges = 450_000
)

// application is the load of TestNothingGrows. Its data has a fixed size, and it uses only the nodes that are never killed.
type application struct {
	t      *testing.T
	random *rand.Rand
	pool   []*cluster.Conn // at standalone ports
	cache  *cluster.Conn   // it tracks the keys that it reads
	rounds int
	// done counts the successful commands by name, and streamed the bytes of each stream by its path.
	done     map[string]int
	streamed map[string]*atomic.Int64
}

func startApplication(t *testing.T, c *cluster.Cluster, random *rand.Rand) *application {
	a := &application{t: t, random: random, done: make(map[string]int), streamed: make(map[string]*atomic.Int64)}
	for _, id := range []string{"n1", "n2", "n1", "n2"} {
		a.pool = append(a.pool, cluster.MustDial(t, c.At(id).Standalone))
	}
	a.cache = cluster.MustDial(t, c.At("n2").Standalone)
	a.send(a.cache, [][]string{{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}})
	var streams sync.WaitGroup
	t.Cleanup(streams.Wait)
	open := func(path string, period, length time.Duration) {
		bytes, url := new(atomic.Int64), "http://"+c.At("n1").HTTP+path
		a.streamed[path] = bytes
		streams.Go(func() {
			timing.Every(t.Context(), period, func(ctx context.Context) {
				ctx, cancel := context.WithTimeout(ctx, length)
				defer cancel()
				readStream(ctx, url, bytes)
			})
		})
	}
	open("/v1/watch?prefix=config:", time.Second, 24*time.Hour)
	open("/page/scene", 2*time.Minute, 15*time.Second) // it starts test clients, which take half a processor
	a.warmUp()
	return a
}

// readStream reads until the stream ends. checkWorked notices one that never opens.
func readStream(ctx context.Context, url string, bytes *atomic.Int64) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	for err == nil && response.StatusCode == http.StatusOK {
		_, err = io.CopyN(io.Discard, response.Body, 16)
		bytes.Add(16)
	}
}

func user(i int) string { return fmt.Sprint("user:", i) }

// warmUp creates hashes of 3 kB, and changes them until the bounded caches are full.
func (a *application) warmUp() {
	var create, change [][]string
	for i := range hashes {
		command := []string{"HSET", user(i)}
		for field := range 30 {
			command = append(command, fmt.Sprint("field", field), strings.Repeat("v", 90))
		}
		create, change = append(create, command), append(change, []string{"HINCRBY", user(i), "visits", "1"})
	}
	a.send(a.pool[0], create)
	for range warmUpChanges / hashes {
		a.send(a.pool[0], change)
	}
}

// work sends one round of mixed commands. Faults make some of them fail.
func (a *application) work() {
	a.rounds++
	for i, conn := range a.pool {
		var commands [][]string
		for range 5 {
			n := a.random.IntN(hashes)
			member, queue := fmt.Sprint("member", n), fmt.Sprint("queue:", n%10)
			commands = append(commands, [][]string{
				{"HINCRBY", user(n), "visits", "1"},
				{"ZINCRBY", "ranking", "1", member},
				{"SADD", "online", member},
				{"LPUSH", queue, member},
				{"LTRIM", queue, "0", "99"},
				{"XADD", "events", "MAXLEN", "1000", "*", "user", member},
				{"SET", fmt.Sprint("page:", a.random.IntN(2000)), strings.Repeat("v", 1000)},
				{"SET", fmt.Sprint("token:", a.random.Uint64()), member, "EX", "5"},
			}...)
		}
		counter := fmt.Sprint("counter:", a.random.IntN(100))
		a.send(conn, commands)
		a.send(conn, [][]string{{"RAFTKV.ONCE", counter, fmt.Sprint("client-", i), fmt.Sprint(a.rounds), "INCR", counter}})
	}
	a.send(a.pool[0], [][]string{{"SET", "config:round", fmt.Sprint(a.rounds)}})
	for range 10 {
		a.send(a.cache, [][]string{{"HGET", user(a.random.IntN(hashes)), "visits"}})
	}
}

func (a *application) send(conn *cluster.Conn, commands [][]string) {
	if err := conn.SendAll(commands); err != nil {
		a.t.Fatal(err)
	}
	for len(commands) > 0 {
		reply, err := conn.Receive()
		switch {
		case err != nil:
			a.t.Fatalf("%s: %v", commands[0][0], err)
		case len(reply.Elems) > 0 && string(reply.Elems[0].Str) == "invalidate":
			a.done["an invalidation"]++
			continue
		case reply.Kind != kv.Error:
			a.done[commands[0][0]]++
		}
		commands = commands[1:]
	}
}

// checkWorked fails the test if a part of the load was missing.
func (a *application) checkWorked() {
	for _, name := range []string{"HINCRBY", "ZINCRBY", "SADD", "LPUSH", "XADD", "SET", "RAFTKV.ONCE", "HGET", "an invalidation"} {
		if a.done[name] < a.rounds/4 {
			a.t.Errorf("%s succeeded %d times in %d rounds", name, a.done[name], a.rounds)
		}
	}
	for path, bytes := range a.streamed {
		if bytes.Load() < int64(20*a.rounds) {
			a.t.Errorf("%s sent %d bytes in %d rounds", path, bytes.Load(), a.rounds)
		}
	}
}
