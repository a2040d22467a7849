package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/pflag"

	"raftkv/tests/cluster"
)

func writeConfig(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestConfigCheck(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "raftkv.yaml")
	data := "data: " + filepath.Join(dir, "n1") + "\n"
	for _, test := range []struct {
		text string
		code int
		says string
	}{
		{data + "id: n1\njoin: [127.0.0.1:1, 127.0.0.1:2]\nmax-memory: 1gb\npprof: true\n", 0, "is good: 5 settings"},
		{data + "id: n1\nlog-level: INFO\ntrace: Off\nmax-memory-policy: AllKeys-LRU\nmax-memory: 1GB\npprof: True\n", 0, "is good: 7 settings"},
		{"\ufeff" + strings.ReplaceAll(data+"\nid: n1\n\nlog-level: warn\n", "\n", "\r\n"), 0, "is good: 3 settings"},
		{data + "Log-Level: info\n", exitMisuse, `unknown setting "Log-Level"; did you mean log-level`},
		{data + "id: n1\nredis: 127.0.0.1\n", exitFailure, "--redis 127.0.0.1: want host:port"},
		{data + "redis: 127.0.0.1:99999\n", exitFailure, "--redis 127.0.0.1:99999: the port must be"},
		{data + "redis: 127.0.0.1:7001\nhttp: 127.0.0.1:7001\n", exitFailure, "--redis and --http cannot use the same address"},
		{data + "standalone-addr: localhost:7001\n", exitFailure, "--redis and --standalone-addr cannot use the same address"},
		{data + "insecure: true\nhttp: 0.0.0.0:9001\n", exitFailure, "--http and --peer cannot use the same address"},
		{data + "standalone-addr: 127.0.0.1:6001\nsentinel-addr: 127.0.0.1:70000\n", exitFailure, "the port must be"},
		{data + "join: [127.0.0.1]\n", exitFailure, "--join 127.0.0.1: expected host:port"},
		{data + "join: 127.0.0.1:1 127.0.0.1:2\n", exitFailure, "expected host:port"},
		{data + "join: [10.0.0.256:9001]\n", exitFailure, "neither a host name nor an IP address"},
		{data + "join: [db..example.com:9001]\n", exitFailure, "neither a host name nor an IP address"},
		{data + "join: [$PEER:9001]\n", exitFailure, "neither a host name nor an IP address"},
		{data + "join: [127.0.0.1:7001]\n", exitFailure, "this node's --redis"},
		{data + "insecure: true\nannounce-peer: db1:0\n", exitFailure, "--announce-peer db1:0: the port must be"},
		{data + "join: db_1.example.:9001, [::1]:9001,\n", 0, "is good"},
		{data + "password: 'sesame '\n", 0, "the password has invisible characters"},
		{"# nothing\n", exitMisuse, "a data folder is needed"},
		{data + "\nredsi: 127.0.0.1:7001\n", exitMisuse, `raftkv.yaml:3: unknown setting "redsi"; did you mean redis`},
		{data + "config: other.yaml\n", exitMisuse, `unknown setting "config"`},
		{data + "max-memory: much\n", exitMisuse, "raftkv.yaml:2: "},
		{data + "idle-timeout:\n", exitMisuse, "raftkv.yaml:2: idle-timeout: the setting has no value"},
		{data + "id: n1\nid: n2\n", exitMisuse, "raftkv.yaml:3: id is already set on line 2"},
		{data + "id: n1\n---\nmax-memory: 1gb\n", exitMisuse, "raftkv.yaml:4: found a second YAML document"},
		{"---\n" + data + "id: n1\n---\n# no more\n", 0, "is good: 2 settings"},
		{data + "trace: {topics: all}\n", exitMisuse, "expected a single value or a non-empty list"},
		{"just words\n", exitMisuse, "expected settings such as"},
		{data + "replace-after: 1ms\n", exitMisuse, "--replace-after 1ms"},
		{data + "password-file: " + filepath.Join(dir, "none") + "\n", exitFailure, "none"},
		{data + "tls-cert: c\ntls-key: k\ntls-ca: " + filepath.Join(dir, "none") + "\n", exitFailure, "none"},
	} {
		writeConfig(t, path, test.text)
		want(t, test.code, []string{test.says}, "config", "check", path)
	}
	t.Setenv("RAFTKV_BOOTSTRAP", "true")
	writeConfig(t, path, data+"id: n1\njoin: 127.0.0.1:1\n")
	want(t, 0, []string{"is good", "--bootstrap overrides join"}, "config", "check", path)
	writeConfig(t, path, data+"id: n1\njoin: 127.0.0.1:1\nbootstrap: false\n")
	want(t, 0, []string{"is good"}, "config", "check", path)
	writeConfig(t, path, data+"id: n1\njoin: 127.0.0.1:1\nbootstrap: true\ninitial-nodes: 3\n")
	want(t, exitFailure, []string{"must list all 3 initial nodes"}, "config", "check", path)
	writeConfig(t, path, data+"id: n1\njoin: 127.0.0.1:1\nbootstrap: true\n")
	want(t, exitFailure, []string{"for a single-node cluster, omit --join"}, "config", "check", path)
	t.Setenv("RAFTKV_ID", "no name")
	writeConfig(t, path, data+"id: n1\n")
	want(t, exitFailure, []string{`node id "no name"`}, "config", "check", path)
}

