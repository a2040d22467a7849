package httpapi

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// backup streams the client data in some slots of a group.
func (h *handler) backup(w http.ResponseWriter, r *http.Request) { h.streamBackup(w, r, nil) }

// backupKeys is backup without sessions: they hold replies to other clients.
func (h *handler) backupKeys(w http.ResponseWriter, r *http.Request) {
	pattern := []byte("*")
	if text := r.URL.Query().Get("match"); text != "" {
		pattern = []byte(text)
	}
	if err := command.CheckPattern(pattern); err != "" {
		writeError(w, http.StatusBadRequest, string(err))
		return
	}
	if text := r.URL.Query().Get("pause"); text != "" {
		ms, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			writeError(w, http.StatusBadRequest, "ERR pause="+text+" is not a time in ms")
			return
		}
		// A pause delays the writes of all users. It may be left out or fail: the client checks the versions of its parts.
		if u, known := r.Context().Value(userKey{}).(*access.User); known && u.May(access.Admin) {
			_ = h.node.PauseTransactions(r.Context(), time.Duration(ms)*time.Millisecond)
		}
	}
	h.streamBackup(w, r, pattern)
}

func (h *handler) streamBackup(w http.ResponseWriter, r *http.Request, pattern []byte) {
	id, err := parseGroup(r.PathValue("group"))
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	slots := []shard.Range{shard.All}
	if text := r.URL.Query().Get("slots"); text != "" {
		if slots, err = shard.ParseRanges(text); err != nil {
			writeError(w, http.StatusBadRequest, "ERR "+err.Error())
			return
		}
	}
	h.stream(w, r, func(ctx context.Context) (func(io.Writer) error, error) {
		return h.node.Backup(ctx, id, slots, pattern)
	})
}

// stream calls prepare with a timeout, and then sends the body with the returned function, without one.
func (h *handler) stream(w http.ResponseWriter, r *http.Request, prepare func(context.Context) (func(io.Writer) error, error)) {
	ctx, cancel := context.WithTimeout(r.Context(), adminTimeout)
	defer cancel()
	write, err := prepare(ctx)
	if err != nil {
		writeError(w, statusOf(err), err.Error())
		return
	}
	w.Header().Set("Content-Type", string(anyBytes))
	if write(cancelableWriter{w, h.opts.Stopping, r.Context()}) != nil {
		// Abort the connection, so that the client cannot mistake a truncated body for a complete one.
		panic(http.ErrAbortHandler)
	}
}

// cancelableWriter ends a long response when the node stops or the user loses the permission.
type cancelableWriter struct {
	io.Writer
	stopping <-chan struct{}
	ctx      context.Context
}

func (s cancelableWriter) Write(b []byte) (int, error) {
	select {
	case <-s.stopping:
		return 0, kv.ErrClosing
	case <-s.ctx.Done():
		return 0, s.ctx.Err()
	default:
		return s.Writer.Write(b)
	}
}
