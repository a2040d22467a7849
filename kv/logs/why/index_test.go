package why

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTimeIndexAgreesWithAScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var all []*Incident
	for range 200 {
		from := random.Int64N(500)
		all = append(all, &Incident{From: from, To: from + random.Int64N(30)})
	}
	index := newTimeIndex(all, (*Incident).extent)
	for from := range int64(550) {
		to := from + random.Int64N(5)
		want := slices.DeleteFunc(slices.Clone(all), func(x *Incident) bool { return !x.overlaps(from, to) })
		if got := index.overlapping(from, to); !slices.Equal(got, want) {
			t.Fatalf("%d to %d: got %v, want %v", from, to, got, want)
		}
	}
}
