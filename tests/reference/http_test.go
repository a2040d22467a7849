package reference

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv/frontend/httpapi"
	"raftkv/tests/reference/page"
)

// Sections of the page, in their order.
const (
	aboutKeys = iota
	aboutState
	aboutChanges
	aboutTrace
	aboutFaults
	aboutHealth
	aboutProfiles
)

var sectionTitles = []string{
	aboutKeys:     "Keys",
	aboutState:    "What the cluster is and does",
	aboutChanges:  "Changing the cluster",
	aboutTrace:    "The trace of a node",
	aboutFaults:   "Faults",
	aboutHealth:   "Health and metrics",
	aboutProfiles: "Profiles",
}

func sectionOf(r httpapi.Route) int {
	under := func(path string) bool { return strings.HasPrefix(r.Path, path) }
	switch {
	case r.Profile:
		return aboutProfiles
	case under("/v1/kv/"):
		return aboutKeys
	case under("/v1/log"):
		return aboutTrace
	case under("/v1/faults"):
		return aboutFaults
	case !under("/v1/"):
		return aboutHealth
	case r.Method == http.MethodGet:
		return aboutState
	}
	return aboutChanges
}

func TestReferenceHTTP(t *testing.T) {
	p := page.New("HTTP", "All requests that a node answers on its HTTP port.")
	p.Paragraph("[The HTTP port](../http.md) shows how to use them.")
	p.Paragraph("Any node answers any request for its cluster. Only the trace, digest, health, metrics and profiles are those of the node that you ask. " +
		"If the cluster has a password, every request [needs it](../http.md#passwords) unless it is marked \"open\". " +
		"Bodies are JSON, except the values of keys. Examples are in brackets. A node refuses parameters that this page does not list. " +
		"`GET /v1/openapi.json` also has the statuses of each request.")
	routes := httpapi.Routes()
	for section, title := range sectionTitles {
		p.Section(2, title)
		switch section {
		case aboutKeys:
			p.Paragraph("As JSON, a `hash` is an object, a `list` or `set` an array of strings, " +
				"and a `zset` `[{\"member\":\"a\",\"score\":1.5}]`. " +
				"`GET` returns a stream as `[{\"id\":\"1-0\",\"fields\":{\"item\":\"tea\"}}]`. Weak tags (`W/`) also name a version.")
		case aboutState:
			p.Paragraph("`go doc raftkv/kv/wire` describes the answers. In `GET /v1/events`, changes of the shard map have an `epoch`, " +
				"and every node has all of them. Other events have a `seq`, and may be lost with the leader of group 0. " +
				"A node keeps the last thousand events of both sorts. It sends an empty line after 2 s without one, " +
				"and disconnects a client that does not read for 10 s.")
		case aboutHealth:
			p.Paragraph("A ready node can serve reads of all groups in which it votes, and every slot has an owner. If it is loading or " +
				"refuses writes, `problem` says why.")
		case aboutFaults:
			p.Paragraph("These need [permission](../faults.md#permission). [faults.md](faults.md) lists the faults.")
		case aboutProfiles:
			p.Paragraph("These need a node that runs with `--pprof`.")
		}
		var rows [][]string
		for _, r := range routes {
			if sectionOf(r) != section {
				continue
			}
			request := page.Code(r.Method + " " + r.Path)
			open := ""
			if !r.Password {
				open = " (open)"
			}
			rows = append(rows, []string{"**" + request + "**" + open, r.Does})
			for _, x := range r.Parameters {
				meaning := x.Meaning
				if x.Example != "" {
					meaning += " (" + page.Code(x.Example) + ")"
				}
				rows = append(rows, []string{x.In + " " + page.Code(x.Name), meaning})
			}
		}
		p.Table([]string{"request or parameter", "meaning"}, rows...)
	}

	p.Section(2, "Answers")
	statuses := map[int]bool{http.StatusUnauthorized: true, http.StatusForbidden: true, http.StatusMethodNotAllowed: true, http.StatusMisdirectedRequest: true}
	for _, r := range routes {
		for _, status := range r.Statuses {
			statuses[status] = true
		}
	}
	var meanings [][]string
	for _, status := range slices.Sorted(maps.Keys(statuses)) {
		if httpapi.StatusDescription(status) == "" {
			t.Errorf("kv/frontend/httpapi does not say what it means by %d", status)
		}
		meanings = append(meanings, []string{strconv.Itoa(status), httpapi.StatusDescription(status)})
	}
	p.Table([]string{"status", "meaning"}, meanings...)
	p.Paragraph("The node's own host names are IP addresses, `localhost`, the machine's name, its `--id`, the hosts of its " +
		"addresses, and `--http-names`.")
	p.Check(t, "http.md", *update)
}
