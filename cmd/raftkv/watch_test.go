package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// streamOf serves a stream of events that ends, and notes since when it was asked.
func streamOf(t *testing.T, asked *[]string, body string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status" {
			http.NotFound(w, r)
			return
		}
		*asked = append(*asked, r.URL.Query().Get("since"))
		fmt.Fprint(w, body)
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

func TestEvents(t *testing.T) {
	var asked []string
	addr := streamOf(t, &asked, "id: 0.0\n\nid: 5.0\nevent: x\ndata: {\"id\":\"5.0\",\"epoch\":5,\"text\":\"moved\",\"reason\":\"a < b\"}\n\n")
	want(t, 0, []string{" moved: a < b\n"}, "events", "--addr", addr)
	want(t, 0, []string{`{"id":"5.0",`, `"reason":"a < b"}`}, "events", "--addr", addr, "--json", "--since", "4.0")
	want(t, exitMisuse, []string{"invalid event ID"}, "events", "--addr", addr, "--since", "yesterday")
	want(t, exitFailure, []string{"cluster unavailable"}, "events", "--addr", "127.0.0.1:1")
	if !slices.Equal(asked, []string{"", "4.0"}) {
		t.Errorf("asked since %q", asked)
	}
}

func TestEventsWarnOfAnOutage(t *testing.T) {
	for leader, warns := range map[string]bool{"n1": false, "": true} {
		f := newFakeNode(t)
		f.answer, f.status.Groups[0].Leader = "id: 0.0\n\n", leader
		if r := want(t, 0, nil, "events", f.addr()); strings.Contains(r.stderr, "no leader of group 0") != warns || r.stdout != "" {
			t.Errorf("with the leader %q: %+v", leader, r)
		}
	}
}

func TestEventsWarnIfNoNodeAnswers(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	ctx, stop := context.WithTimeout(t.Context(), cluster.Patience)
	defer stop()
	r, w := io.Pipe()
	var following sync.WaitGroup
	following.Go(func() {
		run(ctx, []string{"events", "--follow", "--addr", s.URL}, io.Discard, w)
		w.Close()
	})
	line, _ := bufio.NewReader(r).ReadString('\n')
	stop()
	r.Close()
	following.Wait()
	if !strings.Contains(line, "no node answers") {
		t.Errorf("it says %q", line)
	}
}

func TestWatchShowsTheTypeOfACollection(t *testing.T) {
	for text, c := range map[string]kv.Change{"k (hash)\n": {Type: "hash"}, `k = ""` + "\n": {}} {
		c.Kind, c.Key = kv.ChangeSet, "k"
		var out strings.Builder
		if err := printChange(&out, c); err != nil || !strings.HasSuffix(out.String(), text) {
			t.Errorf("%q, %v, want %q", &out, err, text)
		}
	}
}
