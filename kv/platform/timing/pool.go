package timing

import (
	"context"
	"sync"
	"sync/atomic"
)

// maxIdleGoroutines bounds the goroutines of a Pool that wait for work.
const maxIdleGoroutines = 256

// Pool runs functions on goroutines that it uses again. A new goroutine must grow its stack several times, which takes
// longer than a short script.
type Pool struct {
	ctx  context.Context
	wait *sync.WaitGroup
	next chan func()
	idle atomic.Int32
}

// NewPool returns a pool whose goroutines count in wait. Idle ones end with ctx.
func NewPool(ctx context.Context, wait *sync.WaitGroup) *Pool {
	return &Pool{ctx: ctx, wait: wait, next: make(chan func())}
}

// Go runs work on an idle goroutine, or on a new one. It never blocks.
func (p *Pool) Go(work func()) {
	select {
	case p.next <- work:
	default:
		p.wait.Go(func() {
			for ; work != nil; work = p.await() {
				work()
			}
		})
	}
}

// await returns the next work, or nil if the goroutine is to end.
func (p *Pool) await() (work func()) {
	defer p.idle.Add(-1)
	if p.idle.Add(1) <= maxIdleGoroutines {
		select {
		case work = <-p.next:
		case <-p.ctx.Done():
		}
	}
	return work
}
