package main

import (
	"testing"

	"raftkv/kv/verify/scenario"
)

func TestTabWithoutViewerIsEvictedFirst(t *testing.T) {
	for viewers, want := range map[[maxScenarioTabs]int]int{{1, 0, 0}: 1, {1, 1, 0}: 2, {0, 1, 0}: 0, {1, 1, 1}: 0} {
		var tabs scenarioTabs
		for _, n := range viewers {
			page := new(scenarioPage)
			page.count(n)
			tabs.tabs = append(tabs.tabs, scenarioTab{page: page})
		}
		if got := tabs.nextToEvict(); got != want {
			t.Errorf("with the viewers %v, tab %d is evicted; want %d", viewers, got, want)
		}
	}
}

func TestScenarioThatFailsToStartIsNotInUse(t *testing.T) {
	page := newScenarioPage(nil)
	defer page.close()
	err := page.open(t.Context(), new(scenario.Scenario)) // it has no nodes
	if err == nil || page.inUse() {
		t.Errorf("the error is %v, and inUse is %v", err, page.inUse())
	}
}
