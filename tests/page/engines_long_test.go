//go:build long && linux

package page_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"raftkv/tests/cluster"
)

// In Safari's engine and in Firefox, the first button kills a leader, and the page names the next one.
func TestOtherEngines(t *testing.T) {
	file := playground(t)
	static := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(strings.TrimPrefix(file, "file://")))))
	defer static.Close()
	for name, start := range map[string]func(*testing.T) engine{"webkit": startWebKit, "firefox": startFirefox} {
		t.Run(name, func(t *testing.T) {
			e := start(t)
			t.Run("disk", func(t *testing.T) { e.killLeader(t, file) })
			t.Run("http", func(t *testing.T) { e.killLeader(t, static.URL+"/playground.html") })
			t.Run("real", func(t *testing.T) { e.killLeader(t, realPage(t)) })
		})
	}
}

// engine executes a WebDriver command, and decodes the object with its value into out.
type engine func(c driverCommand, body map[string]any, out any) error

// driverCommand has its names in WebDriver's HTTP protocol and in Firefox's Marionette, which needs no separate driver.
type driverCommand struct{ path, marionette string }

var (
	newSession = driverCommand{"", "WebDriver:NewSession"}
	navigate   = driverCommand{"/url", "WebDriver:Navigate"}
	execute    = driverCommand{"/execute/sync", "WebDriver:ExecuteScript"}
)

func (e engine) killLeader(t *testing.T, address string) {
	if err := e(navigate, map[string]any{"url": address}, new(any)); err != nil {
		t.Fatal(err)
	}
	e.sees(t, `Starting the nodes|Kill the leader`)
	e.sees(t, `(?is)All is well.*`+clientsHaveRun+`.*writes\s*median\s*[\d.]+ ms`)
	e.run(t, `document.querySelector('[data-button=kill]').click()`)
	if names := e.sees(t, `(?s)(n\d) died.*Nothing was lost.*?(n\d) now leads.*Take the tour`); names[1] == names[2] {
		t.Errorf("the dead node leads: %s", names[0])
	}
}

func (e engine) run(t *testing.T, script string) string {
	t.Helper()
	var out struct{ Value string }
	if err := e(execute, map[string]any{"script": script, "args": []any{}}, &out); err != nil {
		t.Fatal(err)
	}
	return out.Value
}

func (e engine) sees(t *testing.T, pattern string) (match []string) {
	t.Helper()
	var headline string
	cluster.Eventually(t, pattern, func() error {
		text := e.run(t, "return new Promise(done => setTimeout(() => done(document.body.innerText), 250))")
		match = regexp.MustCompile(pattern).FindStringSubmatch(text)
		if match != nil {
			return nil
		}
		if now := e.run(t, "return document.querySelector('header')?.innerText ?? ''"); now != headline {
			headline = now
			t.Logf("%q", headline) // the last text alone does not explain a missed result
		}
		return errors.New(text)
	})
	return match
}

// startDriver runs a program with its children until the test ends, and connects to its port.
func startDriver(t *testing.T, port int, words ...string) (conn net.Conn) {
	t.Helper()
	c := exec.Command(words[0], words[1:]...)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Env = append(os.Environ(), "WEBKIT_DISABLE_COMPOSITING_MODE=1") // an emulated GPU only costs processor time
	if err := c.Start(); err != nil {
		t.Fatalf("%v: sudo apt-get install firefox-esr webkit2gtk-driver xvfb xauth", err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGTERM)
		_ = c.Wait() // it reports the signal
	})
	cluster.Eventually(t, strings.Join(words, " "), func() (err error) {
		conn, err = net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		return err
	})
	t.Cleanup(func() { conn.Close() })
	return conn
}

func startWebKit(t *testing.T) engine {
	port := cluster.FreePorts(t, 1)
	startDriver(t, port, "xvfb-run", "-a", "WebKitWebDriver", fmt.Sprint("--port=", port))
	session := fmt.Sprintf("http://127.0.0.1:%d/session", port)
	e := func(c driverCommand, body map[string]any, out any) error {
		text, _ := json.Marshal(body) // plain data always encodes
		response, err := http.Post(session+c.path, "application/json", bytes.NewReader(text))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err = io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return errors.New(string(text))
		}
		return errors.Join(err, json.Unmarshal(text, out))
	}
	var out struct{ Value struct{ SessionID string } }
	if err := e(newSession, map[string]any{"capabilities": map[string]any{}}, &out); err != nil {
		t.Fatal(err)
	}
	session += "/" + out.Value.SessionID
	return e
}

func startFirefox(t *testing.T) engine {
	port, profile := cluster.FreePorts(t, 1), t.TempDir()
	if err := os.WriteFile(filepath.Join(profile, "user.js"), fmt.Appendf(nil, `user_pref("marionette.port", %d);`, port), 0o600); err != nil {
		t.Fatal(err)
	}
	conn := startDriver(t, port, "firefox", "--headless", "--marionette", "--profile", profile)
	in := bufio.NewReader(conn)
	read := func(out any) error { // a packet is its length, a colon and JSON
		var size int64
		if _, err := fmt.Fscanf(in, "%d:", &size); err != nil {
			return err
		}
		return json.NewDecoder(io.LimitReader(in, size)).Decode(out)
	}
	e := func(c driverCommand, body map[string]any, out any) error {
		text, _ := json.Marshal([]any{0, 1, c.marionette, body}) // plain data always encodes
		if _, err := fmt.Fprintf(conn, "%d:%s", len(text), text); err != nil {
			return err
		}
		var reply [4]json.RawMessage // kind, id, error, result
		if err := read(&reply); err != nil || string(reply[2]) != "null" {
			return errors.Join(err, errors.New(string(reply[2])))
		}
		return json.Unmarshal(reply[3], out)
	}
	if err := errors.Join(read(new(any)), e(newSession, map[string]any{}, new(any))); err != nil {
		t.Fatal(err)
	}
	return e
}
