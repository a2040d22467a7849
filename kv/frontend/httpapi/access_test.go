package httpapi

import (
	"bytes"
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"raftkv/kv"
	"raftkv/kv/security/access"
	"raftkv/kv/security/password"
)

// hashed is a password's hash that costs nothing.
func hashed(text string) []password.Hash {
	key, err := pbkdf2.Key(sha256.New, text, []byte("saltsalt"), 1, sha256.Size)
	if err != nil {
		panic(err)
	}
	return []password.Hash{password.Hash(fmt.Sprintf("pbkdf2-sha256$1$%x$%x", "saltsalt", key))}
}

// roleOfRoutes is what somebody decided for every route: a new one is added here.
var roleOfRoutes = map[access.Role]string{
	access.None: "GET /healthz, GET /readyz",
	// Without --protect-status everybody may read these but for keys and the hottest of them.
	access.Read: `GET /v1/kv/{key...}, GET /v1/backup/{group}/keys, GET /v1/hot, GET /v1/status, GET /v1/past, GET /v1/map, GET /v1/balance/plan, GET /v1/migrations,
		GET /v1/events, GET /v1/faults, GET /v1/openapi.json, GET /metrics, GET /v1/keys, GET /v1/watch`,
	access.Write: "PUT /v1/kv/{key...}, DELETE /v1/kv/{key...}",
}

var statusRoutes = "GET /v1/status, GET /v1/past, GET /v1/map, GET /v1/balance/plan, GET /v1/migrations, GET /v1/events, GET /v1/faults, GET /v1/openapi.json, GET /metrics"

// Every route lets just those in whose role it takes.
func TestRoleOfEveryRoute(t *testing.T) {
	users := access.Users{}
	for _, role := range []access.Role{access.Read, access.Write} {
		users = users.With(access.User{Name: string(role), Role: role, Keys: []string{"*"}, Passwords: hashed("p"), On: true})
	}
	gate := &access.Authenticator{Passwords: password.Fixed("boss"), StoredUsers: func() *access.Users { return &users }}
	lets := func(protect bool, r *Route, user, secret string) bool {
		mux := http.NewServeMux()
		h := &handler{opts: Options{Access: gate, ProtectStatus: protect}}
		answer := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }
		if h.needsPassword(r) {
			answer = h.authorized(r, answer)
		}
		mux.HandleFunc(r.Method+" "+r.Path, answer)
		request := httptest.NewRequest(r.Method, regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(r.Path, "1"), nil)
		if secret != "" {
			request.SetBasicAuth(user, secret)
		}
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, request)
		return w.Code == http.StatusTeapot
	}
	list := func(text string) []string { return strings.Split(strings.Join(strings.Fields(text), " "), ", ") }
	of := make(map[string]access.Role)
	for role, text := range roleOfRoutes {
		for _, name := range list(text) {
			of[name] = role
		}
	}
	open := make(map[string]bool)
	for _, name := range list(statusRoutes) {
		open[name] = true
	}
	for _, r := range routes {
		name := r.Method + " " + r.Path
		role, given := of[name]
		if !given {
			role = access.Admin
		}
		for _, c := range []struct {
			user, secret string
			has          access.Role
		}{{"", "", access.None}, {"read", "wrong", access.None}, {"read", "p", access.Read}, {"write", "p", access.Write}, {"", "boss", access.Admin}} {
			if want := c.has.Includes(role); lets(true, &r, c.user, c.secret) != want {
				t.Errorf("%s for %s %q: want %v", name, c.user, c.secret, want)
			}
			if want := c.has.Includes(role) || open[name]; lets(false, &r, c.user, c.secret) != want {
				t.Errorf("%s for %s %q, status open: want %v", name, c.user, c.secret, want)
			}
		}
	}
}

// empty is a node without keys.
type empty struct{ *fakeNode }

func (empty) DoAs(context.Context, *access.User, string, ...[]byte) kv.Reply {
	return kv.Reply{Kind: kv.Nil}
}

// A user can access only the permitted keys, also with a bearer token.
func TestKeysOfUsersOverHTTP(t *testing.T) {
	users := access.Users{{Name: "app", Role: access.Read, Keys: []string{"app:*"}, Passwords: hashed("p"), On: true}}
	gate := &access.Authenticator{Passwords: password.Fixed("boss"), StoredUsers: func() *access.Users { return &users }}
	h := New(empty{new(fakeNode)}, Options{Access: gate, MaxValue: 1 << 20, Metrics: prometheus.NewRegistry()})
	for path, want := range map[string]int{"/v1/kv/other": 403, "/v1/kv/app:1": 404, "/v1/hot": 403} {
		request := httptest.NewRequest(http.MethodGet, path, nil)
		request.Host = "127.0.0.1"
		request.Header.Set("Authorization", "Bearer app:p")
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, request); w.Code != want {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// A wrong password closes the connection and is logged, with a rate limit.
func TestWrongPasswordsOverHTTP(t *testing.T) {
	var log bytes.Buffer
	gate := &access.Authenticator{Passwords: password.Fixed("boss"), Logger: slog.New(slog.NewTextHandler(&log, nil))}
	h := New(empty{new(fakeNode)}, Options{Access: gate, MaxValue: 1 << 20, Metrics: prometheus.NewRegistry()})
	for i, user := range []string{"", "a\nline", "b", "c"} {
		request := httptest.NewRequest(http.MethodGet, "/v1/kv/a", nil)
		request.Host = "127.0.0.1"
		if i > 0 {
			request.SetBasicAuth(user, "guess")
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, request)
		if closes := w.Header().Get("Connection") == "close"; w.Code != http.StatusUnauthorized || closes != (i > 0) {
			t.Errorf("%q: %d, closes: %v", user, w.Code, closes)
		}
	}
	if lines := strings.Count(log.String(), "\n"); lines < 1 || lines > 2 || !strings.Contains(log.String(), `client=192.0.2.1:1234 user="(no such user)"`) {
		t.Errorf("the log has %q", log.String())
	}
}

type pausedNode struct {
	Node
	pauses int
}

func (n *pausedNode) PauseTransactions(context.Context, time.Duration) error {
	n.pauses++
	return nil
}

// A pause delays the writes of all users.
func TestOnlyAdminsPauseTransactions(t *testing.T) {
	for role, want := range map[access.Role]int{access.Read: 0, access.Write: 0, access.Admin: 1} {
		node := new(pausedNode)
		ctx := context.WithValue(t.Context(), userKey{}, &access.User{Name: "u", Role: role, On: true})
		(&handler{node: node}).backupKeys(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/?pause=2000", nil))
		if node.pauses != want {
			t.Errorf("the role %s has paused them %d times", role, node.pauses)
		}
	}
}
