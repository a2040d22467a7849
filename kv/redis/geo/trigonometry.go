package geo

import "math"

// times returns a product that has been rounded: the conversion forbids Go to fuse it with what follows.
func times(a, b float64) float64 { return float64(a * b) }

const degree = float64(math.Pi) / 180

func radians(degrees float64) float64 { return times(degrees, degree) }

// A right angle, and what a float64 lacks of it.
const (
	rightAngle     = float64(math.Pi / 2)
	rightAngleRest = 6.123233995736766e-17
)

// sin and cos are right to a unit in the last place for angles of up to half a turn.
func sin(x float64) float64 { return sineAhead(x, 0) }
func cos(x float64) float64 { return sineAhead(x, 1) }

// sineAhead returns the sine of x and so many right angles, by Taylor's series around the nearest right angle.
func sineAhead(x float64, ahead int) float64 {
	nearest := math.RoundToEven(x / rightAngle)
	x = float64(x) - times(nearest, rightAngle) - times(nearest, rightAngleRest)
	quadrant, square := int(nearest)+ahead, times(x, x)
	first, power := x, 1
	if quadrant&1 == 1 {
		first, power = 1, 0
	}
	rest := 0.0
	for n := power + 16; n > power; n -= 2 {
		rest = times(square, inverseFactorials[n]-rest)
	}
	y := first - times(first, rest)
	if quadrant&2 == 2 {
		return -y
	}
	return y
}

var inverseFactorials = func() (out [18]float64) {
	factorial := uint64(1)
	for n := range uint64(len(out)) {
		factorial *= max(n, 1)
		out[n] = 1 / float64(factorial)
	}
	return out
}()

// asin takes a number from 0 to 1. Its series ends soon for short distances.
func asin(x float64) float64 {
	if x > 0.5 {
		return rightAngle - (times(2, asin(math.Sqrt((1-x)/2))) - rightAngleRest)
	}
	square, term, rest := times(x, x), x, 0.0
	for n := 1; term > x*0x1p-56; n += 2 {
		term = times(term, square) * float64(n*n) / float64((n+1)*(n+2))
		rest += term
	}
	return x + rest
}
