package page

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"raftkv/kv/admin/logreport"
	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

// fakeBackend answers what a test wants. What is not set does nothing.
type fakeBackend struct {
	follow  func(ctx context.Context, show func(*summary.Scene) error) error
	press   func(button string) error
	command func(line string) (string, error)
	traffic []bool
}

var _ Backend = (*fakeBackend)(nil)

func (s *fakeBackend) Follow(ctx context.Context, show func(*summary.Scene) error) error {
	if s.follow != nil {
		return s.follow(ctx, show)
	}
	if err := show(&summary.Scene{Headline: summary.Headline{Text: "All is well."}}); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

func (s *fakeBackend) Press(_ context.Context, button string) error {
	if s.press == nil {
		return nil
	}
	return s.press(button)
}

func (s *fakeBackend) Traffic(_ context.Context, on bool) error {
	s.traffic = append(s.traffic, on)
	return nil
}

func (s *fakeBackend) Command(_ context.Context, line string) (string, error) {
	if s.command == nil {
		return "you said " + line, nil
	}
	return s.command(line)
}

func (s *fakeBackend) Complete(line string) (string, []string) { return line + "n1 ", nil }

func (s *fakeBackend) Film(_ context.Context, group uint32, toMS int64) (slowmotion.Film, error) {
	return slowmotion.Film{Group: group, FromMS: toMS}, nil
}

func (s *fakeBackend) Write(ctx context.Context, line string) (string, slowmotion.Film, error) {
	text, err := s.Command(ctx, line)
	return text, slowmotion.Film{Title: line}, err
}

func (s *fakeBackend) Entries(_ context.Context, node string, group uint32, from uint64, count int) (wire.Entries, error) {
	out := wire.Entries{Node: node, Group: group}
	for i := range uint64(count) {
		out.Entries = append(out.Entries, wire.Entry{Index: from + i})
	}
	return out, nil
}

func (s *fakeBackend) Replicas(_ context.Context, group uint32) []wire.Entries {
	return []wire.Entries{{Node: "n1", Group: group}}
}

func (s *fakeBackend) LogReport(logreport.Query) (logreport.Report, error) {
	return logreport.Report{Why: "n1 died"}, nil
}

func (s *fakeBackend) Load(context.Context) (summary.Load, error) {
	return summary.Load{Keys: []wire.HotKey{{Key: "a"}}}, nil
}

// ask sends a request, as from this machine, and returns its answer. Headers are "Name: value";
// one named Host is the request's.
func ask(t *testing.T, h http.Handler, method, path, body string, headers ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(body))
	r.Host, r.RemoteAddr = "127.0.0.1:8000", "127.0.0.1:5555"
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		switch name {
		case "Host":
			r.Host = value
		case "From":
			r.RemoteAddr = value
		default:
			r.Header.Set(name, value)
		}
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// expect fails the test unless the answer has a status and some words.
func expect(t *testing.T, w *httptest.ResponseRecorder, status int, words ...string) {
	t.Helper()
	if w.Code != status {
		t.Errorf("status %d instead of %d: %s", w.Code, status, w.Body)
	}
	for _, word := range words {
		if !strings.Contains(w.Body.String(), word) {
			t.Errorf("%q is not in %s", word, w.Body)
		}
	}
}
