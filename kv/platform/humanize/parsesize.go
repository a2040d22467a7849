package humanize

import (
	"math"
	"strconv"
	"strings"
)

var sizeUnits = map[string]int64{
	"": 1, "b": 1,
	"k": 1 << 10, "kb": 1 << 10, "kib": 1 << 10,
	"m": 1 << 20, "mb": 1 << 20, "mib": 1 << 20,
	"g": 1 << 30, "gb": 1 << 30, "gib": 1 << 30,
}

// ParseSize reads a size such as 4096, 512mb or 1.5GB, of at most limit bytes. Units are powers of 1024. It rounds up to whole
// bytes, because 0 often means "no limit". It refuses a fraction without a unit, which is probably a slip.
func ParseSize(text string, limit int64) (bytes int64, ok bool) {
	text = strings.ToLower(strings.TrimPrefix(text, "+"))
	suffix := strings.TrimLeft(text, "0123456789.")
	number, unit := strings.TrimSuffix(text, suffix), sizeUnits[suffix]
	if unit == 0 || unit == 1 && strings.Contains(number, ".") {
		return 0, false
	}
	n, err := strconv.ParseFloat(number, 64) // exact up to 8 PiB
	n = math.Ceil(n * float64(unit))
	if err != nil || n > float64(limit) {
		return 0, false
	}
	return int64(n), true
}
