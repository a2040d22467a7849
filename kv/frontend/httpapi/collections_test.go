package httpapi

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/security/access"
	"raftkv/shard/agreed"
)

// storeNode is a node that executes commands, each as an entry.
type storeNode struct {
	fakeNode
	x execute.Ctx
}

func newStoring() *storeNode {
	n := &storeNode{x: execute.Ctx{Store: store.New(), MaxValue: 1 << 20, Level: agreed.NewestLevel}}
	n.x.Store.EnableVersions()
	return n
}

func (n *storeNode) DoAs(_ context.Context, _ *access.User, _ string, args ...[]byte) kv.Reply {
	n.x.Store.Advance(1000, n.x.Store.Index()+1)
	return execute.Run(&n.x, command.Lookup(args[0]), args)
}

// ask sends a request about the key k, with a header if one is given.
func (n *storeNode) ask(method, query, body string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "/v1/kv/k"+query, strings.NewReader(body))
	if len(header) > 0 {
		r.Header.Set(header[0], header[1])
	}
	return giveTo(n, "", r)
}

func TestJSONInAndOut(t *testing.T) {
	n := newStoring()
	long := `["` + strings.Repeat(`element","`, 2000) + `last"]`
	for _, c := range []struct{ kind, in, out string }{
		{"hash", `{"b":"1","a":"\u00e4\n"}`, `{"b":"1","a":"ä\n"}`},
		{"hash", ` {"a":"1", "":"", "a":"2"} `, `{"a":"2","":""}`},
		{"list", long, long},
		{"list", `["a","","a"]`, `["a","","a"]`},
		{"string", `["a"]`, `["a"]`},
		{"set", `["b","a","b"]`, `["b","a"]`},
		{"zset", `[{"member":"a","score":"inf"},{"member":"b","score":7},{"score":-1.5,"member":"b"}]`, `[{"member":"b","score":-1.5},{"member":"a","score":"inf"}]`},
	} {
		put := n.ask("PUT", "?type="+c.kind, c.in)
		get := n.ask("GET", "", "")
		if put.Code != 204 || get.Code != 200 || strings.TrimSpace(get.Body.String()) != c.out {
			t.Errorf("%s %.80s: %d %s, then %d %.80s", c.kind, c.in, put.Code, put.Body, get.Code, get.Body)
		}
		if is, _ := n.x.Store.Get([]byte("k")); is.Kind.String() != c.kind {
			t.Errorf("%s %.80s makes a %s", c.kind, c.in, is.Kind)
		}
		if tag := put.Header().Get("ETag"); tag == "" || get.Header().Get("ETag") != tag {
			t.Errorf("%s: PUT has the tag %s, GET %s", c.kind, tag, get.Header().Get("ETag"))
		}
	}
}

func TestJSONThatIsRefused(t *testing.T) {
	n := newStoring()
	for kind, bodies := range map[string][]string{
		"hash": {``, `{}`, `[]`, `null`, `{"a":1}`, `{"a":null}`, `{"a":{"b":"c"}}`, `{"a":"b"} x`, "{\"a\":\"\xff\"}"},
		"list": {`[]`, `"a"`, `[1]`, `[["a"]]`, `{"a":"b"}`, `["a"`},
		"zset": {`["a"]`, `[null]`, `[{"member":"a"}]`, `[{"score":1}]`, `[{"member":"a","score":"nan"}]`, `[{"member":"a","score":1e999}]`, `[{"member":"a","score":1,"x":2}]`},
		"tree": {`["a"]`},
		"":     {`["a"]`},
	} {
		for _, body := range bodies {
			if w := n.ask("PUT", "?type="+kind, body); w.Code != 400 || n.x.Store.Len() != 0 {
				t.Errorf("%s %q: %d %s", kind, body, w.Code, w.Body)
			}
		}
	}
}

func TestConditionsOfCollections(t *testing.T) {
	n := newStoring()
	want := func(status int, w *httptest.ResponseRecorder) (tag string) {
		t.Helper()
		if w.Code != status {
			t.Fatalf("%d %s, want %d", w.Code, w.Body, status)
		}
		return w.Header().Get("ETag")
	}
	want(412, n.ask("PUT", "?type=set", `["a"]`, "If-Match", "*"))
	first := want(204, n.ask("PUT", "?type=set&ttl=2s", `["a"]`, "If-None-Match", "*"))
	if is, _ := n.x.Store.Get([]byte("k")); is.ExpireAt != 3000 {
		t.Errorf("it expires at %d", is.ExpireAt)
	}
	want(412, n.ask("PUT", "?type=set", `["b"]`, "If-None-Match", "*"))
	want(304, n.ask("GET", "", "", "If-None-Match", first))
	second := want(204, n.ask("PUT", "?type=set", `["c"]`, "If-Match", first))
	want(412, n.ask("PUT", "?type=set", `["d"]`, "If-Match", first))
	want(412, n.ask("GET", "", "", "If-Match", first))
	if w := n.ask("GET", "", "", "If-Match", second); w.Body.String() != `["c"]`+"\n" || n.x.Store.Expiring() != 0 {
		t.Errorf("%d %s; %d keys expire", w.Code, w.Body, n.x.Store.Expiring())
	}
}
