package redisserver_test

import (
	"testing"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
)

// FuzzDeliverMessage takes what another node says that its clients have published.
func FuzzDeliverMessage(f *testing.F) {
	f.Add(resp.AppendCommand(resp.AppendCommand(nil, "PUBLISH", "a", "b"), "SPUBLISH", "a", "b"))
	f.Add([]byte("*0\r\n*1\r\n$7\r\npublish\r\n"))
	s := redisserver.New(&fakeNode{}, redisserver.Options{})
	f.Fuzz(func(_ *testing.T, said []byte) {
		_ = s.DeliverMessages(said) // only a panic is wrong
	})
}
