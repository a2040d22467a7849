package script

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// numberText writes a number as Lua does, with %.14g.
func numberText(f float64) string {
	if f == math.Trunc(f) && math.Abs(f) < 1e14 && (f != 0 || !math.Signbit(f)) {
		return strconv.FormatInt(int64(f), 10)
	}
	return formatG(f, 14)
}

// argumentText writes a number for redis.call as Redis 7.2 does: whole ones as integers,
// others as short as they can be read again.
func argumentText(f float64) string {
	if f == math.Trunc(f) && math.Abs(f) < 1<<63 {
		return strconv.FormatInt(int64(f), 10)
	}
	return shortest(f)
}

// shortest is fpconv_dtoa, by which Redis writes doubles.
func shortest(f float64) string {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return formatG(f, 17)
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
	e, _ := strconv.Atoi(exponent)
	digits := len(strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "-"))
	switch behind := digits - 1 - e; { // digits behind the point
	case behind <= 0 && e < digits+7, behind > 0 && (behind < 7 || max(e, -e) < 4):
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return fmt.Sprintf("%se%+d", mantissa, e)
}

// defaultNaN is the processor's result of an invalid operation such as 0/0. It is negative on amd64 and positive on arm64.
var defaultNaN = math.Float64bits(arithmetic["__div"](0, 0))

// negativeNaN reports whether a NaN would have its sign set on amd64.
func negativeNaN(f float64) bool {
	if bits := math.Float64bits(f); bits<<1 == defaultNaN<<1 {
		return bits == defaultNaN
	}
	return math.Signbit(f)
}

// formatG is C's %.{precision}g.
func formatG(f float64, precision int) string {
	switch {
	case math.IsNaN(f):
		if negativeNaN(f) {
			return "-nan"
		}
		return "nan"
	case math.IsInf(f, 0):
		return strings.ToLower(strings.TrimPrefix(strconv.FormatFloat(f, 'g', -1, 64), "+"))
	case f == 0:
		if math.Signbit(f) {
			return "-0"
		}
		return "0"
	}
	text := strconv.FormatFloat(f, 'e', precision-1, 64)
	mantissa, exponent, _ := strings.Cut(text, "e")
	if e, _ := strconv.Atoi(exponent); e >= -4 && e < precision {
		return trimZeros(strconv.FormatFloat(f, 'f', precision-1-e, 64))
	}
	return trimZeros(mantissa) + "e" + exponent
}

func trimZeros(text string) string {
	if !strings.Contains(text, ".") {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}
