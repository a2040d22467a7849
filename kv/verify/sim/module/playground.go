//go:build wasip1

package module

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/recording"
	"raftkv/kv/verify/sim/trial"
)

// loadInterval is how often the page gets the distribution of the load.
const loadInterval = 2500 * time.Millisecond

// Page is the user interface of the playground.
type Page struct {
	// Parse reads a scenario that the page can play.
	Parse func(text string) (*scenario.Scenario, error)
	// Open returns the page of a running cluster. The scenario may be nil.
	Open func(*localcluster.Cluster, *scenario.Scenario) http.Handler
}

// run is `raftkv up` with its page. Requests come from the host, and answers go to it. It returns only an
// error, so its goroutines last as long as the process.
func (p Page) run(setup recording.Setup) (err error) {
	ctx := context.Background()
	shape := trial.Cluster{Nodes: setup.Nodes, Groups: 3, Copies: setup.Nodes | 1}
	var played *scenario.Scenario
	if setup.Scenario != "" {
		if played, err = p.Parse(setup.Scenario); err != nil {
			return err
		}
		shape = played.Cluster
	}
	http.DefaultClient = &http.Client{Transport: &http.Transport{DialContext: nodeclient.Dial}} // for localcluster's probes
	if err := os.MkdirAll(os.TempDir(), 0o700); err != nil {
		return err
	}
	local, err := startLocal(ctx, shape, setup.Audited)
	if err != nil {
		return err
	}
	handler := p.Open(local, played)
	showLoad := func(context.Context) {
		show(recording.OutputLoad, serveRequest(handler, "load", "", new(response)).body.Bytes())
	}
	serveJSON(func(r recording.Request) struct{} {
		go func() {
			showLoad(ctx) // with it the page finds the group of a command's key
			showCommand(r, nil)
			w := serveRequest(handler, r.Path, r.Body, new(response))
			showCommand(r, w.body.Bytes())
			show(fmt.Sprint(r.Number, " ", w.status), w.body.Bytes())
		}()
		return struct{}{}
	})
	go timing.Every(ctx, loadInterval, showLoad)
	return fmt.Errorf("the web UI's status stream closed unexpectedly: %s",
		&serveRequest(handler, "scene", "", &response{streams: true}).body)
}

func show(name string, text []byte) { guest.Report(protocol.Output, name+"\n"+string(text)) }

// showCommand reports a line of the console when it arrives, and again with its answer. So a replay fills the console, too.
func showCommand(r recording.Request, answer []byte) {
	if r.Path == "command" {
		show(recording.OutputCommand, encode(map[string]any{
			"number": r.Number, "at_us": time.Now().UnixMicro(), "request": r.Body, "answer": string(answer),
		}))
	}
}

// serveRequest answers a request of the page. One with a body is a POST.
func serveRequest(handler http.Handler, path, body string, w *response) *response {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	w.header, w.status = make(http.Header), http.StatusOK
	r, err := http.NewRequestWithContext(context.Background(), method, "http://localhost/page/"+path, strings.NewReader(body))
	if err != nil || !w.streams && r.URL.Path == "/page/scene" {
		w.status = http.StatusBadRequest
		return w
	}
	r.RemoteAddr = "127.0.0.1:1"
	handler.ServeHTTP(w, r)
	return w
}

// response implements http.ResponseWriter, with the methods that a stream needs.
type response struct {
	streams bool
	header  http.Header
	status  int
	body    bytes.Buffer
}

func (w *response) Header() http.Header            { return w.header }
func (w *response) WriteHeader(status int)         { w.status = status }
func (w *response) Write(b []byte) (int, error)    { return w.body.Write(b) }
func (*response) SetWriteDeadline(time.Time) error { return nil }

func (w *response) Flush() {
	show(recording.OutputStream, w.body.Bytes())
	w.body.Reset()
}
