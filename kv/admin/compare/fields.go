package compare

import (
	"strconv"
	"strings"
	"time"

	"raftkv/kv"
)

// maxNameBytes ends a request for deadlines, which must stay below a server's limit for one command.
const maxNameBytes = 256 << 10

// fieldDeadlines queries the deadlines of a page of HSCAN, which alternates names and values.
func (v *value) fieldDeadlines(page []kv.Reply) (all []query) {
	for len(page) >= 2 && !v.server.lacksFieldDeadlines {
		var names []string
		for size := 0; len(page) >= 2 && len(names) < pageSize && size < maxNameBytes; page = page[2:] {
			names = append(names, string(page[0].Str))
			size += len(page[0].Str)
		}
		all = append(all, v.deadlinesOf(names))
	}
	return all
}

func (v *value) deadlinesOf(names []string) query {
	q := v.newQuery(func(r kv.Reply) []query {
		if len(r.Elems) != len(names) {
			v.unreadable = true
			return nil
		}
		for i, ttl := range r.Elems {
			if ttl.Int < 0 {
				continue
			}
			if v.fieldExpires == nil {
				v.fieldExpires = make(map[string]time.Time)
			}
			v.fieldExpires[names[i]] = deadlineIn(ttl.Int)
		}
		return nil
	}, append([]string{"HPTTL", v.key, "FIELDS", strconv.Itoa(len(names))}, names...)...)
	q.onUnsupported = func() { v.server.lacksFieldDeadlines = true }
	return q
}

// isUnsupported reports whether an error means that the server lacks a command: it is an older Redis, or a cluster at a lower
// feature level. Neither has a code for that. Other errors, such as NOPERM, leave open what the server stores.
func isUnsupported(err kv.ReplyError) bool {
	return strings.HasPrefix(string(err), "ERR unknown command") || err.Code() == "ERR" && strings.Contains(string(err), "needs feature level")
}
