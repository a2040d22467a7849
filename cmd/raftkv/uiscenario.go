package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/ui/console"
	"raftkv/kv/ui/controls"
	"raftkv/kv/ui/page"
	"raftkv/kv/verify/scenario"
)

// scenarioPath is the address of a scenario's page, below that of the cluster's page.
const scenarioPath = "/scenario"

// scenarioIdleTime is how long a scenario's cluster outlasts its last viewer. It is long, because hidden tabs do not count
// as viewers.
const scenarioIdleTime = 10 * time.Minute

// scenarioPage serves the page of one scenario at a time. A scenario gets a temporary cluster, as in `raftkv run`, so it
// cannot harm the user's.
type scenarioPage struct {
	password func(http.Handler) http.Handler // see page.Options
	stop     func()                          // ends the check for viewers

	opening sync.Mutex // held while a cluster starts or ends; guards end and closed
	end     func()     // nil: no scenario is open
	closed  bool

	mu       sync.Mutex // guards the rest
	handler  http.Handler
	requests int       // that are being answered; each viewer has one
	lastUse  time.Time // of the last change of handler or requests
}

// newScenarioPage returns a page without a scenario. It must be closed.
func newScenarioPage(password func(http.Handler) http.Handler) *scenarioPage {
	p := &scenarioPage{password: password}
	p.stop = timing.Background(context.Background(), func(ctx context.Context) { timing.Every(ctx, time.Minute, p.endIfIdle) })
	return p
}

// open ends the current scenario, and starts another one unless s is nil.
func (p *scenarioPage) open(ctx context.Context, s *scenario.Scenario) error {
	p.opening.Lock()
	defer p.opening.Unlock()
	p.endCurrent()
	if s == nil {
		return nil
	}
	if p.closed {
		return errors.New("the web server is shutting down")
	}
	t, err := startForScenario(ctx, s, os.Stderr)
	if err != nil {
		p.setHandler(nil) // no cluster is starting any more; see inUse
		return err
	}
	prompt, stopping := console.New(console.Options{Local: t.Local, ForwardAddressed: true}), make(chan struct{})
	panel := controls.New(controls.Options{Cluster: t.Target, Console: prompt, Scenario: s})
	p.setHandler(http.StripPrefix(scenarioPath, page.New(panel, page.Options{
		Password: p.password, Report: panel.WriteReport, Stopping: stopping, Scenarios: controls.Scenarios(p.open),
	})))
	p.end = func() {
		close(stopping)
		panel.Close()
		prompt.Close()
		t.close(os.Stderr)
	}
	return nil
}

// endCurrent must be called with opening held.
func (p *scenarioPage) endCurrent() {
	if p.end != nil {
		p.setHandler(nil)
		p.end()
		p.end = nil
	}
}

func (p *scenarioPage) endIfIdle(context.Context) {
	p.opening.Lock()
	defer p.opening.Unlock()
	p.mu.Lock()
	idle := p.requests == 0 && time.Since(p.lastUse) >= scenarioIdleTime
	p.mu.Unlock()
	if idle {
		p.endCurrent()
	}
}

func (p *scenarioPage) close() {
	p.stop()
	p.opening.Lock()
	defer p.opening.Unlock()
	p.closed = true
	p.endCurrent()
}

func (p *scenarioPage) setHandler(handler http.Handler) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handler, p.lastUse = handler, time.Now()
}

// inUse reports whether the page has a viewer, or its first cluster has yet to start.
func (p *scenarioPage) inUse() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests > 0 || p.lastUse.IsZero()
}

// count changes the number of requests, and returns the current handler.
func (p *scenarioPage) count(change int) http.Handler {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests, p.lastUse = p.requests+change, time.Now()
	return p.handler
}

func (p *scenarioPage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handler := p.count(1)
	defer p.count(-1)
	switch {
	case handler != nil:
		handler.ServeHTTP(w, r)
	case r.URL.Path == scenarioPath+"/":
		http.Redirect(w, r, "/", http.StatusSeeOther)
	default:
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprintln(w, `{"code":"NOTFOUND","error":"NOTFOUND the scenario's cluster has ended"}`)
	}
}
