//go:build !linux

package timing

import (
	"errors"
	"time"
)

func newSystemTimer(func()) (timer, error) { return nil, errors.ErrUnsupported }

func wakePoller(time.Duration) {}
