package controls

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/logreport"
	"raftkv/kv/admin/summary"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/wire"
)

const (
	// shownEntries is the length of the logs in the Raft view.
	shownEntries = 32
	// replicaTimeout bounds the wait for a node that has just been paused.
	replicaTimeout = time.Second
)

// Replicas asks each node for the state and the newest entries of its replica of a group. Nodes that do not answer are left out.
func (s *Panel) Replicas(ctx context.Context, group uint32) []wire.Entries {
	ctx, cancel := context.WithTimeout(ctx, replicaTimeout)
	defer cancel()
	nodes, path := s.currentScene().Nodes, fmt.Sprintf("/v1/entries/%d?count=%d", group, shownEntries)
	out := make([]wire.Entries, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		if n.State == summary.Unresponsive {
			continue
		}
		asking.Go(func() {
			if s.question(n.HTTP, path).Into(ctx, &out[i]) != nil {
				out[i] = wire.Entries{}
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(out, func(e wire.Entries) bool { return e.Node == "" })
}

// LogReport filters and explains the logs of a scenario's cluster.
func (s *Panel) LogReport(q logreport.Query) (logreport.Report, error) {
	if s.opts.Scenario == nil {
		return logreport.Report{}, errors.New("the web UI can analyze logs only during a scenario: run `logfilter --why` instead")
	}
	cluster, logs := scenario.NewLocal(s.opts.Cluster), make(map[string][]byte)
	for _, n := range cluster.Nodes() {
		for _, path := range []string{n.ID + "/log/node.jsonl", n.ID + "/log/trace.jsonl"} {
			logs[path], _ = localcluster.ReadTail(filepath.Join(s.opts.Cluster.Local.Dir(), path), scenario.LogTail) // it may not exist
		}
	}
	return logreport.Of(logs, q)
}
