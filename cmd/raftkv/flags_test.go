package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// `up` hands values on to nodes as text, and keeps that for later starts.
func TestHistoryIsReadAsItIsWritten(t *testing.T) {
	for text, short := range map[string]string{
		"0": "0", "10s,1gb": "10s,1gb", "90s,1gb": "1m30s,1gb", "20m,5mb": "20m,5mb", "1h0m30s,1gb": "1h0m30s,1gb",
		"1h10m,1gb": "1h10m,1gb", "10h,1gb": "10h,1gb", "500ms,1kb": "500ms,1kb", "1h,1.5gb": "1h,1536mb",
	} {
		var given, again past
		if err := given.Set(text); err != nil {
			t.Fatal(err)
		}
		if err := again.Set(given.String()); err != nil || again != given || given.String() != short {
			t.Errorf("%s is handed on as %s, want %s: %v", text, given.String(), short, err)
		}
	}
}

// An empty variable is no way to have no password: somebody wanted one.
func TestEmptyPasswordIsRefused(t *testing.T) {
	t.Setenv("RAFTKV_PASSWORD", "")
	want(t, exitMisuse, []string{"RAFTKV_PASSWORD is empty"}, "serve", "--data", t.TempDir())
	want(t, exitMisuse, []string{"RAFTKV_PASSWORD is empty"}, "up", "--data", t.TempDir(), "--unsafe", "nothing")
}

// Whoever gives a password where others see it is told so, and a file is none such place.
func TestVisiblePasswordsAreWarnedOf(t *testing.T) {
	t.Setenv("RAFTKV_PASSWORD", "kept")
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte("new\nold\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		flag, password string
		warned         bool
	}{{"--password=seen", "seen", true}, {"--password=kept", "kept", false}, {"--password-file=" + path, "new", false}} {
		var s settings
		var said strings.Builder
		f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		f.SetOutput(io.Discard)
		s.add(f)
		if err := f.Parse([]string{x.flag}); err != nil {
			t.Fatal(err)
		}
		source, err := s.settle(f, &said)
		if err != nil || source.Newest() != x.password || strings.Contains(said.String(), "ps") != x.warned {
			t.Errorf("%s: %v, %q", x.flag, err, said.String())
		}
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	token := "--join-token=" + strings.Repeat("x", 10)
	want(t, exitFailure, []string{path + " holds a password, and other users can read it", "can see --join-token"}, "serve", "--id=n1", "--data", t.TempDir(), token, "--password-file", path)
}

func TestTypedFlagChoosesTheCluster(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the cluster of RAFTKV_ADDR got %s %s", r.Method, r.URL)
	}))
	defer other.Close()
	t.Setenv("RAFTKV_ADDR", other.Listener.Addr().String())
	for _, line := range []string{"del order", "status", "fault isolate n1", "bench"} {
		want(t, exitFailure, []string{"no cluster"}, append(strings.Fields(line), "--data", t.TempDir())...)
	}
}

func TestTypedAddrKeepsTheDataVariable(t *testing.T) {
	t.Chdir(t.TempDir())
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	data := t.TempDir()
	t.Setenv("RAFTKV_DATA", data)
	want(t, exitFailure, []string{data}, "report", "--addr", node.Listener.Addr().String())
}
