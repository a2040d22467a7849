// Package seeded gives random tests the seed that package rapid uses, so that one variable repeats or varies them all.
package seeded

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"pgregory.net/rapid"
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

// FixedExamples checks a property on examples that are the same for every seed. A test may demand that these reach certain cases.
func FixedExamples(t *testing.T, examples int, property func(*rapid.T)) {
	t.Helper()
	source, draws := rand.NewChaCha8([32]byte{}), make([]byte, 16<<10)
	for range examples {
		source.Read(draws)
		t.Run("fixed", func(t *testing.T) { rapid.MakeFuzz(property)(t, draws) })
	}
}
