package page

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/kv/ui/tour"
)

const (
	// maxStreams bounds the number of open pages. A hidden page closes its stream.
	maxStreams = 100
	// keepAliveInterval is the interval of keep-alives on a stream without scenes.
	keepAliveInterval = 2 * time.Second
	// streamWriteTimeout is how long a page may take to read what was sent.
	streamWriteTimeout = 10 * time.Second
)

// serverInfo is sent to a page before the first scene.
type serverInfo struct {
	Node   string `json:"node"`   // that serves it; empty: a program beside the cluster
	Orders bool   `json:"orders"` // whether they are taken from this page
	Report bool   `json:"report"` // whether the run can be saved

	Scenarios []ScenarioFile `json:"scenarios,omitempty"`
	Tour      []tour.Stop    `json:"tour,omitempty"`
}

// scene streams what happens, as server-sent events: one "about", then scenes.
func (h *handler) scene(w http.ResponseWriter, r *http.Request) {
	select {
	case h.streams <- struct{}{}:
		defer func() { <-h.streams }()
	default:
		writeError(w, http.StatusServiceUnavailable, fmt.Sprintf("BUSY %d pages are open already; close one", maxStreams))
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "text/event-stream")
	s := stream{w, http.NewResponseController(w)}
	about := serverInfo{Node: h.opts.Node, Orders: h.mayAct(r), Report: h.opts.Report != nil}
	if h.opts.Scenarios != nil {
		about.Scenarios, about.Tour = h.opts.Scenarios.Library(), tour.Stops
	}
	if s.send("about", about) != nil {
		return
	}

	scenes, ended := make(chan []byte), make(chan error, 1)
	stop := timing.Background(r.Context(), func(ctx context.Context) {
		ended <- h.backend.Follow(ctx, func(now *summary.Scene) error {
			text, err := json.Marshal(now) // here: the scene is the backend's
			if err != nil {
				return err
			}
			select {
			case scenes <- text:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	})
	defer stop()
	beat := time.NewTicker(keepAliveInterval)
	defer beat.Stop()
	for {
		var err error
		select {
		case text := <-scenes:
			err = s.flush(fmt.Appendf(nil, "data: %s\n\n", text))
		case <-beat.C:
			err = s.flush([]byte(":\n\n"))
		case why := <-ended: // the page asks again
			if why != nil {
				s.send("problem", map[string]string{"error": why.Error()}) //nolint:errcheck // it ends here anyway
			}
			return
		case <-r.Context().Done():
			return
		case <-h.opts.Stopping:
			return
		}
		if err != nil {
			return // the page has gone, or does not read
		}
	}
}

// stream writes server-sent events. Its methods fail if the page does not read.
type stream struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

// send sends an event with a name; scenes have none.
func (s stream) send(name string, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return s.flush(fmt.Appendf(nil, "event: %s\ndata: %s\n\n", name, text))
}

func (s stream) flush(b []byte) error {
	if err := s.control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)); err != nil {
		return err
	}
	if _, err := s.w.Write(b); err != nil {
		return err
	}
	return s.control.Flush()
}
