package main

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"raftkv/kv/verify/scenario"
)

// maxScenarioTabs limits the temporary clusters. At the limit, a new one evicts the oldest without a viewer, or else the oldest.
const maxScenarioTabs = 3

// scenarioTabs gives each browser tab its own scenarioPage. A tab names itself in the parameter "tab" of its requests.
type scenarioTabs struct {
	password func(http.Handler) http.Handler // see page.Options
	ending   sync.WaitGroup                  // pages that were removed from tabs and are being closed

	mu     sync.Mutex    // guards the rest
	tabs   []scenarioTab // in the order of their last open
	closed bool
}

type scenarioTab struct {
	name string
	page *scenarioPage
}

type tabKey struct{}

// withTab passes the tab's name on to scenarioTabs.open.
func withTab(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), tabKey{}, r.URL.Query().Get("tab"))))
	})
}

// index must be called with mu held.
func (t *scenarioTabs) index(ctx context.Context) int {
	return slices.IndexFunc(t.tabs, func(tab scenarioTab) bool { return tab.name == ctx.Value(tabKey{}) })
}

// nextToEvict must be called with mu held.
func (t *scenarioTabs) nextToEvict() int {
	return max(0, slices.IndexFunc(t.tabs, func(tab scenarioTab) bool { return !tab.page.inUse() }))
}

// open ends the scenario of the request's tab, and starts another one unless s is nil.
func (t *scenarioTabs) open(ctx context.Context, s *scenario.Scenario) error {
	var old, next *scenarioPage
	t.mu.Lock()
	at := t.index(ctx)
	if at < 0 && s != nil && len(t.tabs) == maxScenarioTabs {
		at = t.nextToEvict()
	}
	if at >= 0 {
		old = t.tabs[at].page
		t.tabs = slices.Delete(t.tabs, at, at+1)
	}
	if s != nil && !t.closed {
		name, _ := ctx.Value(tabKey{}).(string)
		next = newScenarioPage(t.password)
		t.tabs = append(t.tabs, scenarioTab{name, next})
	}
	t.ending.Add(1)
	t.mu.Unlock()
	if old != nil {
		old.close()
	}
	t.ending.Done()
	switch {
	case s == nil:
		return nil
	case next == nil:
		return errors.New("the web server is shutting down")
	}
	return next.open(ctx, s)
}

func (t *scenarioTabs) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	page := new(scenarioPage) // it answers that the cluster has ended
	t.mu.Lock()
	if at := t.index(r.Context()); at >= 0 {
		page = t.tabs[at].page
	}
	t.mu.Unlock()
	page.ServeHTTP(w, r)
}

func (t *scenarioTabs) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, tab := range t.tabs {
		tab.page.close()
	}
	t.tabs, t.closed = nil, true
	t.ending.Wait()
}
