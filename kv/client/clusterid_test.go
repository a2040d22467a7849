package client

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNodesOfOtherClustersGetNoCommands(t *testing.T) {
	synctest.Test(t, testNodesOfOtherClustersGetNoCommands)
}

func testNodesOfOtherClustersGetNoCommands(t *testing.T) {
	f := newFake(t, 1)
	for cluster, served := range map[string]bool{"": true, "right": true, "wrong": false} {
		f.set(func() { f.cluster = "right" })
		c, says := f.client(Options{Cluster: cluster}), ""
		if !served {
			says = "node belongs to another cluster: right"
		}
		_, err := c.Do(ended(t, 300*time.Millisecond), "SET", "a", "1")
		if served != (err == nil) || !strings.Contains(fmt.Sprint(err), says) {
			t.Fatalf("a client of %q: %v", cluster, err)
		}
		if came := len(f.commands()) > 0; came != served {
			t.Errorf("a client of %q has sent its command: %v", cluster, came)
		}
	}
	f.set(func() { f.cluster = "" })
	if _, err := f.client(Options{Cluster: "right"}).Do(t.Context(), "SET", "a", "1"); err != nil {
		t.Errorf("a node that does not tell its cluster: %v", err)
	}
}

func TestStandalonePortsOfOtherClustersGetNoCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 1)
		f.set(func() { f.hidden, f.nodes[0].clusterID = true, "right" })
		_, err := f.client(Options{Cluster: "wrong"}).Do(ended(t, time.Second), "SET", "a", "1")
		if !strings.Contains(fmt.Sprint(err), "node belongs to another cluster: right") {
			t.Errorf("a client of another cluster: %v", err)
		}
		if _, err := f.client(Options{Cluster: "right"}).Do(t.Context(), "SET", "a", "1"); err != nil {
			t.Error(err)
		}
	})
}

func TestLoadingNodeIsCheckedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 1)
		for cluster, served := range map[string]bool{"right": true, "wrong": false} {
			f.set(func() { f.loading, f.cluster = true, "right" })
			time.AfterFunc(time.Second, func() { f.set(func() { f.loading = false }) })
			if _, err := f.client(Options{Cluster: cluster}).Do(ended(t, 5*time.Second), "SET", "a", "1"); served != (err == nil) {
				t.Errorf("a client of %q: %v", cluster, err)
			}
		}
	})
}
