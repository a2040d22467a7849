package summary

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"raftkv/kv/platform/humanize"
)

// lasted formats a duration in ms with the precision of the page's time axis.
func lasted(ms int64) string {
	if ms < 1000 {
		return fmt.Sprintf("%.2f s", float64(max(ms, 0))/1000)
	}
	return humanize.Duration(time.Duration(ms) * time.Millisecond)
}

// span is lasted without fractions from one second on, for a duration that is still growing.
func span(ms int64) string {
	if ms >= 1000 && ms < 10_000 {
		return fmt.Sprintf("%d s", ms/1000)
	}
	return lasted(ms)
}

// groupList names groups: "group 1", "groups 1 and 3".
func groupList(ids []uint32) string {
	ids = slices.Sorted(slices.Values(ids))
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = strconv.FormatUint(uint64(id), 10)
	}
	if len(names) == 1 {
		return "group " + names[0]
	}
	return "groups " + humanize.List(names)
}

func isOrAre(names []string) string {
	if len(names) == 1 {
		return "is"
	}
	return "are"
}

func hasOrHave(names []string) string {
	if len(names) == 1 {
		return "has"
	}
	return "have"
}

// FaultToleranceText says how many more nodes may die while all keys are served; see shard.Map.MayDie.
func FaultToleranceText(nodes int) string {
	switch nodes {
	case 0:
		return "another failure could make keys unavailable"
	case 1:
		return "the cluster can tolerate 1 node failure"
	}
	return fmt.Sprintf("the cluster can tolerate %d simultaneous node failures", nodes)
}

// capitalize begins a sentence. Names of nodes stay as they are.
func capitalize(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if word, _, _ := strings.Cut(text, " "); strings.ContainsAny(word, "0123456789") {
		return text
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

// clockSpan says by how much a clock is wrong: one hour.
func clockSpan(d time.Duration) string {
	if d == time.Hour {
		return "one hour"
	}
	return humanize.Duration(d)
}
