// Package metrics defines a node's Prometheus metrics. Events are pushed into fields that are resolved beforehand (Group), and states are
// pulled at each scrape (Sources). Every Metrics has a registry of its own, so that nodes may share a process. The names are an interface:
// dashboards and alerts refer to them.
//
// # Add a metric
//
// Count an event where it happens, once for an entry or a round, and never for each command:
//
//  1. In vectors.go, add a field to vectors, and the metric to newVectors, all and group.
//  2. In group.go, add a field to Group, and a method that counts.
//  3. In kv/node/groupconfig.go, give the method to the code that measures.
//  4. In metrics_test.go, add a line to TestPushedMetricsAreByGroup. If a SET or GET must count, also add one to
//     tests/clients/metrics_long_test.go.
//
// Report a state at each scrape:
//
//  1. In sources.go, add a field to Sources or GroupState.
//  2. In puller.go, add a description, which Describe lists and Collect sends.
//  3. In kv/node/diagnostics/info.go, supply the value in MetricSources or groupStates.
//  4. In metrics_test.go, add a line to TestPulledMetrics.
//
// Then run `make docs`.
package metrics
