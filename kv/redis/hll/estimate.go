package hll

import (
	"encoding/binary"
	"math"
)

// hash is MurmurHash64A by Austin Appleby, with the seed that Redis has for sketches.
func hash(b []byte) uint64 {
	const (
		seed  = 0xadc83b19
		m     = 0xc6a4a7935bd1e995
		shift = 47
	)
	h := seed ^ uint64(len(b))*m
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * m
		k ^= k >> shift
		h = (h ^ k*m) * m
	}
	if len(b) > 0 {
		var last [8]byte
		copy(last[:], b)
		h = (h ^ binary.LittleEndian.Uint64(last[:])) * m
	}
	h ^= h >> shift
	h *= m
	return h ^ h>>shift
}

// estimate returns the number of elements for how many registers have each value: algorithm 6 of
// Otmar Ertl, New cardinality estimation algorithms for HyperLogLog sketches, 2017.
//
// Conversions keep the compiler from rounding once for two operations, as it does on some
// processors: all nodes should count the same.
func estimate(histogram *[64]int) int64 {
	const m = registers
	z := m * tau(1-float64(histogram[highest])/m)
	for i := highest - 1; i >= 1; i-- {
		z = (z + float64(histogram[i])) / 2
	}
	z += float64(m * sigma(float64(histogram[0])/m))
	count := math.Round(m * m / (2 * math.Ln2) / z)
	if count < 1<<63 {
		return int64(count)
	}
	return math.MinInt64 // the result of that conversion on amd64; other processors differ
}

// sigma corrects for registers that are zero.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	z, y := x, 1.0
	for {
		x *= x
		before := z
		z += float64(x * y)
		y *= 2
		if z == before {
			return z
		}
	}
}

// tau corrects for registers that could not go higher.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	z, y := 1-x, 1.0
	for {
		x = math.Sqrt(x)
		before := z
		y /= 2
		z -= float64((1 - x) * (1 - x) * y)
		if z == before {
			return z / 3
		}
	}
}
