package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/verify/history"
)

// Who has no Redis client writes, reads, lists and deletes keys of any group, byte by byte.
func TestKeys(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data, "--groups=2"}, ports...)...)
	on := func(command string, args ...string) []string {
		return append([]string{command, "--data=" + data}, args...)
	}

	want(t, 0, []string{"OK\n"}, on("set", "a", "1")...)
	want(t, 0, nil, on("set", "b", "2", "--ttl=1h")...)
	want(t, 0, nil, on("set", "--", "c", "-3")...)
	binary := filepath.Join(t.TempDir(), "binary")
	if err := os.WriteFile(binary, []byte("\x00\x1b[2J\xff\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(binary)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	terminal := os.Stdin
	os.Stdin = file
	defer func() { os.Stdin = terminal }()
	want(t, 0, nil, on("set", "binary")...)

	for key, value := range map[string]string{"a": "1", "b": "2", "c": "-3", "binary": "\x00\x1b[2J\xff\n"} {
		if r := want(t, 0, nil, on("get", key)...); r.stdout != value {
			t.Errorf("%s is %q, want %q", key, r.stdout, value)
		}
	}
	want(t, 0, []string{`{"key":"a","value":"1","version":`}, on("get", "a", "--json")...)
	want(t, 0, []string{`"value_base64":"ABtbMkr/Cg=="`}, on("get", "binary", "--json")...)
	if r := want(t, 0, nil, on("keys")...); r.stdout != "a\nb\nbinary\nc\n" {
		t.Errorf("keys are %q", r.stdout)
	}
	want(t, 0, []string{`["b","binary"]`}, on("keys", "b*", "--json")...)
	want(t, 0, nil, on("set", "blob\xff", "x")...)
	want(t, 0, []string{`["binary",{"key":"YmxvYv8=","base64":true}]`}, on("keys", "b[il]*", "--json")...)
	want(t, 0, nil, on("set", "tmp:1\nprod", "x")...)
	if r := want(t, 0, nil, on("keys", "tmp:*")...); r.stdout != `tmp:1\nprod`+"\n" {
		t.Errorf("a name with a line end is shown as %q", r.stdout)
	}
	if r := want(t, 0, nil, on("keys", "tmp:*", "--null")...); r.stdout != "tmp:1\nprod\x00" {
		t.Errorf("as it is, it is %q", r.stdout)
	}

	want(t, 0, []string{"2 keys deleted"}, on("del", "a", "b", "nothing")...)
	if r := want(t, exitFailure, []string{`key "a" not found`}, on("get", "a")...); r.stdout != "" {
		t.Errorf("of a key that is not there it prints %q", r.stdout)
	}
	want(t, exitFailure, nil, on("del", "a")...)
	want(t, exitFailure, []string{"[]"}, on("keys", "a", "--json")...)
	want(t, exitMisuse, []string{"quote it"}, on("keys", "a", "b")...)
}

// One dead node among several addresses does not matter.
func TestSeveralAddresses(t *testing.T) {
	dead, f := newFakeNode(t), newFakeNode(t)
	dead.Close()
	f.answer = `{"epoch":8,"changed":true}`
	addrs := "--addr=" + strings.TrimPrefix(dead.URL, "http://") + ", " + f.URL + "/"
	want(t, 0, []string{"n1    active"}, "node", "list", addrs)
	want(t, 0, []string{"the balancer is off"}, "balance", "off", addrs)
	if len(f.orders) != 1 {
		t.Errorf("the node was told %q", f.orders)
	}
	want(t, exitMisuse, []string{"expected an address"}, "status", "--addr= ,")
}

// Ctrl-C ends the judging of a history that nobody could judge.
func TestInterruptedJudge(t *testing.T) {
	var ops []history.Operation
	for client := range 80 { // at once, so that they can have come in any order
		ops = append(ops, history.Operation{Client: client, Call: 1, Return: 1000,
			Steps: []history.Step{{Kind: history.Append, Key: "x", Value: "a", Number: int64(1 + client%40)}}})
	}
	path := filepath.Join(t.TempDir(), "history.jsonl")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := history.Write(file, ops); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	var out strings.Builder
	began := time.Now()
	if code := run(ctx, []string{"check", "--history", path, "--patience=10m"}, &out, &out); code != exitUndecided {
		t.Errorf("exit code %d, want %d", code, exitUndecided)
	}
	if took := time.Since(began); took > time.Minute || !strings.Contains(out.String(), "interrupted") {
		t.Errorf("after %v it says\n%s", took, out.String())
	}
}

// writeRecorder keeps each write, which costs a system call at standard output.
type writeRecorder []string

func (w *writeRecorder) Write(p []byte) (int, error) {
	*w = append(*w, string(p))
	return len(p), nil
}

func TestKeysArePrintedInOneWrite(t *testing.T) {
	var writes writeRecorder
	if err := printKeys(&writes, []string{"a", "b\nc"}); err != nil || len(writes) != 1 || writes[0] != "a\nb\\nc\n" {
		t.Errorf("%q, %v", writes, err)
	}
}
