package heat

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

func TestTopIsExactWhileKeysAreFew(t *testing.T) {
	k := NewTopKeys(8, 0)
	k.Observe([]byte("before the clock is started"))
	k.Fold(start)
	for second := 1; second <= 30; second++ {
		for i := range 5 {
			for range 10 * (i + 1) {
				k.Observe(fmt.Appendf(nil, "key%d", i))
			}
		}
		k.Fold(start.Add(time.Duration(second) * time.Second))
		top := k.Top(100)
		if len(top) != 5 {
			t.Fatalf("Top = %v", top)
		}
		for i, h := range top {
			if want := fmt.Sprintf("key%d", 4-i); h.Key != want || h.Error != 0 {
				t.Errorf("Top[%d] = %v, want %s without error", i, h, want)
			}
			near(t, h.Key, h.Rate, float64(10*(5-i)))
		}
	}
	if got := k.Top(2); len(got) != 2 || k.Top(0) == nil || len(k.Top(-1)) != 0 {
		t.Errorf("Top(2) = %v", got)
	}
}

func TestKeyRatesHalveInAHalfLife(t *testing.T) {
	k, now := NewTopKeys(4, time.Second), start
	k.Fold(now)
	for range 30 {
		for range 100 {
			k.Observe([]byte("a"))
		}
		now = now.Add(time.Second)
		k.Fold(now)
	}
	was := k.Top(1)[0].Rate
	now = now.Add(time.Second)
	k.Fold(now)
	near(t, "after a half-life", k.Top(1)[0].Rate, was/2)
	k.Fold(now.Add(time.Minute))
	if got := k.Top(1); len(got) != 0 {
		t.Errorf("after a minute: %v", got)
	}
}

func TestKeysAreCopied(t *testing.T) {
	k := NewTopKeys(1, 0)
	k.Fold(start)
	key := []byte("abc")
	k.Observe(key)
	key[0] = 'x' // takes the counter over under its new name
	k.Observe(key)
	key[0] = 'y'
	k.Fold(start.Add(time.Second))
	if got := k.Top(1); len(got) != 1 || got[0].Key != "xbc" || got[0].Error == 0 {
		t.Errorf("Top = %v, want xbc with an error", got)
	}
}

// Zipf 0.99 over 100,000 keys at 40,000 operations a second, sampled: the true
// top ten are found, their rates right within a fifth. Then the hot set jumps.
func TestTopOfZipfTraffic(t *testing.T) {
	const keys, perSecond = 100_000, 40_000
	rng := rand.New(rand.NewPCG(1, 2))
	sum, cdf, names := 0.0, make([]float64, keys), make([][]byte, keys)
	for i := range cdf {
		sum += math.Pow(float64(i+1), -0.99)
		cdf[i], names[i] = sum, fmt.Appendf(nil, "key%d", i)
	}
	ranks := make([]int, 5*perSecond) // each second has a part of them, from anywhere on
	for i := range ranks {
		ranks[i], _ = slices.BinarySearch(cdf, rng.Float64()*sum)
	}
	k, now := NewTopKeys(256, 0), start
	k.Fold(now)
	for _, offset := range []int{0, 5000} {
		for range 30 {
			from := rng.IntN(len(ranks) - perSecond)
			for _, rank := range ranks[from : from+perSecond] {
				// Observe samples with the global generator, which has no seed and now and then misses a rate by a fifth.
				if every := k.every.Load(); rng.Uint32N(every) == 0 {
					k.samples++
					k.count(names[(rank+offset)%keys], float64(every))
				}
			}
			now = now.Add(time.Second)
			k.Fold(now)
		}
		found := map[string]float64{}
		for _, h := range k.Top(13) { // ranks 9 to 12 are within sampling's error of each other
			found[h.Key] = h.Rate
		}
		for rank := range 10 {
			key := fmt.Sprintf("key%d", (rank+offset)%keys)
			want := perSecond * math.Pow(float64(rank+1), -0.99) / sum
			if got := found[key]; math.Abs(got-want) > 0.2*want {
				t.Errorf("%s: rate %.0f, want %.0f; top: %v", key, got, want, k.Top(13))
			}
		}
	}
	if every := k.every.Load(); every < 8 {
		t.Errorf("one in %d is sampled at %d operations a second", every, perSecond)
	}
}

