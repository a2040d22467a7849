//go:build unix

package clusterinfo

import (
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// peakMemory returns the most bytes that the process has had resident, or 0.
func peakMemory() int64 {
	var use unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &use) != nil {
		return 0
	}
	if runtime.GOOS == "darwin" {
		return int64(use.Maxrss) //nolint:unconvert // it has 32 bits on some machines
	}
	return int64(use.Maxrss) << 10 //nolint:unconvert // as above
}

func (s *Source) processor(line func(string, any)) {
	var use unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &use) != nil {
		return
	}
	seconds := func(t unix.Timeval) string { return fmt.Sprintf("%.6f", time.Duration(t.Nano()).Seconds()) }
	line("used_cpu_sys", seconds(use.Stime))
	line("used_cpu_user", seconds(use.Utime))
}
