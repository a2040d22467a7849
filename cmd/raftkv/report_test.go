package main

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/tests/cluster"
)

// marks are what no report may have. Their letters survive every way to write them.
var marks = []string{
	"Wombatkey", "Wombatvalue", "Wombatuser", "Wombatpass", "Wombatclient", "Wombatsession", "Wombatcommand", "Wombatargument",
	"Wombatscript", "Wombatchannel", "Wombatreason", "Wombatmaster", "Wombattoken", "Wombatunknown",
}

// A report of a cluster has what tells of faults, and nothing of what clients sent: not in logs of
// errors and repeated commands either.
func TestReport(t *testing.T) {
	t.Setenv(passwordVariable, "Wombatmaster-1")
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data, "--groups=2", "--trace=all"}, ports...)...)
	n := nodesOf(t, data)[0]
	sendSecrets(t, n.Redis)
	call(t, "slots", "move", "--data", data, "--slots=0", "--to=2", "--reason=for Wombatreason")
	want(t, 0, nil, "fault", "--data", data, "lose-reply", "key", "Wombatkey*", "client", "Wombatclient")
	config := filepath.Join(t.TempDir(), "raftkv.yaml")
	if err := os.WriteFile(config, []byte("max-memory: 8gb\njoin-token: Wombattoken\nWombatunknown: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(n.Dir, "log", "node.jsonl")
	cluster.Eventually(t, "the log tells of the clients", func() error {
		text, err := os.ReadFile(log)
		if err == nil && (!strings.Contains(string(text), "Wombatkey") || !strings.Contains(string(text), "Wombatreason")) {
			err = errors.New("it does not")
		}
		return err
	})

	file := filepath.Join(t.TempDir(), "report.tar.gz")
	r := want(t, 0, nil, "report", file, "--json", "--data", data, "--config", config)
	var made reportJSON
	if err := json.Unmarshal([]byte(r.stdout), &made); err != nil || made.File != file || len(made.Missing) > 0 {
		t.Errorf("it says %s%s, %v", r.stdout, r.stderr, err)
	}
	running := []string{
		"version.json", "doctor.json", "status.json", "map.json", "balance-plan.json", "events.jsonl", "configuration.json",
		"n1/metrics.txt", "n1/flags.json", "n1/node.json", "n1/files.json", "n1/log/node.jsonl", "n1/console.log", "contents.json",
	}
	files := unpack(t, file, running...)
	for name, text := range map[string]string{
		"configuration.json": `"max-memory": "8gb"`, "n1/log/node.jsonl": `"msg":"starting"`, "n1/node.json": `"cluster": "`, "n1/metrics.txt": "raftkv_", "events.jsonl": "n1",
	} {
		if !strings.Contains(files[name], text) {
			t.Errorf("%s does not say %s", name, text)
		}
	}

	// A configuration that does not parse may be why a node does not run.
	if err := os.WriteFile(config, []byte("join-token: Wombattoken\n  max-memory: [8gb\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := want(t, 0, nil, "report", filepath.Join(t.TempDir(), "broken.tar.gz"), "--data", data, "--config", config); !strings.Contains(r.stdout, "without configuration: ") || strings.Contains(r.stdout+r.stderr, "Wombattoken") {
		t.Errorf("it says %s%s", r.stdout, r.stderr)
	}

	// A dead one tells what its folder has, also if that is all there is.
	if err := openData(t, data).Kill("n1"); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{data, n.Dir} {
		r = want(t, 0, []string{"without status, map, events and metrics", "check its contents"}, "report", file, "--data", dir)
		unpack(t, file, "doctor.json", "n1/log/node.jsonl", "n1/node.json")
	}
}

// sendSecrets sends a node what nobody else may see, also such that errors and logs have it.
func sendSecrets(t *testing.T, addr string) {
	t.Helper()
	c, err := nodeclient.Redis{Password: os.Getenv(passwordVariable)}.Dial(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, command := range []string{
		"CLIENT SETNAME Wombatclient", "SET Wombatkey Wombatvalue", "INCR Wombatkey", "Wombatcommand Wombatargument", "GET Wombatkey Wombatargument",
		"ACL SETUSER Wombatuser on >Wombatpass ~Wombatkey* +get", "ACL SETUSER Wombatuser Wombatargument", "AUTH Wombatuser Wombatpass2",
		"EVAL error('Wombatscript') 0", "EVAL return{err='Wombatscript'} 0", "PUBLISH Wombatchannel Wombatvalue",
		"RAFTKV.ONCE Wombatkey2 Wombatsession 1 INCR Wombatkey2", "RAFTKV.ONCE Wombatkey2 Wombatsession 1 INCR Wombatkey2",
	} {
		if _, err := c.Do(cluster.Patience, strings.Fields(command)); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
}

// unpack returns the files of a report, which must have these, and none of the marks however written.
func unpack(t *testing.T, path string, names ...string) map[string]string {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zipped, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for in := tar.NewReader(zipped); ; {
		head, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		files[strings.TrimPrefix(head.Name, "raftkv-report/")] = head.Name + string(text)
	}
	for _, name := range names {
		if files[name] == "" {
			t.Errorf("there is no %s in it", name)
		}
	}
	for name, text := range files {
		for _, secret := range marks {
			for _, written := range encodings(secret) {
				if at := strings.Index(text, written); at >= 0 {
					t.Errorf("%s has %s, as %s: ...%s", name, secret, written, text[max(0, at-200):min(len(text), at+100)])
				}
			}
		}
	}
	return files
}

// encodings are the ways in which a text may be written.
func encodings(text string) []string {
	all := []string{text, strings.ToLower(text), strings.ToUpper(text), hex.EncodeToString([]byte(text)), url.QueryEscape(text)}
	for before := range 3 { // where it may begin among the groups of three bytes
		coded := base64.RawStdEncoding.EncodeToString([]byte(strings.Repeat(" ", before) + text))
		all = append(all, coded[4:len(coded)-4])
	}
	return slices.Compact(all)
}

// An interrupted report leaves no file, and an older one as it was.
func TestReportInterrupted(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "report.tar.gz")
	if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	f := newFakeNode(t)
	f.next = interrupt
	began := time.Now()
	var said strings.Builder
	if code := run(ctx, []string{"report", path, f.addr()}, io.Discard, &said); code != exitFailure || !strings.Contains(said.String(), "interrupted") {
		t.Errorf("exit code %d: %s", code, said.String())
	}
	left, err := filepath.Glob(filepath.Join(dir, "*"))
	if text, readable := os.ReadFile(path); err != nil || readable != nil || string(text) != "old" || len(left) != 1 {
		t.Errorf("after %v it leaves %v with %q, %v", time.Since(began), left, text, err)
	}
}
