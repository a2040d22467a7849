//go:build long

package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/security/certs"
	"raftkv/tests/cluster"
)

// A library that knows only Sentinel addresses moves on within 2 s when its node is cut off, also after late
// heartbeats. The cluster has three groups, TLS and a password, and is reached only through mapped ports.
func TestSentinelClientsMoveOn(t *testing.T) { inVirtualTime(t, testSentinelClientsMoveOn) }

func testSentinelClientsMoveOn(t *testing.T) {
	const password, longestPause = "sesame", 2 * time.Second
	authority, _, err := certs.OpenAuthority(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Node([]string{"127.0.0.1"}, false)
	if err != nil {
		t.Fatal(err)
	}
	trust, err := certs.Client(files.CA)
	if err != nil {
		t.Fatal(err)
	}
	trust.ServerName = "127.0.0.1"
	c := newNodes(t)
	var sentinels []string
	c.edit = func(config *Config) {
		port := nettest.Memory.FreePorts(2)
		config.Standalone, config.AnnounceStandalone = fmt.Sprint("127.0.0.1:", port), fmt.Sprint("127.0.0.1:", port+1)
		config.Groups, config.InitialNodes, config.Faults, config.Password, config.TLS = 3, 3, true, password, files
		forwardPort(t, config.AnnounceStandalone, config.Standalone)
		sentinels = append(sentinels, config.AnnounceStandalone)
	}
	for i := range 3 {
		c.start(i+1, t.TempDir())
	}
	allReady := func() {
		for _, n := range c.all {
			cluster.Eventually(t, n.ID()+" ready", func() error { return n.Ready(t.Context()) })
		}
	}
	allReady()
	time.Sleep(5 * time.Second) // the leaders spread

	options := goredis.FailoverOptions{
		MasterName: "mymaster", Password: password, SentinelPassword: password,
		Dialer: func(ctx context.Context, _, addr string) (net.Conn, error) {
			if !slices.Contains(sentinels, addr) {
				t.Errorf("the client was sent to %s, which is not announced", addr)
			}
			nc, err := nettest.Memory.Dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			return tls.Client(nc, trust), nil
		},
	}
	var client *goredis.Client
	var acked []string
	// write writes keys of all groups for some time, and returns the longest time without an acknowledgement.
	write := func(span time.Duration) (pause time.Duration) {
		last := time.Now()
		for end := last.Add(span); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			key := fmt.Sprint("k", len(acked))
			if client.Set(t.Context(), key, key, 0).Err() == nil {
				acked, pause, last = append(acked, key), max(pause, time.Since(last)), time.Now()
			}
		}
		return max(pause, time.Since(last))
	}
	inject := func(line string) (heal func()) {
		fault, err := c.all["n1"].faults.Fault(t.Context(), line, false)
		if err != nil {
			t.Fatal(err)
		}
		return func() { c.all["n1"].faults.Heal(t.Context(), fault.ID) }
	}
	for _, delays := range [][]string{nil, {"100ms", "200ms", "300ms"}} {
		for _, delay := range delays { // followers learn to wait longer
			heal := inject("delay " + delay)
			time.Sleep(time.Second)
			heal()
			time.Sleep(time.Second)
		}
		allReady()
		// The worst case: the client asks the master itself, so no +switch-master reaches it.
		master := c.all["n1"].routes.Sentinel().Master
		options.SentinelAddrs = []string{master.Addr()}
		client = goredis.NewFailoverClient(&options)
		write(100 * time.Millisecond)
		heal := inject("isolate " + master.ID)
		pause := write(3 * time.Second)
		t.Logf("after delays of %v the longest pause is %v", delays, pause)
		if pause > longestPause {
			t.Errorf("that is more than %v", longestPause)
		}
		heal()
		allReady()
		for _, key := range acked {
			if got, err := client.Get(t.Context(), key).Result(); got != key {
				t.Errorf("%s is %q, %v", key, got, err)
			}
		}
		client.Close()
	}

	options.SentinelPassword = "wrong"
	stranger := goredis.NewFailoverClient(&options)
	defer stranger.Close()
	if stranger.Ping(t.Context()).Err() == nil {
		t.Error("the master is named to a client with a wrong password")
	}
}
