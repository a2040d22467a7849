package check

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/admin/nodeclient"
)

func TestWaitForAnUnavailableClusterIsExplained(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"CLUSTERDOWN","error":"CLUSTERDOWN no leader"}`, http.StatusServiceUnavailable)
	}))
	defer node.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	addrs := []string{node.Listener.Addr().String()}
	ctx = nodeclient.WithWaitReporter(ctx, func(string) { cancel() })
	_, err := Run(ctx, Config{Redis: addrs, HTTP: addrs, Within: 10 * time.Second, Out: t.TempDir()})
	if ctx.Err() == nil {
		t.Error("the wait was not reported")
	}
	if err == nil || !strings.Contains(err.Error(), "is not ready: CLUSTERDOWN no leader") {
		t.Errorf("the error is %v", err)
	}
}

func TestProgressCountsTheActiveFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var got Progress
		r := &run{fault: "isolate n1", config: Config{Progress: func(p Progress) { got = p; cancel() }}}
		r.tell(ctx, ctx)
		if got.Faults != 1 {
			t.Errorf("the progress is %+v", got)
		}
	})
}
