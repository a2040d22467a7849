package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"raftkv/kv"
	"raftkv/kv/security/access"
	"raftkv/kv/security/password"
	"raftkv/kv/wire"
)

func (f *fakeNode) Fault(_ context.Context, line string, noted bool) (wire.FaultStatus, error) {
	f.note("%s noted %v", line, noted)
	return wire.FaultStatus{ID: "a", Fault: line, Nodes: []string{"n1"}}, f.err
}

func (f *fakeNode) ScriptedFault(ctx context.Context, line string) (wire.FaultStatus, error) {
	return f.Fault(ctx, line, false)
}

func (f *fakeNode) MayLose(_ context.Context, line string) error {
	if line == "wipe n2" || line == "flip-log n2" || line == "wipe n3" && len(f.orders) > 0 { // n3: somebody else was as quick
		return kv.ReplyError("ERR its data would be lost")
	}
	return nil
}

func (f *fakeNode) Heal(_ context.Context, id string) ([]string, error) {
	f.note("heal %q", id)
	return []string{"cut n1 n2"}, f.err
}

func (f *fakeNode) HealAndRevive(ctx context.Context, id string) ([]string, error) {
	return f.Heal(ctx, id)
}

func (f *fakeNode) Faults(context.Context) ([]wire.FaultStatus, error) {
	return []wire.FaultStatus{{ID: "a", Fault: "cut n1 n2"}}, f.err
}

func TestFaults(t *testing.T) {
	for _, test := range []struct {
		request, body, from, password string
		status                        int
		order, answer                 string
	}{
		{"POST /v1/faults", `{"fault":"cut n1 n2","for":"10s"}`, "127.0.0.1:5", "", 200, "cut n1 n2 for 10s noted false", `"fault":"cut n1 n2 for 10s"`},
		{"POST /v1/faults", `{"fault":"kill n1","noted":true}`, "[::1]:5", "", 200, "kill n1 noted true", `"id":"a"`},
		{"POST /v1/faults", `{"fault":"wipe n1","noted":true}`, "[::1]:5", "", 200, "wipe n1 noted true", `"id":"a"`},
		{"POST /v1/faults", `{"fault":"wipe n2","noted":true}`, "[::1]:5", "", 409, "", "its data would be lost"},
		{"POST /v1/faults", `{"fault":"wipe n2","noted":true,"force":true}`, "[::1]:5", "", 200, "wipe n2 noted true", `"id":"a"`},
		{"POST /v1/faults", `{"fault":"wipe n3","noted":true}`, "[::1]:5", "", 409, `wipe n3 noted true; heal "a"`, "its data would be lost"},
		{"POST /v1/faults", `{"fault":"flip-log n2"}`, "[::1]:5", "", 409, "", "its data would be lost"},
		{"POST /v1/faults", `{"fault":"flip-log n2","force":true}`, "[::1]:5", "", 200, "flip-log n2 noted false", `"id":"a"`},
		{"POST /v1/faults", "", "127.0.0.1:5", "", 400, "", "missing fault"},
		{"DELETE /v1/faults", "", "127.0.0.1:5", "", 200, `heal ""`, `{"healed":["cut n1 n2"]}`},
		{"DELETE /v1/faults/a", "", "127.0.0.1:5", "", 200, `heal "a"`, "cut n1 n2"},
		{"GET /v1/faults", "", "10.0.0.1:5", "", 200, "", "cut n1 n2"},
		// From other machines with a password alone.
		{"POST /v1/faults", `{"fault":"cut n1 n2"}`, "10.0.0.1:5", "", 403, "", "from this machine alone"},
		{"DELETE /v1/faults", "", "10.0.0.1:5", "", 403, "", "from this machine alone"},
		{"POST /v1/faults", `{"fault":"cut n1 n2"}`, "10.0.0.1:5", "secret", 200, "cut n1 n2 noted false", ""},
	} {
		f := new(fakeNode)
		method, path, _ := strings.Cut(test.request, " ")
		r := httptest.NewRequest(method, path, strings.NewReader(test.body))
		r.RemoteAddr = test.from
		r.SetBasicAuth("", test.password)
		w := f.give(test.password, r)
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.answer) {
			t.Errorf("%s from %s: %d %s, want %d %s", test.request, test.from, w.Code, w.Body, test.status, test.answer)
		}
		if got := strings.Join(f.orders, "; "); got != test.order {
			t.Errorf("%s from %s: the node was told %q, want %q", test.request, test.from, got, test.order)
		}
	}
	r := httptest.NewRequest("POST", "/v1/faults", strings.NewReader(`{"fault":"cut n1 n2"}`))
	r.RemoteAddr = "127.0.0.1:5"
	if w := new(fakeNode).give("secret", r); w.Code != http.StatusUnauthorized {
		t.Errorf("without the password: %d", w.Code)
	}
}

// nodeWithPatterns has a fault that names a key and a client.
type nodeWithPatterns struct{ *fakeNode }

var faultWithPatterns = []wire.FaultStatus{{ID: "a", Fault: "lose-reply key secret:cart client payroll for 20s"}}

func (nodeWithPatterns) Faults(context.Context) ([]wire.FaultStatus, error) {
	return faultWithPatterns, nil
}
func (nodeWithPatterns) Status(context.Context) wire.Status {
	return wire.Status{Faults: faultWithPatterns}
}
func (nodeWithPatterns) Past(int64) wire.Past { return wire.Past{Faults: faultWithPatterns} }

func (nodeWithPatterns) Events(wire.EventPosition) ([]wire.Event, <-chan struct{}) {
	return []wire.Event{{Kind: wire.EventFault, Text: "fault a begins: " + faultWithPatterns[0].Fault}}, nil
}

func TestOnlyAdminsSeePatternsOfFaults(t *testing.T) {
	users := access.Users{}
	for _, role := range []access.Role{access.Write, access.Admin} {
		users = users.With(access.User{Name: string(role), Role: role, Keys: []string{"*"}, Passwords: hashed("p"), On: true})
	}
	gate := &access.Authenticator{Passwords: password.Fixed("boss"), StoredUsers: func() *access.Users { return &users }}
	server := httptest.NewServer(New(nodeWithPatterns{new(fakeNode)}, Options{Access: gate, Metrics: prometheus.NewRegistry()}))
	defer server.Close()
	const hidden = "lose-reply key (hidden) client (hidden) for 20s"
	whole := faultWithPatterns[0].Fault
	for _, path := range []string{"/v1/faults", "/v1/status", "/v1/past", "/v1/events?follow=false"} {
		for login, want := range map[string]string{"": hidden, ":wrong@": hidden, "write:p@": hidden, "admin:p@": whole, ":boss@": whole} {
			response, err := http.Get(strings.Replace(server.URL, "//", "//"+login, 1) + path)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if !strings.Contains(string(body), want) {
				t.Errorf("%s as %q: %s, want %q", path, login, body, want)
			}
		}
	}
}