func TestBootstrapFalseKeepsJoin(t *testing.T) {
	path := filepath.Join(t.TempDir(), "raftkv.yaml")
	writeConfig(t, path, "data: n1\njoin: 127.0.0.1:1, 127.0.0.1:2\n")
	var o serveOptions
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	o.add(f)
	if err := f.Parse([]string{"--config", path, "--bootstrap=false"}); err != nil {
		t.Fatal(err)
	}
	if err := o.complete(f, io.Discard); err != nil || strings.Join(o.config.Join, "|") != "127.0.0.1:1|127.0.0.1:2" {
		t.Errorf("%q, %v", o.config.Join, err)
	}
}

func TestVariablesInDataAreNotExpanded(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	check := func(data string, code int, says string) {
		t.Helper()
		writeConfig(t, "raftkv.yaml", "id: n1\nbootstrap: true\ndata: '"+data+"'\n")
		want(t, code, []string{says}, "config", "check", "raftkv.yaml")
	}
	for _, data := range []string{"$HOME/x", "${HOME}/x", dir + "/node-$ID", "~ada/x", "~"} {
		check(data, exitMisuse, "does not expand")
	}
	want(t, exitMisuse, []string{"does not expand $HOME"}, "up", "--data=$HOME/x", "--nodes=0")
	if err := os.MkdirAll("$HOME/x", 0o700); err != nil {
		t.Fatal(err)
	}
	check("$HOME/x", 0, "$HOME in the data folder $HOME/x is not expanded")
	check("$HOME/y", exitMisuse, "does not expand")
	check(dir+"/$HOME/y", 0, "is not expanded")
	check("costs 5$/x~", 0, "is good")
}

// The home folder may stand in the file as it does on the command line.
func TestConfigFileInHome(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	path := filepath.Join(home, "raftkv.yaml")
	writeConfig(t, path, "data: ~/raftkv\nbootstrap: true\n")
	var o serveOptions
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	o.add(f)
	if err := f.Set("config", path); err != nil {
		t.Fatal(err)
	}
	if err := o.complete(f, io.Discard); err != nil || o.config.Dir != filepath.Join(home, "raftkv") {
		t.Errorf("%s, %v", o.config.Dir, err)
	}
}

// A node reads its file again at SIGHUP and when it changes, takes what it can, names the rest
// and goes on. What the command line says stays.
func TestReload(t *testing.T) {
	dir, port := t.TempDir(), cluster.FreePorts(t, 3)
	path := filepath.Join(dir, "raftkv.yaml")
	fixed := fmt.Sprintf("id: n1\ndata: %s\nbootstrap: true\nredis: 127.0.0.1:%d\nhttp: 127.0.0.1:%d\npeer: 127.0.0.1:%d\nmin-free: 1mb\n", filepath.Join(dir, "n1"), port, port+1, port+2)
	writeConfig(t, path, fixed+"max-clients: 100\ntrace: off\n")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	said, err := os.Create(filepath.Join(dir, "said"))
	if err != nil {
		t.Fatal(err)
	}
	defer said.Close()
	cmd := exec.Command(self, "serve", "--config", path, "--max-memory=1gb")
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	defer cmd.Process.Kill()
	says := func(text string) {
		t.Helper()
		cluster.Eventually(t, "the node to say "+text, func() error {
			b, err := os.ReadFile(said.Name())
			if err == nil && !strings.Contains(string(b), text) {
				err = fmt.Errorf("it says %s", b)
			}
			return err
		})
	}
	says("node n1 serves")
	writeConfig(t, path, fixed+"max-clients: 200\nmax-memory: 2gb\nhang-timeout: 20s\n")
	says("was read again: max-clients is 200, trace is all; only a restart changes hang-timeout")
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	says("nothing has changed")
	writeConfig(t, path, fixed+"max-clients: many\n")
	says("the node goes on as it was: " + path + ":8: ")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Errorf("it ended with %v", err)
	}
}

// FuzzSettings reads configuration files: each setting has a line, and none has no name.
func FuzzSettings(f *testing.F) {
	f.Add([]byte("log-level: debug\nhttp-names: [a, b]\n# no more\n"))
	f.Add([]byte("a: &x [1]\nb: *x\n"))
	f.Add([]byte("- a\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		said, err := parseSettings("raftkv.yaml", text)
		if err != nil {
			return
		}
		for name, s := range said {
			if s.line < 1 {
				t.Errorf("%q stands in line %d", name, s.line)
			}
		}
	})
}
