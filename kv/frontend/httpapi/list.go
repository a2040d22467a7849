package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/redis/database"
	"raftkv/kv/security/access"
)

// rejectOtherDatabase writes an error and returns true if name belongs to another database. HTTP serves only database
// 0.
func rejectOtherDatabase(w http.ResponseWriter, name string) bool {
	taken := database.IsReserved([]byte(name))
	if taken {
		writeError(w, http.StatusBadRequest, "ERR this key prefix is reserved for databases 1 to 15")
	}
	return taken
}

// list answers a page of keys.
func (h *handler) list(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	o := keylist.Options{Prefix: q.Get("prefix"), After: q.Get("after"), Position: q.Get("position")}
	if o.After != "" && o.Position != "" {
		writeError(w, http.StatusBadRequest, "ERR the parameters 'position' and 'after' cannot be combined: give one of them")
		return
	}
	if rejectOtherDatabase(w, o.Prefix) || rejectOtherDatabase(w, o.After) {
		return
	}
	var ok bool
	if o.Values, ok = parseBool(w, "values", q.Get("values")); !ok {
		return
	}
	if q.Has("limit") {
		var err error
		if o.Limit, err = strconv.Atoi(q.Get("limit")); err != nil || o.Limit < 1 || o.Limit > keylist.MaxLimit {
			writeError(w, http.StatusBadRequest,
				fmt.Sprintf("ERR limit=%s is not a number from 1 to %d", q.Get("limit"), keylist.MaxLimit))
			return
		}
	}
	u := r.Context().Value(userKey{}).(*access.User)
	o.May, o.Seek = func(key string) bool { return u.MayTouch([]byte(key)) }, u.Seek
	ctx, cancel := context.WithTimeout(r.Context(), ReadTimeout)
	defer cancel()
	if !budget.FromContext(ctx).Acquire(ctx, budget.Replies, o.ExpectedBytes()) {
		writeError(w, http.StatusServiceUnavailable, errNoCredit)
		return
	}
	page, err := h.node.List(r.Context(), o)
	if err == nil {
		writeJSON(w, http.StatusOK, page)
		return
	}
	status, refusal := http.StatusServiceUnavailable, keylist.Refusal(err)
	switch {
	case refusal == kv.ErrGone:
		status = http.StatusGone
	case refusal.Code() == "ERR":
		status = http.StatusBadRequest
	}
	writeError(w, status, string(refusal))
}
