package node

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// requestKey sends an HTTP request for the key "a", and returns the status and the body. The status is 0 if no answer has come.
func requestKey(ctx context.Context, n *Node, method, body string) (int, string) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+n.config.HTTP+"/v1/kv/a", strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	answer, err := httpClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body) // the callers compare it
	return answer.StatusCode, string(text)
}

func (s *sharded) wantHTTP(n *Node, method, body string, status int, prefix string) {
	s.t.Helper()
	if got, text := requestKey(s.t.Context(), n, method, body); got != status || !strings.HasPrefix(text, prefix) {
		s.t.Fatalf("%s at the %s: got %d %q, want %d %q", method, s.roleOf(n), got, text, status, prefix)
	}
}

// The four nodes are a leader, two followers and a node without a copy.
func TestHTTPObeysClientPause(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		for _, n := range s.list {
			c := s.dial(n)
			c.want("CLIENT PAUSE 2000 WRITE", "+OK")
			start := time.Now()
			s.wantHTTP(n, http.MethodPut, "kept", http.StatusNoContent, "")
			if took := time.Since(start); took < 2*time.Second {
				t.Fatalf("a write at the %s took %v of a pause of 2s", s.roleOf(n), took)
			}

			// Neither a write whose client leaves nor one that times out takes effect after the pause.
			c.want("CLIENT PAUSE 60000 WRITE", "+OK")
			s.wantHTTP(n, http.MethodGet, "", http.StatusOK, "kept")
			impatient, cancel := context.WithTimeout(t.Context(), time.Second)
			requestKey(impatient, n, http.MethodPut, "abandoned")
			cancel()
			time.Sleep(time.Second)
			c.want("CLIENT UNPAUSE", "+OK")
			time.Sleep(time.Second)
			c.want("CLIENT PAUSE 60000 WRITE", "+OK")
			s.wantHTTP(n, http.MethodDelete, "", http.StatusServiceUnavailable, "")
			c.want("CLIENT UNPAUSE", "+OK")
			time.Sleep(time.Second)
			s.wantHTTP(n, http.MethodGet, "", http.StatusOK, "kept")
		}
	})
}

func TestHTTPCommandsAreShownOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		var monitors []client
		for _, n := range s.list {
			c := s.dial(n)
			c.want("CONFIG SET slowlog-log-slower-than 0", "+OK")
			c.want("MONITOR", "+OK")
			monitors = append(monitors, c)
		}
		for i, n := range s.list {
			c := s.dial(n)
			c.want("CONFIG RESETSTAT", "+OK")
			c.want("SLOWLOG RESET", "+OK")
			s.wantHTTP(n, http.MethodPut, "v", http.StatusNoContent, "")
			s.wantHTTP(n, http.MethodGet, "", http.StatusOK, "v")
			counts, slow := c.do("INFO commandstats"), c.do("SLOWLOG GET -1")
			shown := ""
			for !strings.Contains(shown, `"INFO"`) {
				line, err := monitors[i].Receive()
				if err != nil {
					t.Fatal(err)
				}
				shown += string(line.Str) + "\n"
			}
			for _, name := range []string{"SET", "RAFTKV.VERSION"} {
				if strings.Count(shown, `"`+name+`" "a"`) != 1 || strings.Count(slow, " "+name+" ") != 1 ||
					!strings.Contains(counts, "cmdstat_"+strings.ToLower(name)+":calls=1,") {
					t.Errorf("%s at the %s\nMONITOR: %sSLOWLOG: %s\nINFO: %s", name, s.roleOf(n), shown, slow, counts)
				}
			}
		}
	})
}
