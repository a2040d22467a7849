//go:build long

package semantics

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// MIGRATE of redis-server moves keys to raftkv as to another redis-server.
func TestMigrateFromRedis(t *testing.T) {
	redis := redisServer(t)
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	p := connect(t, c.At("n1").Redis, redis, "2")
	values := map[string]string{"{m}1": "12", "{m}2": strings.Repeat("again ", 1000), "{m}3": "\x00\xff"}
	host, port, _ := net.SplitHostPort(c.At("n1").Redis)
	migrate := []string{"MIGRATE", host, port, "", "0", "10000", "KEYS"}
	for key, value := range values {
		if _, err := p.redis.do([]string{"SET", key, value, "EX", "1000"}); err != nil {
			t.Fatal(err)
		}
		migrate = append(migrate, key)
	}
	if reply, err := p.redis.do(migrate); err != nil || reply != "+OK\r\n" {
		t.Fatal(reply, err)
	}
	for key, value := range values {
		reply, err := p.raftkv.do([]string{"GET", key})
		if _, got, _ := bytes.Cut([]byte(reply), []byte("\r\n")); err != nil || string(got) != value+"\r\n" {
			t.Errorf("%s: %.100q, %v", key, reply, err)
		}
		if reply, err := p.raftkv.do([]string{"TTL", key}); err != nil || !strings.HasPrefix(reply, ":9") && reply != ":1000\r\n" {
			t.Errorf("TTL of %s: %q, %v", key, reply, err)
		}
		if reply, err := p.redis.do([]string{"EXISTS", key}); err != nil || reply != ":0\r\n" {
			t.Errorf("%s is still in redis-server: %q, %v", key, reply, err)
		}
	}
}
