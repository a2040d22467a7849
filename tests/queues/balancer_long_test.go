//go:build long

package queues

import (
	"context"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"
)

// balancer gives nodes one port, as HAProxy or a Service of Kubernetes does: each connection goes to
// the next node that is ready, and ends when that node dies.
type balancer struct {
	port     string
	starting sync.Map // addresses of nodes that are not ready
}

func balance(t *testing.T, nodes []string) *balancer {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &balancer{port: strconv.Itoa(l.Addr().(*net.TCPAddr).Port)}
	var all sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	all.Go(func() {
		for turn := 0; ; turn++ {
			client, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				defer client.Close()
				for i := range nodes {
					addr := nodes[(turn+i)%len(nodes)]
					if _, starts := b.starting.Load(addr); starts {
						continue
					}
					if node, err := net.Dial("tcp", addr); err == nil {
						join(t.Context(), client, node)
						return
					}
				}
			})
		}
	})
	return b
}

// join copies between two connections until one ends, or ctx.
func join(ctx context.Context, a, b net.Conn) {
	end := func() {
		a.Close()
		b.Close()
	}
	defer context.AfterFunc(ctx, end)()
	var both sync.WaitGroup
	for _, pair := range [][2]net.Conn{{a, b}, {b, a}} {
		both.Go(func() {
			_, _ = io.Copy(pair[0], pair[1]) // however it ends, the other side learns it by its own end
			end()
		})
	}
	both.Wait()
}
