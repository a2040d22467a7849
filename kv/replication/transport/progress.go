package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"
)

// Deadlines measure silence, not size: on a slow link one entry may need minutes. The sender cannot see how far a request
// has come, because its kernel and proxies buffer megabytes. So the receiver says so: while a request arrives in pieces it
// sends a progress frame, an answer with the number 0 whose payload is the number of that request. This extends the
// sender's write deadline, and its wait for the answers to that request and to all later ones.
//
// A progress frame has the number 0, which no request has.

// progressInterval is the least time between two progress frames of a connection.
const progressInterval = time.Second

var errAbandoned = errors.New("the peer connection was closed after an incomplete write")

// reportProgress is called by the connection's reader when a part of a request has arrived.
func (s *serverConn) reportProgress(f frame) {
	if f.method == methodSnapshot || time.Since(s.reported) < progressInterval { // a snapshot's sender reads only one frame
		return
	}
	if !s.writeMu.TryLock() { // the reader must not wait for a large answer
		return
	}
	defer s.writeMu.Unlock()
	s.reported = time.Now()
	s.write(frame{kind: answer}, binary.BigEndian.AppendUint64(nil, f.id))
}

// noteProgress handles a progress frame. A frame cannot be taken back, so a write whose sender has given up ends with its
// connection.
func (c *clientConn) noteProgress(payload []byte) {
	if len(payload) != 8 {
		return
	}
	arriving, now := binary.BigEndian.Uint64(payload), time.Now()
	_ = c.nc.SetWriteDeadline(now.Add(writeTimeout)) // it fails only on a closed connection
	c.mu.Lock()
	writer := c.writer
	c.progressed = now
	for id, x := range c.pending {
		if id >= arriving {
			x.progressed = now
		}
	}
	c.mu.Unlock()
	if writer != nil && writer.Err() != nil {
		c.close(errAbandoned)
	}
}

// waitWhileMoving is wait that also ends when the request has made no progress for a time.
func (x *exchange) waitWhileMoving(ctx context.Context, silence time.Duration) ([]byte, error) {
	timer := time.NewTimer(silence)
	defer timer.Stop()
	for {
		select {
		case <-x.done:
			return x.payload, x.err
		case <-ctx.Done():
			return x.wait(ctx)
		case <-timer.C:
		}
		x.conn.mu.Lock()
		left := silence - time.Since(x.progressed)
		x.conn.mu.Unlock()
		if left <= 0 {
			x.conn.forget(x)
			return nil, fmt.Errorf("%s: no answer for %v: %w", x.conn.nc.RemoteAddr(), silence, os.ErrDeadlineExceeded)
		}
		timer.Reset(left)
	}
}
