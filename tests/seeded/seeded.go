// Package seeded gives random tests the seed that package rapid uses, so that one variable repeats or varies them all.
package seeded

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Rand returns a generator with the seed RAPID_SEED, which `make test` sets. If that is unset or 0, the seed is random.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 0, 64)
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("RAPID_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}
