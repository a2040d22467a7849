package livecheck

import (
	"context"
	"math/rand/v2"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
)

// worker is the common part of clients and pinned readers. Not safe for concurrent use.
type worker struct {
	load *load
	ctx  context.Context // ends when it is to stop
	id   int
	rnd  *rand.Rand
}

// pace sleeps so that the given number of workers together produce the given tenths of the rate. begin is the start of
// the last operation.
func (p *worker) pace(begin int64, persons, tenths int) {
	rate := p.load.traffic.options.Rate
	each := int64(10*time.Second) * int64(persons) / int64(rate*tenths)
	if left := begin + each/2 + p.rnd.Int64N(each) - p.load.now(); left > 0 {
		timing.Pause(p.ctx, time.Duration(left))
	}
	p.waitWhileSuspended()
}

func (p *worker) waitWhileSuspended() {
	for p.load.traffic.suspended.Load() && p.ctx.Err() == nil {
		timing.Pause(p.ctx, 100*time.Millisecond)
	}
}

// shutdownGrace is how long a stopping worker waits for a reply. An abandoned write could recreate a deleted key.
const shutdownGrace = time.Second

// nodeConn is a connection that is closed shutdownGrace after its worker is asked to stop.
type nodeConn struct {
	*nodeclient.Conn
	release func() bool
}

func (p *worker) dial(address string) (nodeConn, error) {
	conn, err := p.load.redis().Dial(address)
	if err != nil {
		return nodeConn{}, err
	}
	return nodeConn{conn, context.AfterFunc(p.ctx, func() { time.AfterFunc(shutdownGrace, conn.Close) })}, nil
}

func (l nodeConn) close() {
	l.release()
	l.Conn.Close()
}