func TestBurstIsSampledAndWeighedBeforeTheNextFold(t *testing.T) {
	const burst = 500_000
	m, samples := NewMeter(), 0
	for range burst {
		if _, weight := m.Sample(); weight > 0 {
			m.Keys.Add([][]byte{[]byte("a")}, weight)
			samples++
		}
	}
	if count := m.Keys.byKey["a"].count; samples > burst/20 || count < 0.9*burst || count > 1.1*burst {
		t.Errorf("%d samples count for %.0f of %d operations", samples, count, burst)
	}
}

func TestSamplingFollowsTheTraffic(t *testing.T) {
	k := NewTopKeys(4, 0)
	for _, tc := range []struct{ rate, want float64 }{{100, 1}, {4096, 1}, {5000, 2}, {100, 1}, {1 << 40, 1 << 16}} {
		k.adapt(tc.rate)
		if got := float64(k.every.Load()); got != tc.want {
			t.Errorf("at %g samples a second: one in %g, want %g", tc.rate, got, tc.want)
		}
	}
}

func TestObservingBesideFolds(t *testing.T) {
	k := NewTopKeys(16, 0)
	k.Fold(start)
	var observers sync.WaitGroup
	for g := range 4 {
		observers.Go(func() {
			for i := range 5000 {
				k.Observe(fmt.Appendf(nil, "%d", (i*g)%40))
			}
		})
	}
	for second := range 20 {
		k.Fold(start.Add(time.Duration(second+1) * time.Second))
		k.Top(5)
	}
	observers.Wait()
	k.Fold(start.Add(time.Minute))
	if len(k.counters) > 16 || len(k.counters) != len(k.byKey) {
		t.Errorf("%d counters, %d keys", len(k.counters), len(k.byKey))
	}
}

func BenchmarkObserve(b *testing.B) {
	k, now := NewTopKeys(256, 0), start
	keys := make([][]byte, 4096)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "key%d", i)
	}
	k.Fold(now)
	k.every.Store(16) // as at 50,000 operations a second
	for i := 0; b.Loop(); i++ {
		k.Observe(keys[i%len(keys)])
	}
}

func (t *TopKeys) Observe(key []byte) {
	if _, weight := (&Meter{Keys: t}).Sample(); weight > 0 {
		t.Add([][]byte{key}, weight)
	}
}

func TestOnlyKeysThatStandOutAreHot(t *testing.T) {
	for _, c := range []struct{ keys, rate, hotPercent, want int }{
		{100_000, 3000, 0, 0}, {100_000, 20, 0, 0}, {500, 3000, 0, 0}, {100, 1000, 0, 0},
		{100_000, 3000, 1, 1}, {100, 1000, 10, 1}, {1, 5, 0, 1}, {30, 1000, 0, 30},
	} {
		k, now, rng := NewTopKeys(meterKeys, HalfLife), time.Unix(1, 0), rand.New(rand.NewPCG(1, 1))
		k.Fold(now)
		for range 10 {
			for range c.rate {
				key := rng.IntN(c.keys)
				if rng.IntN(100) < c.hotPercent {
					key = 0
				}
				k.Observe(fmt.Append(nil, key))
			}
			now = now.Add(time.Second)
			k.Fold(now)
		}
		if got := k.Hot(float64(c.rate)); len(got) != c.want {
			t.Errorf("%+v: the hot keys are %v", c, got)
		}
	}
}

func TestSampledSlotsKeepTheirRate(t *testing.T) {
	const rate = 300_000
	m, now, keys, samples := NewMeter(), time.Unix(1, 0), [][]byte{[]byte("a")}, 0
	m.Fold(now)
	for range 3 {
		for range rate {
			slotWeight, keyWeight := m.Sample()
			m.Count(7, Write, slotWeight)
			samples += int(min(slotWeight, 1))
			if keyWeight > 0 {
				m.Keys.Add(keys, keyWeight)
			}
		}
		now = now.Add(time.Second)
		m.Fold(now)
	}
	if got := m.Leader.Total().Writes; got < 0.95*rate || got > 1.05*rate || samples > 2*rate {
		t.Errorf("%.0f writes a second, by %d samples", got, samples)
	}
}
