package page

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"raftkv/kv"
)

func TestActions(t *testing.T) {
	var pressed []string
	s := &fakeBackend{press: func(button string) error { pressed = append(pressed, button); return nil }}
	h := New(s, Options{})
	expect(t, ask(t, h, "POST", "/page/press/kill", ""), http.StatusOK, "{}")
	expect(t, ask(t, h, "POST", "/page/press/a%2Fb%20c", ""), http.StatusOK)
	expect(t, ask(t, h, "POST", "/page/traffic", `{"on":false}`), http.StatusOK)
	expect(t, ask(t, h, "POST", "/page/traffic", `{}`), http.StatusBadRequest, `"code":"ERR"`)
	expect(t, ask(t, h, "POST", "/page/traffic", `{"no":1}`), http.StatusBadRequest, "no")
	expect(t, ask(t, h, "POST", "/page/command", `{"line":"  "}`), http.StatusBadRequest)
	expect(t, ask(t, h, "POST", "/page/command", strings.Repeat(" ", 2<<20)), http.StatusBadRequest)
	expect(t, ask(t, h, "GET", "/page/press/kill", ""), http.StatusNotFound)
	if strings.Join(pressed, "|") != "kill|a/b c" || len(s.traffic) != 1 || s.traffic[0] {
		t.Errorf("pressed %q, switched %v", pressed, s.traffic)
	}
}

func TestFailuresAreTold(t *testing.T) {
	for _, c := range []struct {
		err    error
		status int
		code   string
	}{
		{kv.ReplyError("ERR heal it first"), http.StatusConflict, "ERR"},
		{kv.ErrNoLeader, http.StatusServiceUnavailable, "CLUSTERDOWN"},
		{kv.ErrUncertain, http.StatusGatewayTimeout, "UNCERTAIN"},
		{errors.New("the process is gone"), http.StatusInternalServerError, "ERR"},
	} {
		h := New(&fakeBackend{press: func(string) error { return c.err }}, Options{})
		expect(t, ask(t, h, "POST", "/page/press/kill", ""), c.status, `"code":"`+c.code+`"`, strings.TrimPrefix(c.err.Error(), "ERR "))
	}
}

func TestQuestions(t *testing.T) {
	h := New(&fakeBackend{}, Options{})
	expect(t, ask(t, h, "GET", "/page/entries?node=n2&group=3&from=18446744073709551615&count=1", ""), http.StatusOK, `"node":"n2"`, "18446744073709551615")
	for _, q := range []string{"", "?node=n1&group=1&from=1", "?node=n1&group=0&from=1&count=1", "?node=n1&group=1&from=-1&count=1", "?node=n1&group=1&from=1&count=101", "?group=1&from=1&count=1"} {
		expect(t, ask(t, h, "GET", "/page/entries"+q, ""), http.StatusBadRequest, "ERR say which entries")
	}
	expect(t, ask(t, h, "GET", "/page/load", ""), http.StatusOK, `"key":"a"`)
	expect(t, ask(t, h, "GET", "/page/report", ""), http.StatusNotFound, "NOTFOUND")
}

func TestReportIsAFile(t *testing.T) {
	why := error(nil)
	h := New(&fakeBackend{}, Options{Report: func(w io.Writer) error {
		io.WriteString(w, "half of it")
		return why
	}})
	w := ask(t, h, "GET", "/page/report", "")
	expect(t, w, http.StatusOK, "half of it")
	if got := w.Header().Get("Content-Disposition"); !strings.Contains(got, "attachment") {
		t.Errorf("it is no file: %q", got)
	}
	why = errors.New("the disk is full")
	expect(t, ask(t, h, "GET", "/page/report", ""), http.StatusInternalServerError, "the disk is full")
}

func TestFiles(t *testing.T) {
	h := New(&fakeBackend{}, Options{})
	w := ask(t, h, "GET", "/", "")
	expect(t, w, http.StatusOK, "main.js")
	policy := w.Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "default-src 'none'; script-src 'self';") || strings.Contains(policy, "unsafe") {
		t.Errorf("the policy is %q", policy)
	}
	w = ask(t, h, "GET", "/page/main.js", "")
	expect(t, w, http.StatusOK, "import")
	if got := w.Header().Get("Content-Type"); !strings.HasPrefix(got, "text/javascript") {
		t.Errorf("a script is %q", got)
	}
	expect(t, ask(t, h, "GET", "/page/main.js", "", "If-None-Match: "+w.Header().Get("ETag")), http.StatusNotModified)
	for _, none := range []string{"/page/", "/page/vendor", "/page/none.js", "/page/vendor/README.md", "/page/..%2Fpage.go", "/other"} {
		expect(t, ask(t, h, "GET", none, ""), http.StatusNotFound)
	}
}

// A page may ask the neighbours of its node whether they live, and nobody else.
func TestNeighboursInThePolicy(t *testing.T) {
	s := new(fakeBackend) // the page does not wait for a scene
	peers := func(context.Context) []string {
		return []string{"127.0.0.1:8002", "raft-3.example:80", "evil; script-src *"}
	}
	policy := ask(t, New(s, Options{Node: "n1", Peers: peers}), "GET", "/", "").Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "connect-src 'self' http://127.0.0.1:8002 https://127.0.0.1:8002 http://raft-3.example:80 https://raft-3.example:80;") || strings.Contains(policy, "evil") {
		t.Errorf("the policy is %q", policy)
	}
	policy = ask(t, New(s, Options{}), "GET", "/", "").Header().Get("Content-Security-Policy")
	if !strings.Contains(policy, "connect-src 'self';") {
		t.Errorf("beside a cluster the policy is %q", policy)
	}
}
