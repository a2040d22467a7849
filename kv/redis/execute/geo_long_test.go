//go:build long

package execute

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv/redis/resp"
	"raftkv/tests/realredis"
)

// Searches of all sizes find the same members in the same order: in crowds, across the date line and near the poles.
// The seed is fixed, since once in a long while the last bit of a sine decides.
func TestRandomPlacesLikeRedis(t *testing.T) {
	p := newPair(realredis.Dial(t, startRedis(t)), 3)
	numbers := rand.New(rand.NewPCG(3, 4))
	oneOf := func(choices ...string) string { return choices[numbers.IntN(len(choices))] }
	do := func(format string, args ...any) {
		t.Helper()
		words := bytes.Fields(fmt.Appendf(nil, format, args...))
		reply := p.local.do(words...)
		if ours, theirs := resp.AppendReply(nil, &reply, 3), p.redis.Do(words...); !sameButRounding(ours, theirs) {
			t.Fatalf("%s\n  raftkv %.600q\n  redis  %.600q", words, ours, theirs)
		}
	}
	for _, centre := range [][2]float64{{13, 52}, {180, -20}, {0, 0}, {-70, 83}, {100, -70}} {
		for _, degrees := range []float64{0.01, 3, 200} {
			p.flush()
			pos := func() string {
				longitude := math.Remainder(centre[0]+degrees*(2*numbers.Float64()-1), 360)
				return fmt.Sprint(longitude, math.Remainder(centre[1]+degrees*(2*numbers.Float64()-1), 170))
			}
			member := func() string { return "m" + strconv.Itoa(numbers.IntN(400)) }
			for range 400 {
				do("GEOADD {t}g %s %s %s", oneOf("", "", "", "CH", "NX", "XX CH"), pos(), member())
			}
			for range 40 {
				length := func() float64 { return degrees * 100 * math.Pow(numbers.Float64(), 2) }
				unit, options := oneOf("km", "km", "mi"), oneOf("", "ASC", "DESC")+" "+oneOf("", "", "COUNT 7", "COUNT 7 ANY")
				with := oneOf("", "WITHDIST", "WITHCOORD WITHHASH")
				area := oneOf("FROMLONLAT "+pos(), "FROMMEMBER "+member()) + " " + oneOf(fmt.Sprint("BYRADIUS ", length()), fmt.Sprint("BYBOX ", length(), length()))
				do("GEOSEARCH {t}g %s %s %s %s", area, unit, options, with)
				do("GEORADIUS {t}g %s %v %s %s %s", pos(), length(), unit, options, oneOf(with, "STORE {t}d"))
				do("GEORADIUSBYMEMBER {t}g %s %v %s %s %s", member(), length(), unit, options, oneOf(with, "STOREDIST {t}d"))
				do("ZRANGE {t}d 0 9 WITHSCORES")
				do("GEOSEARCHSTORE {t}d {t}g %s %s %s %s", area, unit, options, oneOf("", "STOREDIST"))
				do("ZRANGE {t}d -10 -1 WITHSCORES")
				do("GEODIST {t}g %s %s %s", member(), member(), oneOf("", "ft", "km"))
				do("%s {t}g %s %s", oneOf("GEOPOS", "GEOHASH"), member(), member())
			}
		}
	}
}

// sameButRounding compares replies of RESP3 whose numbers with fractions may differ in their last digits: Redis on
// arm64 and Redis on amd64 do, too.
func sameButRounding(ours, theirs []byte) bool {
	a, b := strings.Fields(string(ours)), strings.Fields(string(theirs))
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		x, _ := strconv.ParseFloat(strings.TrimPrefix(a[i], ","), 64)
		y, _ := strconv.ParseFloat(strings.TrimPrefix(b[i], ","), 64)
		if a[i] != b[i] && (!strings.Contains(a[i], ".") || math.Abs(x-y) > 1e-11*math.Abs(y)) {
			return false
		}
	}
	return true
}
