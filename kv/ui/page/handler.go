package page

import (
	"net/http"

	"raftkv/kv/security/crossorigin"
)

// handler serves the page and its actions.
type handler struct {
	backend Backend
	opts    Options
	guard   crossorigin.Guard
	streams chan struct{} // a semaphore for open streams
}

// New returns what answers GET / and all below /page/.
func New(backend Backend, opts Options) http.Handler {
	h := &handler{backend: backend, opts: opts, guard: crossorigin.Guard{Names: opts.Names}, streams: make(chan struct{}, maxStreams)}
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", h.password(http.HandlerFunc(h.index)))
	mux.HandleFunc("GET /page/{file...}", h.file)
	for pattern, answer := range map[string]http.HandlerFunc{
		"GET /page/scene":   h.scene,
		"GET /page/entries": jsonHandler(queryTimeout, h.entries),
		"GET /page/raft":    jsonHandler(queryTimeout, h.raft),
		"GET /page/logs":    jsonHandler(queryTimeout, h.logs),
		"GET /page/load":    jsonHandler(queryTimeout, h.load),
		"GET /page/film":    jsonHandler(queryTimeout, h.film),
		"GET /page/report":  h.report,
	} {
		mux.Handle(pattern, h.sameOrigin(h.password(answer)))
	}
	for pattern, do := range map[string]func(*http.Request, actionRequest) (any, error){
		"POST /page/press/{button}": h.press,
		"POST /page/traffic":        h.traffic,
		"POST /page/command":        h.command,
		"POST /page/complete":       h.complete,
		"POST /page/write":          h.write,
		"POST /page/scenario":       h.scenario,
	} {
		mux.Handle(pattern, h.sameOrigin(h.localOrAuthenticated(h.password(actionHandler(do)))))
	}
	return mux
}

func (h *handler) password(next http.Handler) http.Handler {
	if h.opts.Password == nil {
		return next
	}
	return h.opts.Password(next)
}
