//go:build long && linux

package containers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/security/certs"
	"raftkv/tests/cluster"
)

// writer is a client of the Service. It writes new keys until the test ends, each with its name as the value.
type writer struct {
	kubelet  *kubelet
	tls      *tls.Config
	password string

	mu    sync.Mutex
	acked []string
}

func startWriter(t *testing.T, k *kubelet, ca string) *writer {
	t.Helper()
	var secret struct{ Data struct{ Password []byte } }
	config, err := certs.Client(ca)
	check(t, errors.Join(err, k.api.get("secrets/raftkv", &secret)))
	config.ServerName = "raftkv-ready.default.svc"
	w := &writer{kubelet: k, tls: config, password: string(secret.Data.Password)}
	t.Cleanup(timing.Background(k.ctx, func(ctx context.Context) {
		for batch := 0; ctx.Err() == nil; batch++ {
			if ready := k.ready(); len(ready) > 0 {
				w.writeBatch(ready[rand.IntN(len(ready))], batch)
			}
			timing.Pause(ctx, 10*time.Millisecond)
		}
	}))
	return w
}

func (w *writer) dial(e endpoint) (*cluster.Conn, error) {
	nc, err := tls.Dial("tcp", e.ip+":6001", w.tls)
	if err != nil {
		return nil, err
	}
	conn := cluster.NewConn(e.ip, nc)
	if _, err := conn.Do("AUTH", w.password); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// writeBatch ends at the first error, which is expected when a pod stops.
func (w *writer) writeBatch(e endpoint, batch int) {
	conn, err := w.dial(e)
	if err != nil {
		return
	}
	defer conn.Close()
	for i := range 50 {
		key := fmt.Sprintf("key:%d:%d.", batch, i)
		if reply, err := conn.Do("SET", key, key); err != nil || string(reply.Str) != "OK" {
			return
		}
		w.mu.Lock()
		w.acked = append(w.acked, key)
		w.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
	}
}

func (w *writer) acknowledged() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

// verify waits for a number of ready pods and for a further write. Then each pod must return all acknowledged writes.
func (w *writer) verify(t *testing.T, pods int) {
	t.Helper()
	var ready []endpoint
	before := len(w.acknowledged())
	cluster.Eventually(t, fmt.Sprint(pods, " ready pods and a write"), func() error {
		ready = w.kubelet.ready()
		if writes := len(w.acknowledged()) - before; len(ready) != pods || writes == 0 {
			return fmt.Errorf("%d pods, %d writes", len(ready), writes)
		}
		return nil
	})
	keys := w.acknowledged()
	for _, e := range ready {
		conn, err := w.dial(e)
		check(t, err)
		for chunk := range slices.Chunk(keys, 200) {
			var reads [][]string
			for _, key := range chunk {
				reads = append(reads, []string{"GET", key})
			}
			check(t, conn.SendAll(reads))
			for _, key := range chunk {
				if reply, err := conn.Receive(); err != nil || string(reply.Str) != key {
					t.Fatalf("%s at %s: %q, %v", key, e.ip, reply.Str, err)
				}
			}
		}
		conn.Close()
	}
	t.Logf("%d pods have all %d acknowledged writes", pods, len(keys))
}
