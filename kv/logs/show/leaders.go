package show

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/leadership"
	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/humanize"
)

// This file has the words about leaders that several views share.

// Outage describes a gap between leaders with its length.
func Outage(o reign.Outage) string {
	if !o.Certain() {
		return fmt.Sprint("no known leader for ", event.Short(time.Duration(o.To-o.From())))
	}
	return "no leader for " + o.Length()
}

// bound returns the words that make the length of a reign true.
func bound(end leadership.Moment) string {
	switch {
	case end.NotBefore == leadership.Earliest:
		return "at most "
	case end.NotAfter-reign.Precision > end.NotBefore:
		return "at least "
	}
	return ""
}

// MissingLogs says which nodes are named in the logs without having one, or returns "".
func MissingLogs(r *reign.Reader) string {
	missing := slices.DeleteFunc(r.Nodes(), func(node string) bool { return r.Lives(node) != nil })
	if len(missing) == 0 {
		return ""
	}
	return "There is no log of " + safe(humanize.List(missing)) + ", so leaders and gaps may be missing."
}

// Omitted describes the groups that reign.Reader.Groups leaves out, for a view to report. It returns "" if there are none.
func Omitted(all []reign.Group) string {
	var first *reign.Group
	leaders := 0
	for i, g := range all {
		if g.Doubt.Reason != "" {
			leaders += len(g.Reigns)
			first = cmp.Or(first, &all[i])
		}
	}
	if first == nil {
		return ""
	}
	return fmt.Sprintf("%s (%s; see --timeline)", humanize.Count(leaders, "doubtful leader"), safe(first.Doubt.Reason))
}
