package redisserver_test

import (
	"testing"

	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/redisserver"
)

// Python's asyncio sends close_notify, and closes its socket only after the server's.
func TestCloseNotifyEndsABlockedCommand(t *testing.T) {
	queues := blocking.New()
	w := serveTLS(t, redisserver.Options{Blocked: queues})
	w.observeWrites(queues)
	worker, producer := w.dial(t), w.dial(t)
	worker.send("BLPOP", "jobs", "0")
	for queues.Len() == 0 {
		producer.ping()
	}
	worker.send("PING")
	worker.CloseWrite()
	for w.Clients() > 1 {
		producer.ping()
	}
	producer.sees("RPUSH jobs x", "1")
	producer.sees("LPOP jobs", "x")
}
