package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// asked has a command line for every command that asks a cluster for something, by its path.
var asked = map[string]string{
	"backup": "FILE", "balance off": "", "balance on": "", "balance plan": "", "balance status": "", "check": "--for=1s", "copies": "", "del": "k", "doctor": "",
	"elect": "e -- true", "events": "", "fault heal": "", "fault list": "", "fault cut": "n1 n2", "get": "k", "group add": "", "group list": "", "group remove": "1",
	"history": "k", "hot": "", "keys": "", "leader move": "--group=1 --to=n1", "lock": "l -- true", "map": "", "migrations cancel": "3", "migrations list": "",
	"node drain": "n1", "node health": "", "node invite": "", "node list": "", "node remove": "n1", "node undrain": "n1", "report": "FILE", "set": "k v",
	"slots move": "--slots=1 --to=2", "status": "", "upgrade": "", "watch": "",
}

// unasked names the others that have --addr, and why they are left out.
var unasked = map[string]string{
	"bench":   "its --addr is a Redis port, and it has tests of its own",
	"restore": "it needs a backup first; it asks as backup does",
	"ui":      "it goes on until Ctrl-C, and shows on its page that nobody answers",
}

// commands returns the paths of all commands that do something.
func commands(c *cobra.Command, path ...string) (all [][]string) {
	for _, child := range c.Commands() {
		all = append(all, commands(child, append(slices.Clone(path), child.Name())...)...)
	}
	if !c.HasSubCommands() {
		all = append(all, path)
	}
	return all
}

// lineFor returns the arguments with which a command asks addr.
func lineFor(t *testing.T, path, addr string) []string {
	words := append(strings.Fields(path), "--addr="+addr)
	for _, word := range strings.Fields(asked[path]) {
		if word == "FILE" {
			word = filepath.Join(t.TempDir(), "file")
		}
		words = append(words, word)
	}
	return words
}

func TestEveryCommandThatAsksIsTried(t *testing.T) {
	for _, path := range commands(newRoot()) {
		c, _, err := newRoot().Find(path)
		name := strings.Join(path, " ")
		if err != nil || c.Flags().Lookup("addr") == nil || path[0] == "fault" || path[0] == "completion" {
			continue // all faults are ordered in the same way
		}
		if _, there := asked[name]; !there && unasked[name] == "" {
			t.Errorf("%s has no command line in `asked`", name)
		}
	}
}

// Every command tells from each other why no cluster answers, and fails.
func TestWhyNobodyAnswers(t *testing.T) {
	closed := cluster.FreePorts(t, 1)
	redis := listen(t, func(c net.Conn) { io.WriteString(c, "-ERR unknown command 'GET'\r\n") })
	silent := listen(t, func(net.Conn) {})
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.TLS = &tls.Config{MinVersion: tls.VersionTLS13}
	secure.StartTLS()
	defer secure.Close()
	locked := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		io.WriteString(w, `{"code":"NOAUTH","error":"NOAUTH give the password"}`)
	}))
	defer locked.Close()
	for _, test := range []struct {
		what, addr, says string
		unclear          bool // an order may have been done
	}{
		{"a closed port", "127.0.0.1:" + itoa(closed), "connection refused at 127.0.0.1:" + itoa(closed), false},
		{"a Redis port", redis, redis + " is not an HTTP port", false},
		{"a port that hangs up", silent, "closed the connection without an HTTP response", true},
		{"TLS", strings.TrimPrefix(secure.URL, "https://"), "requires TLS: pass --tls-ca FILE", false},
		{"a password", strings.TrimPrefix(locked.URL, "http://"), "set RAFTKV_PASSWORD", false},
	} {
		for path := range asked {
			r := call(t, lineFor(t, path, test.addr)...)
			if says := r.stdout + r.stderr; !strings.Contains(says, test.says) || !test.unclear && strings.Contains(says, "may or may not have taken effect") {
				t.Errorf("%s, for %s, does not say %q but\n%s", path, test.what, test.says, says)
			}
			if r.code == 0 {
				t.Errorf("%s, for %s, ends with 0", path, test.what)
			}
		}
	}
}

// listen takes connections, reads something, answers and ends them.
func listen(t *testing.T, answer func(net.Conn)) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Read(make([]byte, 4096))
			answer(c)
			c.Close()
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-ended
	})
	return l.Addr().String()
}

// A command whose node hangs tells what it waits for, and Ctrl-C ends it.
func TestWaitingIsToldAndCanBeEnded(t *testing.T) {
	release := make(chan struct{})
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-release:
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(node.Close)
	t.Cleanup(func() { close(release) })
	addr := strings.TrimPrefix(node.URL, "http://")
	var all sync.WaitGroup
	for path := range asked {
		args := lineFor(t, path, addr)
		all.Go(func() {
			err := waitAndInterrupt(t.Context(), args)
			if err != nil { // a stall may have used up the time of its question
				err = waitAndInterrupt(t.Context(), args)
			}
			if err != nil {
				t.Errorf("%s: %v", path, err)
			}
		})
	}
	all.Wait()
}

