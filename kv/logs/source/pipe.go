package source

import (
	"context"
	"io"
	"os"
	"sync"
)

// Pipe makes reads from a terminal or pipe cancellable by doing them in a goroutine. The goroutine starts with the
// first Read and ends with ctx; if it is blocked in a read then, it ends when that read returns or the process exits.
type Pipe struct {
	ctx   context.Context
	in    io.Reader
	start sync.Once
	ready chan []byte // closed at the end
	err   error       // why it is closed
	rest  []byte
}

// NewPipe returns a Pipe that reads from in until ctx ends.
func NewPipe(ctx context.Context, in io.Reader) *Pipe {
	return &Pipe{ctx: ctx, in: in, ready: make(chan []byte)}
}

// Read implements io.Reader. It returns the context's error when that ends.
func (p *Pipe) Read(b []byte) (int, error) {
	p.start.Do(func() { go p.read() })
	if len(p.rest) == 0 {
		select {
		case <-p.ctx.Done():
			return 0, p.ctx.Err()
		case text, ok := <-p.ready:
			if !ok {
				return 0, p.err
			}
			p.rest = text
		}
	}
	n := copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

func (p *Pipe) read() {
	defer close(p.ready)
	for {
		buf := make([]byte, SampleBytes)
		n, err := p.in.Read(buf)
		if n > 0 {
			select {
			case p.ready <- buf[:n]:
			case <-p.ctx.Done():
				p.err = p.ctx.Err()
				return
			}
		}
		if err != nil {
			p.err = err
			return
		}
	}
}

// NamedPipe reads a pipe that has a path. It is opened with the first Read: that waits for
// somebody who writes.
type NamedPipe struct {
	path string
	f    *os.File
}

// NewNamedPipe returns a reader of the pipe with that path.
func NewNamedPipe(path string) *NamedPipe { return &NamedPipe{path: path} }

// Read implements io.Reader. The pipe is closed behind its end.
func (p *NamedPipe) Read(b []byte) (n int, err error) {
	if p.f == nil {
		if p.f, err = os.Open(p.path); err != nil {
			return 0, err
		}
	}
	if n, err = p.f.Read(b); err != nil {
		_ = p.f.Close() // only read
	}
	return n, err
}
