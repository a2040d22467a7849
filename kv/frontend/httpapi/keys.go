package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/execute"
	"raftkv/kv/security/access"
)

// get answers a key's value as it is, or 404.
func (h *handler) get(w http.ResponseWriter, r *http.Request) {
	key := []byte(r.PathValue("key"))
	var wanted condition
	if match := r.Header.Values("If-Match"); len(match) > 0 {
		var ok bool
		if wanted, ok = matchOf(match); !ok {
			writeError(w, http.StatusBadRequest, errCondition)
			return
		}
	}
	reply := h.execute(r, "RAFTKV.VERSION", key, []byte("WITHVALUE"))
	if lacksVersions(&reply) {
		reply = h.execute(r, "GET", key)
	}
	if kv.ReplyError(reply.Str) == execute.ErrWrongType && reply.Kind == kv.Error {
		h.getCollection(w, r, key, wanted)
		return
	}
	if !answered(w, &reply) {
		return
	}
	if reply.Kind == kv.Array && len(reply.Elems) == 2 {
		version := reply.Elems[0].Int
		if reply = reply.Elems[1]; reply.Kind != kv.Nil && answerConditional(w, r, wanted, version) {
			return
		}
	}
	if reply.Kind == kv.Nil && wanted.given {
		writeError(w, http.StatusPreconditionFailed, errVersionMismatch)
		return
	}
	if reply.Kind == kv.Nil {
		writeError(w, http.StatusNotFound, "NOTFOUND there is no such key")
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(reply.Str)))
	_, _ = w.Write(reply.Str) // an error means that the client has gone
}

// put sets a key to the request's body; ?ttl=10s makes it expire, and with ?type=hash and so on the body is JSON.
func (h *handler) put(w http.ResponseWriter, r *http.Request) {
	kind := r.URL.Query().Get("type")
	isCollection, factor := r.URL.Query().Has("type") && kind != "string", int64(2) // the command is a copy
	if isCollection {
		factor = 8 // so are its parsed elements
	}
	value, err := h.readValue(w, r, factor)
	if err != nil {
		var large *http.MaxBytesError
		if errors.As(err, &large) {
			writeError(w, http.StatusRequestEntityTooLarge, "ERR the value is larger than "+strconv.Itoa(h.opts.MaxValue)+" bytes (flag --max-value)")
			return
		}
		writeError(w, http.StatusBadRequest, "ERR the body could not be read: "+err.Error())
		return
	}
	when, ok := conditionOf(r)
	if !ok {
		writeError(w, http.StatusBadRequest, errCondition)
		return
	}
	name := "SET"
	if isCollection {
		name = "RAFTKV.PUT"
		if value, err = dumpFromJSON(kind, value); err != nil {
			writeError(w, http.StatusBadRequest, err.Error())
			return
		}
	}
	args := append([][]byte{[]byte(r.PathValue("key")), value}, when.setOptions(h.expectedVersion(r, when))...)
	if q := r.URL.Query(); q.Has("ttl") {
		text := q.Get("ttl")
		ttl, err := time.ParseDuration(text)
		if err != nil || ttl < time.Millisecond {
			writeError(w, http.StatusBadRequest, "ERR ttl="+text+" is not a duration such as 1500ms, 10s or 2h")
			return
		}
		args = append(args, []byte("PX"), strconv.AppendInt(nil, ttl.Milliseconds(), 10))
	}
	reply := h.execute(r, name, append(args, []byte("WITHVERSION"))...)
	if lacksVersions(&reply) && name == "SET" {
		reply = h.execute(r, "SET", args...)
	}
	switch {
	case !answered(w, &reply):
		return
	case reply.Kind == kv.Nil:
		writeError(w, http.StatusPreconditionFailed, errVersionMismatch)
		return
	case reply.Kind == kv.Int:
		setETag(w, reply.Int)
	}
	w.WriteHeader(http.StatusNoContent)
}

// del removes a key; 404 if it was not there.
func (h *handler) del(w http.ResponseWriter, r *http.Request) {
	when, ok := conditionOf(r)
	if !ok || when.absent {
		writeError(w, http.StatusBadRequest, errCondition)
		return
	}
	words := []string{"DEL", r.PathValue("key")}
	if version := h.expectedVersion(r, when); version != "" {
		words = []string{"RAFTKV.DELIFVERSION", r.PathValue("key"), version}
	}
	args := make([][]byte, len(words)-1)
	for i, word := range words[1:] {
		args[i] = []byte(word)
	}
	reply := h.execute(r, words[0], args...)
	switch {
	case !answered(w, &reply):
	case reply.Int != 0:
		w.WriteHeader(http.StatusNoContent)
	case when.given:
		writeError(w, http.StatusPreconditionFailed, errVersionMismatch)
	default:
		writeError(w, http.StatusNotFound, "NOTFOUND there is no such key")
	}
}

// execute executes a command.
func (h *handler) execute(r *http.Request, name string, args ...[]byte) kv.Reply {
	if r.PathValue("key") == "" {
		return kv.ErrorReply("ERR the key is empty: use /v1/kv/KEY")
	}
	user, _ := r.Context().Value(userKey{}).(*access.User)
	account, command := budget.FromContext(r.Context()), append([][]byte{[]byte(name)}, args...)
	for start := time.Now(); ; {
		waits := account.Waits()
		ctx, cancel := context.WithTimeout(r.Context(), keyTimeout)
		reply := h.node.DoAs(ctx, user, r.RemoteAddr, command...)
		late := errors.Is(ctx.Err(), context.DeadlineExceeded)
		cancel()
		// keyTimeout is for the cluster. A read that has spent it waiting for memory may wait as long as a slow reader can hold that.
		if reply.Kind != kv.Error || !late || account.Waits() == waits || r.Method != http.MethodGet || time.Since(start) > ReadTimeout {
			return reply
		}
	}
}

// answered tells whether a command has done its work. If not, its error is answered.
func answered(w http.ResponseWriter, reply *kv.Reply) bool {
	if reply.Kind != kv.Error {
		return true
	}
	text := kv.ReplyError(reply.Str)
	status := http.StatusBadRequest
	switch clusterreply.Classify(text) {
	case clusterreply.Unavailable, clusterreply.Moved:
		status = http.StatusServiceUnavailable
	case clusterreply.Uncertain:
		status = http.StatusGatewayTimeout
	case clusterreply.NoSpace:
		status = http.StatusInsufficientStorage
	case clusterreply.Denied: // the user's rights have changed during the request
		status = http.StatusForbidden
	}
	writeError(w, status, string(text))
	return false
}
