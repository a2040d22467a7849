package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/security/access"
)

// Do notes the command and answers as if every key were there.
func (f *fakeNode) DoAs(_ context.Context, _ *access.User, _ string, args ...[]byte) kv.Reply {
	f.note("%q", bytes.Join(args, []byte(" ")))
	return kv.IntReply(1)
}

// Every byte of a key counts, however it is escaped.
func TestKeysInPaths(t *testing.T) {
	for path, key := range map[string]string{
		"/v1/kv/a":            "a",
		"/v1/kv/a/b":          "a/b",
		"/v1/kv/a//b":         "a//b",
		"/v1/kv//a":           "/a",
		"/v1/kv/a/":           "a/",
		"/v1/kv/a%2Fb":        "a/b",
		"/v1/kv/a%2F%2Fb":     "a//b",
		"/v1/kv/a%252Fb":      "a%2Fb",
		"/v1/kv/a/../b":       "a/../b",
		"/v1/kv/..":           "..",
		"/v1/kv/.":            ".",
		"/v1/kv/%2E%2E/%2E":   "../.",
		"/v1/kv/../status":    "../status",
		"/v1/kv/a%20b%00%FF":  "a b\x00\xff",
		"/v1/kv/a+b;c=d":      "a+b;c=d",
		"/v1/kv/%7Bkey...%7D": "{key...}",
	} {
		f := new(fakeNode)
		w := f.give("", httptest.NewRequest("DELETE", path, nil))
		want := new(fakeNode)
		want.note("%q", "DEL "+key)
		if w.Code != 204 || strings.Join(f.orders, "; ") != want.orders[0] {
			t.Errorf("%s: %d, the node was told %q, want %q", path, w.Code, f.orders, want.orders)
		}
	}
	if w := new(fakeNode).give("", httptest.NewRequest("DELETE", "/v1/kv/", nil)); w.Code != 400 {
		t.Errorf("without a key: %d %s", w.Code, w.Body)
	}
}

func TestTTL(t *testing.T) {
	for query, want := range map[string]string{
		"":           `"SET a v WITHVERSION"`,
		"?ttl=10s":   `"SET a v PX 10000 WITHVERSION"`,
		"?ttl=":      "",
		"?ttl=10":    "",
		"?tll=10s":   "",
		"?ttl=10s;x": "",
	} {
		f := new(fakeNode)
		w := f.give("", httptest.NewRequest("PUT", "/v1/kv/a"+query, strings.NewReader("v")))
		if got := strings.Join(f.orders, "; "); got != want || (w.Code == 204) != (want != "") {
			t.Errorf("%s: %d %s, the node was told %s, want %s", query, w.Code, w.Body, got, want)
		}
	}
}

// versioned is a node whose key a has a version; it understands what conditions become.
type versioned struct {
	*fakeNode
	version int64
	old     bool // it knows no versions yet
}

func (f *versioned) DoAs(_ context.Context, _ *access.User, _ string, args ...[]byte) kv.Reply {
	words := string(bytes.Join(args, []byte(" ")))
	f.note("%s", words)
	if f.old && (strings.Contains(words, "VERSION")) {
		return kv.ErrorReply("ERR syntax error")
	}
	name, asked, conditional := strings.Cut(words, "IFVERSION ")
	switch {
	case words == "RAFTKV.VERSION a":
		return kv.IntReply(f.version)
	case strings.HasPrefix(name, "RAFTKV.VERSION"):
		return kv.ArrayReply(kv.IntReply(f.version), kv.BulkReply([]byte("value")))
	case strings.HasPrefix(name, "RAFTKV.DEL"):
		if !strings.HasSuffix(words, fmt.Sprint(" ", f.version)) {
			return kv.IntReply(0)
		}
		return kv.IntReply(1)
	case strings.HasPrefix(name, "GET"):
		return kv.BulkReply([]byte("value"))
	case strings.Contains(name, " NX"), conditional && !strings.HasPrefix(asked, fmt.Sprint(f.version, " ")):
		return kv.Reply{}
	case !strings.Contains(name, "WITHVERSION") && !conditional:
		return kv.OK
	}
	return kv.IntReply(f.version + 1)
}

func TestConditions(t *testing.T) {
	for _, c := range []struct {
		method, header, value string
		old                   bool
		status                int
		tag                   string
	}{
		{"GET", "", "", false, 200, `"7"`},
		{"GET", "If-None-Match", `"7"`, false, 304, `"7"`},
		{"GET", "If-None-Match", `"5", W/"7"`, false, 304, `"7"`},
		{"GET", "If-None-Match", `"6"`, false, 200, `"7"`},
		{"GET", "If-None-Match", `"7"`, true, 200, ""},
		{"GET", "If-Match", `"7"`, false, 200, `"7"`},
		{"GET", "If-Match", `"5", "6"`, false, 412, `"7"`},
		{"PUT", "", "", false, 204, `"8"`},
		{"PUT", "", "", true, 204, ""},
		{"PUT", "If-Match", `"7"`, false, 204, `"8"`},
		{"PUT", "If-Match", `"6"`, false, 412, ""},
		{"PUT", "If-Match", `*`, false, 204, `"8"`},
		{"PUT", "If-Match", `"5", "7"`, false, 204, `"8"`},
		{"PUT", "If-Match", `"5", "6"`, false, 412, ""},
		{"PUT", "If-Match", `W/"7"`, false, 204, `"8"`},
		{"PUT", "If-None-Match", `*`, false, 412, ""},
		{"PUT", "If-None-Match", `"7"`, false, 400, ""},
		{"PUT", "If-Match", `7`, false, 400, ""},
		{"PUT", "If-Match", `"0"`, false, 400, ""},
		{"PUT", "If-Match", `"7" NX`, false, 400, ""},
		{"PUT", "If-Match", `"7"`, true, 400, ""},
		{"DELETE", "If-Match", `"7"`, false, 204, ""},
		{"DELETE", "If-Match", `"6"`, false, 412, ""},
		{"DELETE", "If-Match", `"6", W/"7"`, false, 204, ""},
		{"DELETE", "If-None-Match", `*`, false, 400, ""},
	} {
		r := httptest.NewRequest(c.method, "/v1/kv/a", strings.NewReader("v"))
		if c.header != "" {
			r.Header.Set(c.header, c.value)
		}
		node := &versioned{fakeNode: new(fakeNode), version: 7, old: c.old}
		w := giveTo(node, "", r)
		if w.Code != c.status || w.Header().Get("ETag") != c.tag {
			t.Errorf("%s with %s: %s: %d, tag %s, want %d, %s; %s; the node was told %q", c.method, c.header, c.value, w.Code, w.Header().Get("ETag"), c.status, c.tag, w.Body, node.orders)
		}
		if c.method == "GET" && c.tag != "" && w.Header().Get("Cache-Control") != "no-cache" {
			t.Errorf("GET with %s: a cache on the way may answer without asking", c.header)
		}
	}
}
