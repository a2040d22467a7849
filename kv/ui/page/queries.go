package page

import (
	"bytes"
	"net/http"
	"strconv"
	"time"

	"raftkv/kv/admin/logreport"
)

const (
	queryTimeout = 5 * time.Second
	maxEntries   = 100 // in one answer
)

// entries answers what stands in a node's log of a group.
func (h *handler) entries(r *http.Request) (any, error) {
	q := r.URL.Query()
	number := func(name string, bits int, most uint64) uint64 {
		n, err := strconv.ParseUint(q.Get(name), 10, bits)
		if err != nil || n > most {
			return 0
		}
		return n
	}
	node, group := q.Get("node"), number("group", 32, 1<<32-1)
	from, count := number("from", 64, 1<<64-1), number("count", 32, maxEntries)
	if node == "" || group == 0 || from == 0 || count == 0 {
		return nil, badRequestError("ERR say which entries: ?node=n1&group=1&from=4711&count=10, " + strconv.Itoa(maxEntries) + " at most")
	}
	return h.backend.Entries(r.Context(), node, uint32(group), from, int(count))
}

// raft answers the state of a group's replicas.
func (h *handler) raft(r *http.Request) (any, error) {
	group, err := strconv.ParseUint(r.URL.Query().Get("group"), 10, 32)
	if err != nil || group == 0 {
		return nil, badRequestError("ERR say which group: ?group=1")
	}
	return h.backend.Replicas(r.Context(), uint32(group)), nil
}

// logs answers logfilter's output for the nodes' logs.
func (h *handler) logs(r *http.Request) (any, error) {
	q := r.URL.Query()
	return h.backend.LogReport(logreport.Query{Node: q.Get("node"), Topic: q.Get("topic"), Level: q.Get("level")})
}

// film answers how a group got another leader.
func (h *handler) film(r *http.Request) (any, error) {
	group, errGroup := strconv.ParseUint(r.URL.Query().Get("group"), 10, 32)
	to, errTo := strconv.ParseInt(r.URL.Query().Get("to"), 10, 64)
	if errGroup != nil || errTo != nil {
		return nil, badRequestError("ERR say which gap: ?group=1&to=1767225600500, when it ended")
	}
	return h.backend.Film(r.Context(), uint32(group), to)
}

// load answers where the load is, and where it was.
func (h *handler) load(r *http.Request) (any, error) {
	return h.backend.Load(r.Context())
}

// report answers the run until now as a file that shows itself.
func (h *handler) report(w http.ResponseWriter, _ *http.Request) {
	if h.opts.Report == nil {
		writeError(w, http.StatusNotFound, "NOTFOUND this server records no run")
		return
	}
	var file bytes.Buffer // so that a failure can still be reported
	if err := h.opts.Report(&file); err != nil {
		writeFailure(w, err)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="raftkv-`+time.Now().Format("2006-01-02-150405")+`.html"`)
	w.Header().Set("Content-Length", strconv.Itoa(file.Len()))
	w.Write(file.Bytes()) //nolint:errcheck // the client has gone
}
