package page

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/client/retryhook"
	"raftkv/kv/replication/dump"
)

const (
	// actionTimeout bounds an action. It is long enough for a node to start.
	actionTimeout  = 30 * time.Second
	maxActionBytes = 1 << 20 // bytes of its body
)

// actionRequest is the body of all requests that have one; each uses its own field.
type actionRequest struct {
	On   *bool  `json:"on"`
	Line string `json:"line"`
	Text string `json:"text"`
}

// actionHandler reads a request's body, and answers what do returns.
func actionHandler(do func(*http.Request, actionRequest) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body actionRequest
		if r.ContentLength != 0 {
			decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxActionBytes))
			decoder.DisallowUnknownFields() // a misspelt one would be taken for none
			if err := decoder.Decode(&body); err != nil {
				writeError(w, http.StatusBadRequest, "ERR invalid JSON body for this request: "+err.Error())
				return
			}
		}
		jsonHandler(actionTimeout, func(r *http.Request) (any, error) { return do(r, body) })(w, r)
	})
}

func (h *handler) press(r *http.Request, _ actionRequest) (any, error) {
	return struct{}{}, h.backend.Press(r.Context(), r.PathValue("button"))
}

func (h *handler) traffic(r *http.Request, o actionRequest) (any, error) {
	if o.On == nil {
		return nil, badRequestError(`ERR the body must be {"on":true} or {"on":false}`)
	}
	return struct{}{}, h.backend.Traffic(r.Context(), *o.On)
}

func (h *handler) scenario(r *http.Request, o actionRequest) (any, error) {
	if h.opts.Scenarios == nil {
		return nil, badRequestError("ERR this server plays no scenarios: `raftkv ui` does")
	}
	if err := h.opts.Scenarios.Open(r.Context(), o.Text); err != nil {
		return nil, kv.ReplyError("ERR " + err.Error())
	}
	return struct{}{}, nil
}

// commandResponse is what a command printed.
type commandResponse struct {
	Text   string `json:"text"`
	TookUS int64  `json:"took_us"`
	// Request is the beginning of a write's command in a listing of the log. With it the page marks the entry of a refused write.
	Request string `json:"request,omitempty"`
}

func (h *handler) command(r *http.Request, o actionRequest) (any, error) {
	if strings.TrimSpace(o.Line) == "" {
		return nil, badRequestError(`ERR the body has no command; send for example {"line":"SET a 1"}`)
	}
	began := time.Now()
	var request string
	ctx := retryhook.WithRequest(r.Context(), func(key, client, seq string) {
		request = strings.Join([]string{"RAFTKV.ONCE", dump.Word(key), client, seq}, " ")
	})
	text, err := h.backend.Command(ctx, o.Line)
	return commandResponse{text, time.Since(began).Microseconds(), request}, err
}

// completionResponse is a line as far as it is clear, and what could follow.
type completionResponse struct {
	Line    string   `json:"line"`
	Choices []string `json:"choices"`
}

func (h *handler) complete(_ *http.Request, o actionRequest) (any, error) {
	line, choices := h.backend.Complete(o.Line)
	return completionResponse{line, append([]string{}, choices...)}, nil
}

// writeResponse is a command's output and the film of its replication.
type writeResponse struct {
	Text string          `json:"text"`
	Film slowmotion.Film `json:"film"`
}

func (h *handler) write(r *http.Request, o actionRequest) (any, error) {
	text, film, err := h.backend.Write(r.Context(), o.Line)
	return writeResponse{text, film}, err
}
