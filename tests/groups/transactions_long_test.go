//go:build long

package groups

import (
	"errors"
	"regexp"
	"sync"
	"testing"

	"raftkv/kv/admin/nodeclient"
	"raftkv/tests/cluster"
)

// A stalled transaction shows in the status and the metrics, and so does its commit.
func TestTransactionsAreVisible(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 3, Standalone: true, Flags: []string{"--enable-faults", cluster.Steady}})
	n := c.At("n1")
	shows := func(status, metric string) {
		t.Helper()
		c.Eventually(status, func() error {
			metrics, err := nodeclient.Question{Addr: n.HTTP, Path: "/metrics"}.Raw(t.Context())
			all := cluster.Must(t, "status", "--all", "--addr", n.HTTP) + string(metrics)
			if err == nil && !regexp.MustCompile("(?s)"+status+".*"+metric).MatchString(all) {
				err = errors.New(all)
			}
			return err
		})
	}
	cluster.Must(t, "fault", "stop-at", "transaction-prepared", "--addr", n.HTTP)
	var client sync.WaitGroup
	defer client.Wait()
	client.Go(func() { _, _ = cluster.DoAt(n.Standalone, "MSET", "a", "1", "b", "1", "c", "1") }) // it commits even after a timeout
	shows(`transaction \S+ has locked slots for`, `raftkv_transaction_locked_seconds\{group="1",node="n1"\} (0\.|[1-9])`)
	cluster.Must(t, "fault", "heal", "--addr", n.HTTP)
	shows(`last transaction across groups: \d`, `raftkv_transactions_total\{event="commit",node="n1"\} 1\n`)
}
