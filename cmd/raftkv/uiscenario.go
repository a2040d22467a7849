package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"sync"

	"raftkv/kv/ui/console"
	"raftkv/kv/ui/controls"
	"raftkv/kv/ui/page"
	"raftkv/kv/verify/scenario"
)

// scenarioPath is the address of a scenario's page, below that of the cluster's page.
const scenarioPath = "/scenario"

// scenarioPage serves the page of one scenario at a time. A scenario gets a temporary cluster, as in `raftkv run`, so it
// cannot harm the user's.
type scenarioPage struct {
	password func(http.Handler) http.Handler // see page.Options

	opening sync.Mutex // held while a cluster starts or ends; guards end and closed
	end     func()     // nil: no scenario is open
	closed  bool

	mu      sync.Mutex
	handler http.Handler
}

// open ends the current scenario, and starts another one unless s is nil.
func (p *scenarioPage) open(ctx context.Context, s *scenario.Scenario) error {
	p.opening.Lock()
	defer p.opening.Unlock()
	if p.end != nil {
		p.setHandler(nil)
		p.end()
		p.end = nil
	}
	if s == nil {
		return nil
	}
	if p.closed {
		return errors.New("the page is closing")
	}
	t, err := startForScenario(ctx, s, os.Stderr)
	if err != nil {
		return err
	}
	t.Progress = func(string) {}
	prompt, stopping := console.New(console.Options{Local: t.Local}), make(chan struct{})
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

func (p *scenarioPage) close() error {
	p.opening.Lock()
	p.closed = true
	p.opening.Unlock()
	return p.open(context.Background(), nil)
}

func (p *scenarioPage) setHandler(handler http.Handler) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handler = handler
}

func (p *scenarioPage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	handler := p.handler
	p.mu.Unlock()
	switch {
	case handler != nil:
		handler.ServeHTTP(w, r)
	case r.URL.Path == scenarioPath+"/":
		http.Redirect(w, r, "/", http.StatusSeeOther)
	default:
		http.NotFound(w, r)
	}
}
