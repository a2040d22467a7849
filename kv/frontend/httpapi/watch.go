package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/listener"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/security/access"
)

// MaxWatches is how many clients may watch keys on a node at a time, over HTTP.
const MaxWatches = 10000

// watchKeepAlive is the interval of keep-alive messages. It is long, so that thousands of idle watches cost little.
const watchKeepAlive = 10 * time.Second

// parseBool parses a boolean parameter. For an invalid value it writes an error, and ok is false.
func parseBool(w http.ResponseWriter, name, text string) (is, ok bool) {
	if text != "" && text != "true" && text != "false" {
		writeError(w, http.StatusBadRequest, "ERR "+name+"="+text+" is invalid: use true or false")
		return false, false
	}
	return text == "true", true
}

// watch streams changes of keys.
func (h *handler) watch(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	o := changelog.Options{Prefix: q.Get("prefix"), Since: q.Get("since")}
	if id := r.Header.Get("Last-Event-ID"); id != "" { // newer than the URL, with which a browser connects again
		o.Since = id
	}
	if rejectOtherDatabase(w, o.Prefix) {
		return
	}
	var ok bool
	if o.State, ok = parseBool(w, "state", q.Get("state")); !ok {
		return
	}
	u := r.Context().Value(userKey{}).(*access.User)
	o.Allowed = database.Within(o.Prefix, func(name string) bool { return u.MayTouch([]byte(name)) })
	select {
	case h.watches <- struct{}{}:
		defer func() { <-h.watches }()
		listener.ExemptFromLimit(r)
	default:
		later(w, r, fmt.Sprintf("BUSY %d clients watch keys on this node; ask another one", MaxWatches))
		return
	}
	h.throttle.Wait()
	changes, err := h.node.Watch(r.Context(), o)
	h.throttle.Wait()
	if errors.Is(err, changelog.ErrPosition) {
		writeError(w, http.StatusBadRequest, "ERR "+err.Error())
		return
	}
	if err != nil {
		later(w, r, kv.Down(err).Error())
		return
	}
	defer changes.Close()
	s, account := newStream(w, r), budget.FromContext(r.Context())
	for position := ""; ; {
		batch, err := changes.Next(r.Context(), watchKeepAlive)
		ended := err != nil || !account.Acquire(r.Context(), budget.Replies, batch.Size())
		h.throttle.Wait() // also at the end: all clients may leave at once, and closing a connection takes time
		if ended {
			return // the client goes on elsewhere
		}
		now, err := h.opts.Access.Revalidate(u)
		if err != nil || !now.May(access.Read) {
			return
		}
		if now != u {
			u = now
			batch.Filter(o.Allowed)
		}
		if len(batch.Changes) == 0 && batch.Position != "" && batch.Position != position {
			batch.Changes = []kv.Change{{Kind: kv.ChangeNone, Position: batch.Position}}
		}
		position = batch.Position
		if len(batch.Changes) == 0 {
			err = s.beat()
		} else {
			var b []byte
			b, err = s.encode(batch.Changes)
			err = errors.Join(err, s.flush(b))
		}
		if err != nil {
			return
		}
		account.Set(budget.Replies, 0)
	}
}

// encode formats changes as JSON lines or server-sent events.
func (s *stream) encode(list []kv.Change) (b []byte, err error) {
	for _, c := range list {
		text, err := json.Marshal(c)
		if err != nil {
			return nil, err
		}
		switch {
		case s.lines:
			b = append(append(b, text...), '\n')
			continue
		case c.Kind == kv.ChangeNone:
			b = fmt.Appendf(b, "id: %s\n\n", c.Position)
			continue
		case c.Position != "":
			b = fmt.Appendf(b, "id: %s\n", c.Position)
		case c.Kind == kv.ChangeReset:
			b = append(b, "id\n"...) // a client that reconnects during the initial state starts over
		}
		b = fmt.Appendf(b, "event: %s\ndata: %s\n\n", c.Kind, text)
	}
	return b, nil
}
