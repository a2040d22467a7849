package transport

import (
	"cmp"
	"context"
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
//
// If the connection breaks, collect repeats the unanswered appends together and in order, and new ones wait for that.
// A follower would refuse an append that overtakes, and raft would then pause until its commit timeout.
type pipeline struct {
	group    *Group
	target   raft.ServerID
	address  raft.ServerAddress
	conn     *clientConn   // only raft's goroutine uses conn and last
	last     *appendFuture // nil until the first append
	sent     chan *appendFuture
	answered chan raft.AppendFuture
	bytes    atomic.Int64    // under way
	less     chan struct{}   // has one when there are less
	refused  chan struct{}   // closed when an append has failed: raft takes no more answers
	failed   bool            // refused is closed; only collect uses it
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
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
		group: g, target: id, address: target, conn: c,
		sent:     make(chan *appendFuture, inFlight),
		answered: make(chan raft.AppendFuture, inFlight),
		less:     make(chan struct{}, 1),
		refused:  make(chan struct{}),
		done:     make(chan struct{}),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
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
		case <-p.ctx.Done():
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
	if err := p.replaceBrokenConn(); err != nil {
		return nil, err
	}
	f := &appendFuture{start: time.Now(), bytes: size, args: args, resp: resp, done: make(chan struct{})}
	if err := p.start(p.conn, f); err != nil {
		return nil, err
	}
	p.last = f
	select {
	case p.sent <- f:
		return f, nil
	case <-p.refused:
		return nil, raft.ErrPipelineShutdown
	case <-p.ctx.Done():
		return nil, raft.ErrPipelineShutdown
	}
}

// replaceBrokenConn waits until the appends of a connection that has ended have their outcomes, and connects again.
func (p *pipeline) replaceBrokenConn() error {
	if p.conn.alive() {
		return nil
	}
	if p.last != nil {
		select {
		case <-p.last.done:
		case <-p.refused:
		case <-p.ctx.Done():
		}
	}
	select {
	case <-p.refused:
		return raft.ErrPipelineShutdown
	default:
	}
	c, err := p.connect()
	if err == nil {
		p.conn = c
	}
	return err
}

// connect waits for a follower whose connections break. It fails at once if the follower is down: raft catches it up faster
// without a pipeline.
func (p *pipeline) connect() (*clientConn, error) {
	ctx, cancel := context.WithTimeout(p.group.ctx, reconnectWait)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	c, err := p.group.peer(p.target, p.address).bulk.get(ctx)
	if isBroken(err) {
		return p.group.awaitConn(ctx, p.target, p.address)
	}
	return c, err
}

// start begins a try of an append. If the connection is broken, that is the try's outcome and not the error.
func (p *pipeline) start(c *clientConn, f *appendFuture) error {
	honest := p.group.honest(f.args)
	f.tried, f.exchange = time.Now(), p.group.appendExchange(c, p.target, honest)
	encode := func(dst []byte, out *frameWriter) []byte { return p.group.encodeAppend(dst, out, p.target, honest) }
	err := c.startWhen(p.group.ctx, true, f.exchange, methodAppend, p.group.id, encode)
	if !isBroken(err) {
		return err
	}
	if f.exchange.id == 0 { // otherwise the connection's end has finished it
		f.exchange.finish(nil, err)
	}
	return nil
}

// await waits for the outcome of an append's current try.
func (p *pipeline) await(f *appendFuture) {
	f.err = p.group.finishAppend(f.exchange, p.target, f.tried, f.args, f.resp)
}

// resend gives the remaining tries to an append whose connection has broken, and to those behind it, and returns them all. They are
// sent without waiting for answers, because one round trip and one fsync for each would take seconds on a long link.
func (p *pipeline) resend(first *appendFuture) []*appendFuture {
	all := []*appendFuture{first}
	for len(p.sent) > 0 {
		f := <-p.sent
		p.await(f)
		all = append(all, f)
	}
	// Each append keeps the error of its last try.
	_ = repeat(maxTries-1, p.connect, func(c *clientConn) (err error) {
		var started []*appendFuture
		for _, f := range all {
			if !isBroken(f.err) {
				continue
			}
			if p.ctx.Err() != nil || p.group.beforeSend(p.target, f.args) != nil || p.start(c, f) != nil {
				break
			}
			started = append(started, f)
		}
		for _, f := range started {
			p.await(f)
			err = cmp.Or(err, f.err)
		}
		return err
	})
	return all
}

// collect waits for the answers in the order of the requests.
func (p *pipeline) collect() {
	defer close(p.done)
	for p.ctx.Err() == nil {
		select {
		case f := <-p.sent:
			p.await(f)
			if p.failed || !isBroken(f.err) {
				p.deliver(f)
				continue
			}
			for _, f := range p.resend(f) {
				p.deliver(f)
			}
		case <-p.ctx.Done():
			return
		}
	}
}

// deliver gives raft the final outcome of an append.
func (p *pipeline) deliver(f *appendFuture) {
	if err := p.group.checkAnswerTerm(f.args.Term, f.resp.Term); err != nil {
		f.err, *f.resp = err, raft.AppendEntriesResponse{} // raft reads the response despite the error
	}
	if !p.failed && (f.err != nil || !f.resp.Success) {
		p.failed = true
		close(p.refused)
	}
	close(f.done)
	p.bytes.Add(-f.bytes)
	select {
	case p.less <- struct{}{}:
	default:
	}
	select {
	case p.answered <- f:
	case <-p.ctx.Done():
	}
}

// Consumer returns the appends that were answered.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answered }

// Close gives up what is under way. It does not wait for the answer that may be
// awaited now: that ends with its timeout, its connection or its group.
func (p *pipeline) Close() error {
	p.cancel()
	return nil
}

// appendFuture is an append in a pipeline.
type appendFuture struct {
	start    time.Time
	tried    time.Time // when the current try was sent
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
