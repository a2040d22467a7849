package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"raftkv/kv"
)

func TestRequestsForAnotherCluster(t *testing.T) {
	for _, test := range []struct {
		own, wanted string
		status      int
	}{{"a", "", 200}, {"a", "a", 200}, {"a", "b", 421}, {"", "b", 200}} {
		f := new(fakeNode)
		request := httptest.NewRequest("PUT", "http://127.0.0.1:8001/v1/balance", strings.NewReader(`{"on":false}`))
		request.Header.Set("Content-Type", "application/json")
		if test.wanted != "" {
			request.Header.Set(kv.ClusterHeader, test.wanted)
		}
		w := httptest.NewRecorder()
		New(f, Options{Metrics: prometheus.NewRegistry(), Cluster: func() string { return test.own }}).ServeHTTP(w, request)
		if w.Code != test.status || w.Header().Get(kv.ClusterHeader) != test.own {
			t.Errorf("%+v: %d %v %s", test, w.Code, w.Header(), w.Body)
		}
		if done := len(f.orders) > 0; done != (test.status == http.StatusOK) {
			t.Errorf("%+v: orders %q", test, f.orders)
		}
		if test.status != http.StatusOK && !strings.Contains(w.Body.String(), "node belongs to another cluster: a") {
			t.Errorf("%+v: it says %s", test, w.Body)
		}
	}
}
