package livecheck

import (
	"context"
	"math/rand/v2"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
)

// person is what clients and watchers have in common. Not safe for concurrent use.
type person struct {
	load *load
	ctx  context.Context // ends when it is to stop
	id   int
	rnd  *rand.Rand
}

// pace rests so long that several persons together do so many tenths of the load's rate.
// begin is when the last operation began.
func (p *person) pace(begin int64, persons, tenths int) {
	rate := p.load.traffic.options.Rate
	if p.load.traffic.hot.Load() {
		rate *= hotter
	}
	each := int64(10*time.Second) * int64(persons) / int64(rate*tenths)
	if left := begin + each/2 + p.rnd.Int64N(each) - p.load.now(); left > 0 {
		timing.Pause(p.ctx, time.Duration(left))
	}
}

// lastAnswer is how long a person that is to stop waits for an answer. A write that it left behind might bring back a key
// that has been deleted.
const lastAnswer = time.Second

// link is a connection that breaks soon after its person is to stop, so that nobody waits long.
type link struct {
	*nodeclient.Conn
	release func() bool
}

func (p *person) dial(address string) (link, error) {
	conn, err := p.load.redis().Dial(address)
	if err != nil {
		return link{}, err
	}
	return link{conn, context.AfterFunc(p.ctx, func() { time.AfterFunc(lastAnswer, conn.Close) })}, nil
}

func (l link) close() {
	l.release()
	l.Conn.Close()
}
