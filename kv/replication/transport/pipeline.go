package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/timing"
)

// inFlight and inFlightBytes bound the appends under way to one follower. One is always
// allowed. A follower that is far away has to catch up with small entries, too.
const (
	inFlight      = timing.MaxInFlight
	inFlightBytes = 2 * maxAppendBytes
)

// pipeline sends appends without waiting for the answers to earlier ones. Raft
// owns it and calls AppendEntries from one goroutine.
type pipeline struct {
	group    *Group
	target   raft.ServerID
	conn     *clientConn
	sent     chan *appendFuture
	answered chan raft.AppendFuture
	bytes    atomic.Int64  // under way
	less     chan struct{} // has one when there are less
	refused  chan struct{} // closed when an append has failed: raft takes no more answers
	stop     chan struct{}
	once     sync.Once
	done     chan struct{}
}

var _ raft.AppendPipeline = (*pipeline)(nil)

// AppendEntriesPipeline opens a pipeline to a follower.
func (g *Group) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	c, err := g.peer(id, target).bulk.get(g.ctx)
	if err != nil {
		return nil, err
	}
	p := &pipeline{
		group: g, target: id, conn: c,
		sent:     make(chan *appendFuture, inFlight),
		answered: make(chan raft.AppendFuture, inFlight),
		less:     make(chan struct{}, 1),
		refused:  make(chan struct{}),
		stop:     make(chan struct{}),
		done:     make(chan struct{}),
	}
	go p.collect()
	return p, nil
}

// AppendEntries sends an append and then the follower's backlog. It blocks while too many are under way.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	first := *args // raft reads the request again with the answer, in another goroutine
	last, err := p.send(&first, resp)
	backlog := p.group.backlog.Load()
	if err != nil || backlog == nil {
		return last, err
	}
	for next := range (*backlog)(p.target, &first) {
		p.group.extend(p.target, next) // otherwise a distant follower gets fewer entries a second than a near quorum commits
		if last, err = p.send(next, new(raft.AppendEntriesResponse)); err != nil {
			return nil, err
		}
		*args = *next // raft continues after the entries that args has when this returns
	}
	return last, nil
}

// send sends one append. If it is split into parts, each has its own answer.
func (p *pipeline) send(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if err := p.group.beforeSend(p.target, args); err != nil {
		return nil, err
	}
	var last raft.AppendFuture
	for i, part := range p.group.parts(args) {
		if i > 0 {
			resp = new(raft.AppendEntriesResponse)
		}
		f, err := p.append(part, resp)
		if err != nil {
			return nil, err
		}
		last = f
	}
	return last, nil
}

// admit waits until so many bytes more may be under way.
func (p *pipeline) admit(bytes int64) error {
	for p.bytes.Load() > 0 && p.bytes.Load()+bytes > inFlightBytes {
		select {
		case <-p.less:
		case <-p.refused:
			return raft.ErrPipelineShutdown
		case <-p.stop:
			return raft.ErrPipelineShutdown
		}
	}
	p.bytes.Add(bytes)
	return nil
}

func (p *pipeline) append(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (*appendFuture, error) {
	size := int64(dataSize(args.Entries))
	if err := p.admit(size); err != nil {
		return nil, err
	}
	f := &appendFuture{start: time.Now(), bytes: size, args: args, resp: resp, done: make(chan struct{})}
	honest := p.group.honest(args)
	x := p.group.appendExchange(p.conn, p.target, honest)
	encode := func(dst []byte, out *frameWriter) []byte { return p.group.encodeAppend(dst, out, p.target, honest) }
	if err := p.conn.startWhen(p.group.ctx, true, x, methodAppend, p.group.id, encode); err != nil {
		return nil, err
	}
	f.exchange = x
	select {
	case p.sent <- f:
		return f, nil
	case <-p.refused:
		return nil, raft.ErrPipelineShutdown
	case <-p.stop:
		return nil, raft.ErrPipelineShutdown
	}
}

// collect waits for the answers in the order of the requests.
func (p *pipeline) collect() {
	defer close(p.done)
	good := true
	for {
		select {
		case f := <-p.sent:
			f.err = p.group.finishAppend(f.exchange, p.target, f.start, f.args, f.resp)
			close(f.done)
			if good && (f.err != nil || !f.resp.Success) {
				good = false
				close(p.refused)
			}
			p.bytes.Add(-f.bytes)
			select {
			case p.less <- struct{}{}:
			default:
			}
			select {
			case p.answered <- f:
			case <-p.stop:
				return
			}
		case <-p.stop:
			return
		}
	}
}

// Consumer returns the appends that were answered.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answered }

// Close gives up what is under way. It does not wait for the answer that may be
// awaited now: that ends with its timeout, its connection or its group.
func (p *pipeline) Close() error {
	p.once.Do(func() { close(p.stop) })
	return nil
}

// appendFuture is an append in a pipeline.
type appendFuture struct {
	start    time.Time
	bytes    int64
	args     *raft.AppendEntriesRequest
	resp     *raft.AppendEntriesResponse
	exchange *exchange
	err      error
	done     chan struct{}
}

var _ raft.AppendFuture = (*appendFuture)(nil)

func (f *appendFuture) Error() error {
	<-f.done
	return f.err
}
func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.args }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.resp }
