package diagnostics

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
	"raftkv/kv/security/certs"
	"raftkv/kv/wire"
)

const (
	// certCheckInterval is how often the certificate files are checked.
	certCheckInterval = 10 * time.Second
	// certExpiryWarning is how long before its expiry the warnings start.
	certExpiryWarning = 30 * 24 * time.Hour
	// certWarnInterval is how often a warning is repeated.
	certWarnInterval = 24 * time.Hour
)

// Certificate monitors the node's TLS certificate. Without Credentials it reports nothing. It is safe for concurrent
// use.
type Certificate struct {
	Credentials *certs.Credentials
	Now         func() time.Time
	Log         *slog.Logger
	state       atomic.Pointer[certs.State] // as of the last Refresh; nil without TLS
}

// Watch checks the certificate periodically and logs its problems, until ctx ends.
func (ce *Certificate) Watch(ctx context.Context) {
	if ce.Credentials == nil {
		return
	}
	var said string
	var at time.Time
	tick := time.NewTicker(certCheckInterval)
	defer tick.Stop()
	for {
		before := ce.Refresh()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		// Log only a problem that two checks saw: while the files are being replaced they briefly do not match.
		problem := ce.Refresh()
		if problem == "" || problem != before || problem == said && time.Since(at) < certWarnInterval {
			continue
		}
		said, at = problem, time.Now()
		if s := ce.state.Load(); s.Failed != nil || !ce.Now().Before(s.Ends) {
			ce.Log.Error(problem, "topic", "server")
		} else {
			ce.Log.Warn(problem, "topic", "server")
		}
	}
}

// Refresh reads the certificate's state and returns Problem.
func (ce *Certificate) Refresh() string {
	s := ce.Credentials.State()
	ce.state.Store(&s)
	return ce.Problem()
}

// DaysLeft returns the whole days until expiry. It is negative afterwards.
func (ce *Certificate) DaysLeft() (days int, ok bool) {
	s := ce.state.Load()
	if s == nil {
		return 0, false
	}
	left := s.Ends.Sub(ce.Now())
	if left < 0 {
		left -= 24 * time.Hour
	}
	return int(left / (24 * time.Hour)), true
}

// errCertExpired means that clients and peers reject the certificate.
const errCertExpired = kv.ReplyError("CLUSTERDOWN the node's certificate has expired, so clients and other nodes refuse it:" +
	" renew it (raftkv cert --renew)")

// CheckExpiry returns errCertExpired if the certificate has expired.
func (ce *Certificate) CheckExpiry() error {
	if s := ce.state.Load(); s == nil || ce.Now().Before(s.Ends) {
		return nil
	}
	return errCertExpired
}

// Problem describes a problem with the certificate and its remedy, or returns "".
func (ce *Certificate) Problem() string {
	s := ce.state.Load()
	if s == nil {
		return ""
	}
	days, _ := ce.DaysLeft()
	switch {
	case ce.CheckExpiry() != nil:
		return fmt.Sprintf(logline.Certificate+"ended on %s, so clients and other nodes refuse it: renew it (raftkv cert --renew)", s.Ends.Format(time.DateOnly))
	case s.Failed != nil:
		return fmt.Sprintf(logline.NewCertificate+", and the one before it ends in %s: %v", humanize.Count(days, "day"), s.Failed)
	case s.Ends.Sub(ce.Now()) < certExpiryWarning:
		return fmt.Sprintf(logline.Certificate+"ends in %s: renew it (raftkv cert --renew)", humanize.Count(days, "day"))
	}
	return ""
}

// Status describes the certificate; nil: the node speaks no TLS.
func (ce *Certificate) Status() *wire.CertificateStatus {
	days, ok := ce.DaysLeft()
	if !ok {
		return nil
	}
	return &wire.CertificateStatus{DaysLeft: days, EndsMS: ce.state.Load().Ends.UnixMilli()}
}
