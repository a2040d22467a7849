package report

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"raftkv/kv/admin/operate"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// metricsTimeout bounds the request for a node's metrics.
const metricsTimeout = 5 * time.Second

// Cluster adds what a cluster says of itself, as far as it answers. An error is one of the archive.
func (w *Writer) Cluster(ctx context.Context, c *operate.Target) error {
	var status wire.Status
	if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil {
		w.AddMissing("status, map, events and metrics", err)
		return nil
	}
	for i := range status.Nodes {
		status.Nodes[i].Problem = w.redactor.Text(status.Nodes[i].Problem)
		for j, p := range status.Nodes[i].Problems {
			status.Nodes[i].Problems[j].Text = w.redactor.Text(p.Text)
		}
	}
	for i, f := range status.Faults {
		status.Faults[i].Fault = faultinject.HidePatterns(f.Fault)
	}
	if err := w.AddJSON("status.json", status); err != nil {
		return err
	}
	var m shard.Map
	if _, err := c.Fetch(ctx, "/v1/map", &m); err != nil {
		w.AddMissing("map", err)
	} else {
		for i := range m.Migrations {
			m.Migrations[i].Reason = w.redactor.Reason(m.Migrations[i].Reason)
		}
		if err := w.AddJSON("map.json", &m); err != nil {
			return err
		}
	}
	var plan wire.PlanStatus
	if _, err := c.Fetch(ctx, "/v1/balance/plan", &plan); err != nil {
		w.AddMissing("plan of the balancer", err)
	} else if err := w.AddJSON("balance-plan.json", plan); err != nil {
		return err
	}
	if err := w.events(ctx, c); err != nil {
		return err
	}
	for _, n := range status.Nodes {
		if n.State != wire.NodeUp {
			continue
		}
		if text, err := metrics(ctx, c, n.HTTP); err != nil {
			w.AddMissing("metrics of "+n.ID, err)
		} else if err := w.Add(n.ID+"/metrics.txt", text); err != nil {
			return err
		}
	}
	return nil
}

// events adds the events that are kept, one a line.
func (w *Writer) events(ctx context.Context, c *operate.Target) error {
	var text bytes.Buffer
	err := c.Events(ctx, "", func(e wire.Event) error {
		if strings.Contains(string(e.Kind), "migration") {
			e.Reason = w.redactor.Reason(e.Reason)
		} else {
			e.Reason = w.redactor.Text(e.Reason)
		}
		if e.Kind == wire.EventFault {
			e.Text = faultinject.HidePatterns(e.Text)
		}
		return json.NewEncoder(&text).Encode(e)
	})
	if err != nil {
		w.AddMissing("events", err)
	}
	return w.Add("events.jsonl", text.Bytes())
}

func metrics(ctx context.Context, c *operate.Target, addr string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, metricsTimeout)
	defer cancel()
	answer, _, err := c.Open(ctx, addr, "/metrics")
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	text, err := io.ReadAll(answer)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return text, nil
}
