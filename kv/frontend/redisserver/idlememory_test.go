package redisserver_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"raftkv/kv/frontend/redisserver"
	"raftkv/tests/cluster"
)

func liveBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestIdleConnectionsKeepNoLargeCommand(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		const connections, size = 16, 512 << 10
		value, before := strings.Repeat("v", size), liveBytes()
		for i := range connections {
			p := w.dial(t)
			if i%2 == 0 {
				p.send("SET", "k", value)
				p.want("OK")
			} else {
				p.send("SISMEMBER", "set", value)
				p.want("0")
			}
			runtime.GC() // two collections empty the pool of buffers, so that the connections do not share one
			runtime.GC()
		}
		cluster.Eventually(t, "a small heap", func() error { // pooled buffers go with the second collection
			if grown := liveBytes() - before; grown > connections*size/2 {
				return fmt.Errorf("it has grown by %d bytes", grown)
			}
			return nil
		})
	})
}
