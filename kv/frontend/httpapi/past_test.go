package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/wire"
)

func (f *fakeNode) Past(since int64) wire.Past {
	f.note("past since %d", since)
	return wire.Past{Node: "n1", Steps: []wire.PastStep{{AtMS: since + 250, Reads: 2, Groups: map[uint32]uint32{1: 2}}}}
}

func (*fakeNode) Problem() string { return "" }

func TestPast(t *testing.T) {
	for _, test := range []struct {
		query  string
		status int
		asked  string
		answer string
	}{
		{"", 200, "past since 0", `"steps":[{"at_ms":250,"reads":2,"slowest_us":0,"groups":{"1":2}}]`},
		{"?since=1000", 200, "past since 1000", `"at_ms":1250`},
		{"?since=-1", 400, "", "not a time"},
		{"?since=now", 400, "", "not a time"},
	} {
		f := new(fakeNode)
		w := f.give("", httptest.NewRequest("GET", "/v1/past"+test.query, nil))
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.answer) || strings.Join(f.orders, "; ") != test.asked {
			t.Errorf("%q: %d %s, the node was asked %q", test.query, w.Code, w.Body, f.orders)
		}
	}
}

func (f *fakeNode) DigestAt(_ context.Context, group uint32, index uint64) (wire.Digest, error) {
	f.note("digest of %d at %d", group, index)
	return wire.Digest{Node: "n1", Groups: []wire.GroupDigest{{Group: group, Index: index}}}, f.err
}

func TestDigestAt(t *testing.T) {
	for _, test := range []struct {
		query  string
		err    error
		status int
		asked  string
	}{
		{"group=1&index=12", nil, 200, "digest of 1 at 12"},
		{"group=1&index=12", errors.New("it is gone"), 409, "digest of 1 at 12"},
		{"group=9&index=12", kv.ReplyError("NOTFOUND there is none"), 404, "digest of 9 at 12"},
		{"group=1", nil, 400, ""},
		{"index=12", nil, 400, ""},
	} {
		f := &fakeNode{err: test.err}
		w := f.give("", httptest.NewRequest("GET", "/v1/digest?"+test.query, nil))
		if w.Code != test.status || strings.Join(f.orders, "; ") != test.asked {
			t.Errorf("%s: %d %s, the node was asked %q", test.query, w.Code, w.Body, f.orders)
		}
	}
}

func (f *fakeNode) Entries(group uint32, from uint64, count int) (wire.Entries, error) {
	f.note("entries of %d from %d, %d at most", group, from, count)
	return wire.Entries{Node: "n1", Group: group, Entries: []wire.Entry{{Index: 7, Commands: []string{"SET a <b>"}}}}, f.err
}

func (f *fakeNode) Lines(group uint32, from, to time.Time) (wire.Lines, error) {
	f.note("lines of %d, %v long", group, to.Sub(from))
	return wire.Lines{Node: "n1", Lines: []json.RawMessage{[]byte(`{"msg":"vote sent"}`)}}, f.err
}

func TestLines(t *testing.T) {
	for query, status := range map[string]int{"from=1000&to=1500": 200, "from=1000": 400, "from=2&to=1": 400, "from=0&to=60001": 400} {
		f := &fakeNode{}
		w := f.give("", httptest.NewRequest("GET", "/v1/trace/1?"+query, nil))
		if w.Code != status || status == 200 && (!strings.Contains(w.Body.String(), "vote sent") || f.orders[0] != "lines of 1, 500ms long") {
			t.Errorf("%s: %d %s, the node was asked %q", query, w.Code, w.Body, f.orders)
		}
	}
}

func TestEntries(t *testing.T) {
	for _, test := range []struct {
		path   string
		err    error
		status int
		asked  string
		answer string
	}{
		{"1", nil, 200, "entries of 1 from 0, 100 at most", `"commands":["SET a <b>"]`},
		{"0?from=12&count=1000", nil, 200, "entries of 0 from 12, 1000 at most", `"index":7`},
		{"9", kv.ReplyError("NOTFOUND there is none"), 404, "entries of 9 from 0, 100 at most", "there is none"},
		{"1", errors.New("the disk is broken"), 500, "entries of 1 from 0, 100 at most", "the disk is broken"},
		{"one", nil, 400, "", "not a group number"},
		{"1?from=-1", nil, 400, "", "not a log index"},
		{"1?count=0", nil, 400, "", "from 1 to 1000"},
		{"1?count=1001", nil, 400, "", "from 1 to 1000"},
	} {
		f := &fakeNode{err: test.err}
		w := f.give("", httptest.NewRequest("GET", "/v1/entries/"+test.path, nil))
		if w.Code != test.status || !strings.Contains(w.Body.String(), test.answer) || strings.Join(f.orders, "; ") != test.asked {
			t.Errorf("%s: %d %s, the node was asked %q", test.path, w.Code, w.Body, f.orders)
		}
	}
	f := new(fakeNode)
	if w := f.give("secret", httptest.NewRequest("GET", "/v1/entries/1", nil)); w.Code != 401 || len(f.orders) > 0 {
		t.Errorf("without the password: %d, the node was asked %q", w.Code, f.orders)
	}
}
