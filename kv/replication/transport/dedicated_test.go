package transport

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const distantDial = 60 * time.Millisecond

type distantNetwork struct{ Network }

func (d distantNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	time.Sleep(distantDial)
	return d.Network.Dial(ctx, addr)
}

func TestShortCallsPassBlockingOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		blocked := make(chan struct{}, 10*maxDials)
		a, b := listen(t, "c", nil), listen(t, "c", func(ctx context.Context, _ uint8, payload []byte) ([]byte, error) {
			if string(payload) == "block" {
				blocked <- struct{}{}
				<-ctx.Done()
			}
			return nil, nil
		})
		a.opts.Network = distantNetwork{a.opts.Network}
		var calls sync.WaitGroup
		t.Cleanup(calls.Wait)
		for range cap(blocked) {
			calls.Go(func() { _, _, _ = a.CallDedicated(t.Context(), b.Addr(), BlockingCall, 1, []byte("block")) })
		}
		time.Sleep(distantDial * 3 / 2)
		if len(blocked) != maxDials {
			t.Errorf("%d calls have dialed at once, want %d", len(blocked), maxDials)
		}
		start := time.Now()
		for range 3 {
			if _, _, err := a.CallDedicated(t.Context(), b.Addr(), ShortCall, 1, nil); err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(start); took != distantDial {
			t.Errorf("three short calls took %v, want the time of one dial", took)
		}
		for range cap(blocked) {
			<-blocked
		}
	})
}