// waitAndInterrupt calls a command, and interrupts it when it has told that it waits.
func waitAndInterrupt(ctx context.Context, args []string) error {
	ctx, interrupt := context.WithTimeout(ctx, cluster.Patience)
	defer interrupt()
	told, ended := make(progressSignal, 100), make(chan int, 1)
	go func() { ended <- run(ctx, args, io.Discard, told) }()
	select {
	case <-told:
	case code := <-ended:
		return fmt.Errorf("it ends with %d and has not told what it waits for", code)
	}
	interrupt()
	since := time.Now()
	if code := <-ended; code == 0 || time.Since(since) > 10*time.Second {
		return fmt.Errorf("interrupted, it ends with %d after %v", code, time.Since(since))
	}
	return nil
}

// progressSignal is told when a command says what it waits for.
type progressSignal chan struct{}

func (s progressSignal) Write(p []byte) (int, error) {
	if strings.Contains(strings.ToLower(string(p)), "wait") || strings.Contains(string(p), "still") {
		s <- struct{}{}
	}
	return len(p), nil
}

// Whoever leaves out the last letter of a command is told which one was meant.
func TestMisspeltCommands(t *testing.T) {
	for _, path := range commands(newRoot()) {
		last := path[len(path)-1]
		if len(last) < 5 || len(path) == 2 && path[0] == "backup" { // which takes any FILE
			continue
		}
		if c, _, err := newRoot().Find(path); err != nil || c.Hidden {
			continue
		}
		short := append(slices.Clone(path[:len(path)-1]), last[:len(last)-1], "--data=a")
		want(t, exitMisuse, []string{"did you mean", last}, short...)
	}
}

// Tables fit a terminal, however scattered slots are.
func TestTablesFitTheScreen(t *testing.T) {
	f := newFakeNode(t)
	for slot := range f.m.Owner {
		f.m.Owner[slot] = uint32(1 + slot%2)
	}
	for i := range f.status.Groups {
		g := &f.status.Groups[i]
		g.Slots, g.Term, g.Keys = f.m.SlotsOf(g.ID), 12345, 1234567890
		const long = 1234567890 // entries
		g.Replicas = []wire.ReplicaStatus{{
			Node: "n1", Role: wire.RoleFollower, Applied: long, Commit: long, Last: long, Match: long, Bytes: 900 << 20, LogBytes: 900 << 20,
			History:  wire.HistoryStatus{SinceMS: time.Now().Add(-9 * time.Hour).UnixMilli(), Bytes: 900 << 20},
			Snapshot: wire.SnapshotStatus{Index: long, Bytes: 900 << 20, AtMS: time.Now().Add(-9 * time.Hour).UnixMilli()},
		}}
	}
	for i, n := range f.m.Nodes {
		s := &f.status.Nodes[i]
		s.Redis, s.HTTP, s.Peer, s.PID, s.UptimeMS, s.Memory, s.Disk = n.Redis, n.HTTP, n.Peer, 1234567, 98765432, 900<<20, 9<<30
		// Commands ask this address, and a real cluster may have the default ports. This one is as wide, but closed.
		s.HTTP = strings.Replace(s.HTTP, ":8", ":0", 1)
	}
	for _, command := range []string{"node list", "group list", "map", "status --all", "migrations list", "balance status", "upgrade"} {
		r := want(t, 0, nil, append(strings.Fields(command), f.addr())...)
		for line := range strings.Lines(r.stdout) {
			if len(line) > 81 { // with its end
				t.Errorf("%s has a line of %d columns: %s", command, len(line)-1, line)
			}
		}
	}
}

// What a command proposes asks the same cluster when it is copied.
func TestHintsAskTheSameCluster(t *testing.T) {
	f := newFakeNode(t)
	f.answer = `{"epoch":8,"changed":true,"migrations":[{"epoch":8,"slots":[[1,1]],"from":1,"to":2}]}`
	for command, hint := range map[string]string{
		"node drain n1": "node list", "slots move --slots=1": "group list", "leader move --group=2 --to=n1": "balance off",
		"slots move --slots=1 --to=2 --wait=false": "migrations", "migrations cancel x": "migrations", "group remove x": "group list",
	} {
		looks := 0
		f.next = func() {
			if looks++; looks == 2 { // after the order
				f.status.Groups[2].Leader = "n1"
			}
		}
		r := call(t, append(strings.Fields(command), f.addr())...)
		if full := hint + " --addr " + strings.TrimPrefix(f.addr(), "--addr="); !strings.Contains(r.stdout+r.stderr, full) {
			t.Errorf("%s does not propose %q: %+v", command, full, r)
		}
		f.status.Groups[2].Leader = ""
	}
}
