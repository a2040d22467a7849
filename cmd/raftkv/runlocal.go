package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/wire"
)

// startForScenario starts a temporary cluster of a scenario's shape. The caller must close it.
func startForScenario(ctx context.Context, s *scenario.Scenario, stderr io.Writer) (*temporary, error) {
	spec := localcluster.Spec{Nodes: s.Nodes, Groups: s.Groups, Copies: s.Copies, Flags: []string{"--" + faultsFlag + "=true"}}
	if s.Unsafe != "" {
		spec.Flags = append(spec.Flags, "--unsafe="+s.Unsafe)
	}
	if s.Profile != "" {
		spec.Flags = append(spec.Flags, "--profile="+s.Profile)
	}
	if s.LogStore != "" {
		spec.Flags = append(spec.Flags, "--log-store="+s.LogStore)
	}
	if s.ReplayBudget != 0 {
		spec.Flags = append(spec.Flags, fmt.Sprint("--replay-budget=", s.ReplayBudget))
	}
	if s.Trace {
		spec.Flags = append(spec.Flags, "--trace-sample=1")
	}
	t, err := newTemporary(spec, "raftkv-run-", "", false)
	if err != nil {
		return nil, err
	}
	if err := t.start(ctx); err != nil {
		t.close(stderr)
		return nil, err
	}
	return t, nil
}

// runOnProcesses runs a scenario on a temporary cluster. The caller must close the result.
func runOnProcesses(ctx context.Context, s *scenario.Scenario, opts scenario.Options, stderr io.Writer) (*finishedRun, error) {
	t, err := startForScenario(ctx, s, stderr)
	if err != nil {
		return nil, err
	}
	r := &finishedRun{close: func() { t.close(stderr) }}
	opts.Web, opts.Dir = t.Web, t.Local.Dir()
	unwatch := timing.Background(ctx, t.watchNodes)
	record := scenario.Run(ctx, s, scenario.NewLocal(t.Target), opts)
	unwatch()
	stop := sync.OnceFunc(func() { // the nodes write the rest of their logs
		if _, err := t.Local.Stop(operate.StopGrace); err != nil {
			fmt.Fprintln(stderr, "raftkv:", err)
		}
	})
	if r.Result = record.Judge(ctx); r.Verdict != history.Correct {
		stop()
	}
	r.save = func(dir string) error {
		stop()
		return errors.Join(copyLogs(t.Local.Dir(), dir), record.WriteHistory(dir))
	}
	return r, nil
}

// watchNodes polls the nodes as an open page does, until ctx ends. So their traces keep the heartbeats before a failover.
func (t *temporary) watchNodes(ctx context.Context) {
	timing.Every(ctx, eventlog.WatchLease/3, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		nodes, _ := t.Local.Nodes() // the scenario reports a broken cluster
		var polls sync.WaitGroup
		defer polls.Wait()
		for _, n := range nodes {
			question := nodeclient.Question{Addr: n.HTTP, Path: fmt.Sprint("/v1/past?since=", time.Now().UnixMilli()), Web: t.Web, TraceIdle: true}
			polls.Go(func() { _ = question.Into(ctx, new(wire.Past)) }) // it may be down or paused
		}
	})
}

// copyLogs copies the logs of all nodes, also of removed ones, and nothing of their data.
func copyLogs(from, to string) error {
	logs, err := fs.Glob(os.DirFS(from), "*/log")
	for _, dir := range logs {
		err = errors.Join(err, os.CopyFS(filepath.Join(to, dir), os.DirFS(filepath.Join(from, dir))))
	}
	return err
}
