// Package httpapi serves a node over HTTP: keys for curl, status and health for
// people and supervisors, metrics for Prometheus.
package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/security/access"
	"raftkv/kv/security/crossorigin"
	"raftkv/kv/security/password"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// Node is what the API needs of its node. Its methods may be called from any
// goroutine.
type Node interface {
	Admin
	Faults
	// DoAs executes one command on data, wherever its leader is, under the same rules as for a Redis client at the address client.
	DoAs(ctx context.Context, user *access.User, client string, args ...[]byte) kv.Reply
	Status(ctx context.Context) wire.Status
	// Past tells what the node does now, and its steps that began after since, in Unix ms.
	Past(since int64) wire.Past
	// Entries returns entries of the node's copy of a log, count at most, in order: those from an
	// index on, or the newest if that is 0. It fails with a NOTFOUND if the node has no copy.
	Entries(group uint32, from uint64, count int) (wire.Entries, error)
	// Lines returns what the node's log and its trace have about a group, from one time to another.
	Lines(group uint32, from, to time.Time) (wire.Lines, error)
	// Map returns the shard map of an epoch, or the newest if epoch is 0. It fails
	// with controller.ErrNoMap for one that is not known.
	Map(epoch uint64) (*shard.Map, error)
	// Hot tells where the load is, top slots and keys at most.
	Hot(ctx context.Context, top int) (wire.HotStatus, error)
	// PlanNow returns what the balancer would do now.
	PlanNow(ctx context.Context) (wire.PlanStatus, error)
	// Migrations lists those that are under way.
	Migrations(ctx context.Context) ([]wire.Migration, error)
	// Events returns what was decided and what happened after a position, and a
	// channel that closes when there is more; EventsEnd the position after all of it.
	Events(after wire.EventPosition) ([]wire.Event, <-chan struct{})
	EventsEnd() wire.EventPosition
	// Watch begins a watch of keys.
	Watch(ctx context.Context, o changelog.Options) (changelog.Reader, error)
	// List returns keys in order, a page at a time.
	List(ctx context.Context, o keylist.Options) (kv.ListPage, error)
	// Digest sums up the replicas on this node. It costs as much as a snapshot.
	Digest() (wire.Digest, error)
	// DigestAt sums up the replica of one group as it is between the entry at index and the next
	// one, for which it waits. It fails with a NOTFOUND if there is no replica here.
	DigestAt(ctx context.Context, group uint32, index uint64) (wire.Digest, error)
	// PauseTransactions returns when no transaction across groups is in progress, and delays the next one.
	PauseTransactions(ctx context.Context, d time.Duration) error
	// Backup returns what writes all that clients have stored in those of slots that a group
	// serves, or the keys that match a pattern unless that is nil.
	Backup(ctx context.Context, group uint32, slots []shard.Range, pattern []byte) (func(io.Writer) error, error)
	// History returns what writes the way to a moment of a group's past. It fails with a TOOOLD if
	// that is not kept any more.
	History(ctx context.Context, group uint32, moment archive.Moment) (func(io.Writer) error, error)
	// Ready returns nil if the node serves linearizable reads now.
	Ready(ctx context.Context) error
	// Problem says what somebody should see to although the node serves, or "".
	Problem() string
	// Failure returns why the node had to stop, or nil.
	Failure() error
}

// Options configure the API.
type Options struct {
	Password string                // of the user default, if Access is nil; empty: none
	Access   *access.Authenticator // who may do what; nil: whoever has Password may do everything
	// ProtectStatus asks for a password on all routes but /healthz and /readyz.
	ProtectStatus bool
	// Cluster returns the id of the node's cluster, or "" until it is in one; nil: requests
	// for any cluster are taken.
	Cluster func() string
	// Guard keeps pages of other sites from reading keys and from giving orders.
	Guard    crossorigin.Guard
	MaxValue int // bytes
	// Memory is the node's budget for all its clients; nil: there is no limit.
	Memory    *budget.Budget
	Metrics   prometheus.Gatherer
	Pprof     bool         // serve Go's profiles under /debug/pprof/
	Page      http.Handler // answers GET / and all below /page/; nil: nobody does
	Logger    *slog.Logger
	Stopping  <-chan struct{} // closes when the node stops: streams of events end; may be nil
	TraceIdle func()          // is called for each poll with wire.TraceIdleHeader; may be nil
}

// Bounds of how long a request may take.
const (
	keyTimeout    = 5 * time.Second
	healthTimeout = time.Second
)

type handler struct {
	node     Node
	opts     Options
	streams  chan struct{}    // holds one for each stream of events
	guests   chan struct{}    // and one for those that were asked for without the password
	watches  chan struct{}    // holds one for each watch of keys
	throttle *timing.Throttle // of watches
	scrape   http.Handler     // answers Prometheus
	spec     func() object    // see describe
}

// New returns the handler of a node's HTTP port.
func New(node Node, opts Options) http.Handler {
	if opts.Access == nil {
		opts.Access = &access.Authenticator{Passwords: password.Fixed(opts.Password)}
	}
	if opts.Memory == nil {
		opts.Memory = budget.New(math.MaxInt64)
	}
	h := &handler{
		node: node, opts: opts, streams: make(chan struct{}, MaxStreams), guests: make(chan struct{}, GuestStreams),
		watches: make(chan struct{}, MaxWatches), throttle: timing.NewThrottle(),
		scrape: promhttp.HandlerFor(opts.Metrics, promhttp.HandlerOpts{}), spec: sync.OnceValue(describe),
	}
	mux := http.NewServeMux()
	h.register(mux)
	if opts.Page != nil {
		mux.Handle("GET /{$}", opts.Page)
		mux.Handle("/page/", opts.Page)
	}
	mux.Handle(anyPath, notFoundHandler(mux))
	return withTimeouts(h.checkClusterID(preserveKeyPath(mux)), BodyTimeout, ReadTimeout)
}

