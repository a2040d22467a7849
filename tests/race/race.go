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

// FewerChecks is the TestMain of a package whose tests mostly compute. Package rapid tries so many examples of each property
// in the long run, and a third of them in the short run.
func FewerChecks(m *testing.M, checks int) {
	if !long.Run {
		checks = checks/3 + 1
	}
	if f := flag.Lookup("rapid.checks"); f != nil {
		if err := f.Value.Set(strconv.Itoa(checks)); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run()) // which reads the command line: that wins
}
