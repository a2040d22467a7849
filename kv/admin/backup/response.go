package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"
)

// responseBody is a streamed response with an idle timeout, so that a hung node cannot block a backup forever.
type responseBody struct {
	io.ReadCloser
	ctx       context.Context
	cancel    context.CancelCauseFunc
	idleTimer *time.Timer
}

// openResponse requests a path from the node at addr. permanent reports that a retry at this node is useless.
func openResponse(ctx context.Context, from Source, addr, path string) (_ *responseBody, permanent bool, err error) {
	a := new(responseBody)
	a.ctx, a.cancel = context.WithCancelCause(ctx)
	a.idleTimer = time.AfterFunc(idleTimeout, func() {
		a.cancel(fmt.Errorf("timed out waiting for data from %s after %v", addr, idleTimeout))
	})
	if a.ReadCloser, permanent, err = from.Open(a.ctx, addr, path); err != nil {
		err = a.cause(err)
		a.idleTimer.Stop()
		a.cancel(nil)
		return nil, permanent, err
	}
	return a, false, nil
}

// Read implements io.Reader.
func (a *responseBody) Read(b []byte) (int, error) {
	a.idleTimer.Reset(idleTimeout)
	defer a.idleTimer.Stop() // the time between reads does not count
	return a.ReadCloser.Read(b)
}

// cause returns the reason for a failed read, for example the idle timeout.
func (a *responseBody) cause(err error) error { return cmp.Or(context.Cause(a.ctx), err) }

// Close ends the request.
func (a *responseBody) Close() error {
	a.idleTimer.Stop()
	defer a.cancel(nil)
	return a.ReadCloser.Close()
}
