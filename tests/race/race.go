// Package race lets tests do less under the race detector, which makes code that
// computes up to ten times slower. Whoever imports it collects less garbage, too.
package race

import (
	"flag"
	"os"
	"strconv"
	"testing"

	"raftkv/tests/long"
)

// FewerChecks is the TestMain of a package whose tests mostly compute. `make test` runs it without the race detector, and
// has package rapid try a third of so many examples of each property. `make test-long` runs all of it with the detector, and
// tries so many instead of 100.
func FewerChecks(m *testing.M, checks int) {
	if !long.Run {
		checks = checks/3 + 1
	}
	if f := flag.Lookup("rapid.checks"); f != nil && (Detector || !long.Run) {
		if err := f.Value.Set(strconv.Itoa(checks)); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run()) // which reads the command line: that wins
}
