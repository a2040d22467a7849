package redisserver

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
)

// LoadingResponder answers clients while the node starts, so that they fail over to another node at once: every command
// gets an error with the reason. When it is passed to Server.Serve, the server takes over the listener and the open
// connections, except those that were refused a change of their state (connstate.go).
type LoadingResponder struct {
	net.Listener
	reason   func() kv.ReplyError
	sentinel bool // the port is going to answer SENTINEL
	server   atomic.Pointer[Server]
	endpoint *endpoint       // the endpoint of the connections that are handed over
	served   context.Context // ends at the handover, or at shutdown
	serve    context.CancelFunc
	wait     sync.WaitGroup
}

// maxLoadingCommand bounds an argument, in bytes. A longer one closes the connection.
const maxLoadingCommand = 1 << 20

// NewLoadingResponder accepts clients of l until a server takes over. sentinel says that they may take the port for a
// Sentinel.
func NewLoadingResponder(ctx context.Context, l net.Listener, sentinel bool, why func() kv.ReplyError) *LoadingResponder {
	b := &LoadingResponder{Listener: l, reason: why, sentinel: sentinel}
	b.served, b.serve = context.WithCancel(ctx)
	b.wait.Go(b.acceptLoop)
	return b
}

// handOver passes all connections to a server.
func (b *LoadingResponder) handOver(s *Server, f *endpoint) {
	b.endpoint = f
	b.server.Store(s)
	b.serve()
}

// Wait blocks until all connections are handed over or closed, at the latest after the listener is closed and ctx has
// ended.
func (b *LoadingResponder) Wait() { b.wait.Wait() }

func (b *LoadingResponder) acceptLoop() {
	for {
		nc, err := b.Accept()
		switch s := b.server.Load(); {
		case err == nil && s != nil:
			s.accept(nc, b.endpoint)
			return
		case err == nil:
			b.wait.Go(func() {
				if b.serveConn(nc) {
					b.server.Load().accept(nc, b.endpoint)
				}
			})
		case errors.Is(err, net.ErrClosed) || b.served.Err() != nil:
			return
		default: // out of file descriptors, say
			timing.Pause(b.served, 50*time.Millisecond)
		}
	}
}

// serveConn serves a connection until it closes, or can be handed over between two commands.
func (b *LoadingResponder) serveConn(nc net.Conn) (handOver bool) {
	interrupted := make(chan struct{})
	defer context.AfterFunc(b.served, func() {
		nc.SetReadDeadline(time.Unix(1, 0))
		close(interrupted)
	})()
	chunk := make([]byte, 4<<10)
	var got []byte
	lacksState := false
	var until time.Time // when the rest of a command must have come, once there is a server
	for {
		n, err := nc.Read(chunk)
		if n > 0 {
			rest, answers, broken := b.refuse(append(got, chunk[:n]...), &lacksState)
			got = rest
			nc.SetWriteDeadline(time.Now().Add(time.Second))
			if _, err := nc.Write(answers); err != nil || broken {
				break
			}
			nc.SetWriteDeadline(time.Time{})
		}
		if err == nil && b.served.Err() == nil {
			continue
		}
		s := b.server.Load()
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) || s == nil || lacksState {
			break
		}
		<-interrupted
		nc.SetReadDeadline(time.Time{})
		if len(got) > 0 { // the rest of the command is on its way
			if until.IsZero() {
				until = time.Now().Add(s.opts.LoginTimeout)
				defer context.AfterFunc(s.ctx, func() { nc.Close() })()
			}
			if time.Now().After(until) {
				break
			}
			nc.SetReadDeadline(until)
			continue
		}
		if t, ok := nc.(*tls.Conn); ok && !t.ConnectionState().HandshakeComplete {
			break // it cannot go on after the deadline
		}
		return true
	}
	nc.Close()
	return false
}

var loading = kv.BulkString("# Persistence\r\nloading:1\r\n")

// isHandshake reports whether libraries send a command before SENTINEL, and give up if it fails.
func isHandshake(args [][]byte) bool {
	setsName := command.Is(args[0], "client") && len(args) > 1 && command.Is(args[1], "setname")
	return setsName || command.Is(args[0], "auth") || command.Is(args[0], "hello")
}

// refuse answers the complete commands in got and returns the remaining bytes. If broken is set, the connection must close.
// It sets lacksState if a command would have changed the connection's state.
func (b *LoadingResponder) refuse(got []byte, lacksState *bool) (rest, answers []byte, broken bool) {
	no := b.reason().Reply()
	for len(got) > 0 {
		var args [][]byte
		var n int
		var err error
		if got[0] == '*' {
			args, n, err = resp.ParseCommand(got, nil, maxLoadingCommand)
		} else {
			args, n, err = resp.ParseInline(got, nil)
		}
		if errors.Is(err, resp.ErrIncomplete) {
			return got, answers, len(got) > 2*maxLoadingCommand
		}
		if len(args) > 0 && (command.Is(args[0], "sentinel") || b.sentinel && isHandshake(args)) { // see conn.hangUp
			return nil, answers, true
		}
		*lacksState = *lacksState || len(args) > 0 && changesState(args)
		if len(args) > 0 && command.Is(args[0], "info") { // clients poll INFO to learn whether a server is ready
			answers = resp.AppendReply(answers, &loading, 2)
		} else if len(args) > 0 || err != nil {
			answers = resp.AppendReply(answers, &no, 2)
		}
		if err != nil {
			return nil, answers, true
		}
		got = got[n:]
	}
	return nil, answers, false
}
