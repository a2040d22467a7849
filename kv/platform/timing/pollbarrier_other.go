//go:build !unix

package timing

import "runtime"

// The simulator has no network poller, and computing takes no time there.
func networkPollBarrier() func() { return runtime.Gosched }
