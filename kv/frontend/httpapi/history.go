package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"raftkv/kv/replication/archive"
	"raftkv/shard"
)

// history streams the snapshot and entries that rebuild a group's state at a past moment.
func (h *handler) history(w http.ResponseWriter, r *http.Request) {
	id, err := parseGroup(r.PathValue("group"))
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	at, before, slot := r.URL.Query().Get("at"), r.URL.Query().Get("before"), r.URL.Query().Get("slot")
	moment, err := parseMoment(at, before, slot)
	if err != nil {
		writeError(w, http.StatusBadRequest, "ERR "+err.Error())
		return
	}
	moment.Rest = r.URL.Query().Get("rest") == "true"
	h.stream(w, r, func(ctx context.Context) (func(io.Writer) error, error) { return h.node.History(ctx, id, moment) })
}

// parseMoment parses the parameters of a request. slot takes precedence over before, and before over at.
func parseMoment(at, before, slot string) (m archive.Moment, err error) {
	switch {
	case slot != "":
		n, err := strconv.ParseUint(slot, 10, 16)
		if err != nil || n >= shard.Slots {
			return m, fmt.Errorf("invalid query parameter slot=%s: expected 0 to %d", slot, shard.Slots-1)
		}
		of := uint16(n)
		m.Slot = &of
	case before != "":
		if m.Before, err = strconv.ParseUint(before, 10, 64); err != nil || m.Before == 0 {
			return m, fmt.Errorf("invalid query parameter before=%s: expected a log index", before)
		}
	default:
		if m.AtMS, err = strconv.ParseInt(at, 10, 64); err != nil || m.AtMS < 0 {
			return m, fmt.Errorf("invalid query parameter at=%s: expected a Unix time in milliseconds", at)
		}
	}
	return m, nil
}