// own refuses what a page of another site asks for.
func (h *handler) own(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := h.opts.Guard.Check(r); err != nil {
			writeError(w, http.StatusForbidden, "ERR "+err.Error())
			return
		}
		next(w, r)
	}
}

func (h *handler) status(w http.ResponseWriter, r *http.Request) {
	status := h.node.Status(r.Context())
	status.Faults = h.visibleFaults(w, r, status.Faults)
	writeJSON(w, http.StatusOK, status)
}

// shardMap answers the shard map, with ?epoch=N an earlier one.
func (h *handler) shardMap(w http.ResponseWriter, r *http.Request) {
	var epoch uint64
	if text := r.URL.Query().Get("epoch"); text != "" {
		var err error
		if epoch, err = strconv.ParseUint(text, 10, 64); err != nil || epoch == 0 {
			writeError(w, http.StatusBadRequest, "ERR epoch="+text+" is not the epoch of a shard map: epochs count from 1")
			return
		}
	}
	m, err := h.node.Map(epoch)
	switch {
	case errors.Is(err, controller.ErrNoMap):
		writeError(w, http.StatusNotFound, "NOTFOUND "+err.Error())
	case err != nil:
		writeDown(w, err)
	default:
		writeJSON(w, http.StatusOK, m)
	}
}

// hot answers where the load is; ?top=N lists more slots and keys.
func (h *handler) hot(w http.ResponseWriter, r *http.Request) {
	top := 20
	if text := r.URL.Query().Get("top"); text != "" {
		var err error
		if top, err = strconv.Atoi(text); err != nil || top < 1 {
			writeError(w, http.StatusBadRequest, "ERR top="+text+" is not a positive number")
			return
		}
	}
	status, err := h.node.Hot(r.Context(), top)
	if err != nil {
		writeDown(w, err)
		return
	}
	writeJSON(w, http.StatusOK, status)
}

// plan answers what the balancer would do now.
func (h *handler) plan(w http.ResponseWriter, r *http.Request) {
	p, err := h.node.PlanNow(r.Context())
	if err != nil {
		writeDown(w, err)
		return
	}
	writeJSON(w, http.StatusOK, p)
}

// migrations answers what is on its way, and how far it is.
func (h *handler) migrations(w http.ResponseWriter, r *http.Request) {
	list, err := h.node.Migrations(r.Context())
	if err != nil {
		writeDown(w, err)
		return
	}
	writeJSON(w, http.StatusOK, list)
}

// digest answers hashes of this node's replicas.
func (h *handler) digest(w http.ResponseWriter, r *http.Request) {
	group, index := r.URL.Query().Get("group"), r.URL.Query().Get("index")
	if group != "" || index != "" {
		h.digestAt(w, r, group, index)
		return
	}
	d, err := h.node.Digest()
	if err != nil {
		writeError(w, http.StatusInternalServerError, "ERR "+err.Error())
		return
	}
	writeJSON(w, http.StatusOK, d)
}

// nextEntryWait is how long a digest of a moment waits for the entry that ends it.
const nextEntryWait = 2 * time.Second

func (h *handler) digestAt(w http.ResponseWriter, r *http.Request, groupText, indexText string) {
	group, err := parseGroup(groupText)
	if err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	index, err := strconv.ParseUint(indexText, 10, 64)
	if err != nil {
		writeError(w, http.StatusBadRequest, "ERR index="+indexText+" is not a log index")
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), nextEntryWait)
	defer cancel()
	d, err := h.node.DigestAt(ctx, group, index)
	var known kv.ReplyError
	switch {
	case errors.As(err, &known) && known.Code() == "NOTFOUND":
		writeError(w, http.StatusNotFound, err.Error())
	case err != nil:
		writeError(w, http.StatusConflict, "ERR "+err.Error())
	default:
		writeJSON(w, http.StatusOK, d)
	}
}

// health is what a node answers that is well.
type health struct {
	Status string `json:"status"`
	// Problem is such as a disk that is nearly full, or a certificate that ends soon.
	Problem string `json:"problem,omitempty"`
}

// healthy tells a supervisor whether the process should be restarted.
func (h *handler) healthy(w http.ResponseWriter, _ *http.Request) {
	if err := h.node.Failure(); err != nil {
		writeError(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, health{"ok", h.node.Problem()})
}

// ready tells a load balancer whether clients should be sent here.
func (h *handler) ready(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), healthTimeout)
	defer cancel()
	if err := h.node.Ready(ctx); err != nil {
		writeError(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, health{"ready", h.node.Problem()})
}

// metrics answers what Prometheus collects.
func (h *handler) metrics(w http.ResponseWriter, r *http.Request) { h.scrape.ServeHTTP(w, r) }

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body) // an error means that the client has gone
}

// flushJSON sends a complete response with status 200 before the handler returns.
func flushJSON(w http.ResponseWriter, body any) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body) // all answers can be encoded
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(text.Len()))
	_, _ = w.Write(text.Bytes()) // an error means that the client has gone
	_ = http.NewResponseController(w).Flush()
}

// failure is what all requests answer that fail.
type failure struct {
	Code  string `json:"code"` // the first word, as in Redis replies
	Error string `json:"error"`
}

// writeDown answers that something does not work now.
func writeDown(w http.ResponseWriter, reason error) {
	down := kv.Down(reason)
	writeError(w, statusOf(down), down.Error())
}

func writeError(w http.ResponseWriter, status int, text string) {
	writeJSON(w, status, failure{kv.ReplyError(text).Code(), text})
}
