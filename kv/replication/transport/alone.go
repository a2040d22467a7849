package transport

import "context"

// maxSpare is how many connections of Alone to a node stay open while nobody uses them.
const maxSpare = 128

// Alone is Propose on a connection that the call has for itself. So it may wait for any time, and the
// context of its handler ends when ctx does.
func (t *Transport) Alone(ctx context.Context, addr string, method uint8, payload []byte) (answer []byte, begun bool, err error) {
	p := t.peer(addr)
	l := p.spareLink()
	defer context.AfterFunc(t.ctx, l.close)()
	c, err := l.get(ctx)
	if begun = err == nil; begun {
		answer, err = c.call(ctx, method, payload)
	}
	if err != nil || !p.keepLink(l) {
		l.close()
	}
	return answer, begun, err
}

func (p *peer) spareLink() *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.spare) == 0 {
		return &link{t: p.urgent.t, addr: p.urgent.addr, traffic: p.traffic}
	}
	l := p.spare[len(p.spare)-1]
	p.spare = p.spare[:len(p.spare)-1]
	return l
}

func (p *peer) keepLink(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.spare) >= maxSpare {
		return false
	}
	p.spare = append(p.spare, l)
	return true
}

func (p *peer) closeSpare() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.spare {
		l.close()
	}
	p.spare, p.closed = nil, true
}
