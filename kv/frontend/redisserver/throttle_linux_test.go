package redisserver_test

import (
	"net"
	"sync"
	"testing"

	"raftkv/kv/frontend/redisserver"
)

// During a garbage collection, parsing alone costs each goroutine a share of the marking, and Raft would wait behind hundreds.
func TestCommandLeavesTheLoopThroughAThrottle(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := serve(t, l, redisserver.Options{})
	open := make(chan struct{})
	admit := sync.OnceFunc(func() { close(open) })
	defer admit()
	w.HoldHandoffs(open)
	script, other := w.dial(t), w.dial(t)
	script.send("EVAL", "return redis.call('SET', KEYS[1], 'v')", "1", "k")
	for range 100 {
		other.sees("GET k", "(nil)")
	}
	admit()
	script.get()
	other.sees("GET k", "v")
}
