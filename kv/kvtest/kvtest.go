// Package kvtest starts a raftkv cluster of real processes for a Go test, and injects faults into it:
//
//	c := kvtest.Start(t)
//	client := redis.NewClient(&redis.Options{Addr: c.Addr})
//	c.Fault("lose-reply INCR once")
//
// It runs `raftkv exec`, so no node survives the test binary, even if that is killed. The program is the raftkv in
// PATH; without one it is built from the module's source. The package imports only the standard library. Another
// module needs this line in its go.mod:
//
//	replace raftkv => ../raftkv
package kvtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	timeout      = time.Minute // of Fault and Heal
	probeTimeout = time.Second // a paused node accepts connections, and never answers
	pollInterval = 20 * time.Millisecond
)

// Cluster is a running cluster. Its methods fail the test, so they must be called from the test's goroutine.
type Cluster struct {
	Addr  string `json:"-"`    // host:port of n1, for any Redis client
	URL   string `json:"-"`    // the same as a redis:// URL, with the password if there is one
	Dir   string `json:"data"` // the folder with the nodes' data and logs
	Nodes []Node `json:"nodes"`

	t        testing.TB
	password string
}

// Node has the addresses of a node, each as host:port.
type Node struct {
	ID         string `json:"id"`         // n1, n2 and so on
	Standalone string `json:"standalone"` // for any Redis client
	Redis      string `json:"redis"`      // for cluster clients, such as raftkv/kv/client
	HTTP       string `json:"http"`
}

// Start starts three nodes with one group, waits until they serve, and deletes them when the test ends. flags are those
// of `raftkv exec`, such as "--nodes=5" or "--faults=all". The test's log gets the output of that command, which
// says how often each fault has fired. With "--fail-unused-faults", a fault that never fired fails the test.
func Start(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	program, err := findProgram()
	if err != nil {
		t.Fatal(err)
	}
	// The script ends, and the cluster with it, when this process closes the pipe or dies.
	const script = `printf '%s "%s"\n' "$RAFTKV_CLUSTER" "$REDIS_URL"; exec cat`
	args := slices.Concat(program[1:], []string{"exec"}, flags, []string{"--", "sh", "-c", script})
	cmd := exec.Command(program[0], args...)
	// Variables such as RAFTKV_NODES would configure the cluster behind the test's back.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "RAFTKV_") || strings.HasPrefix(v, "REDIS_")
	})
	cmd.Stderr = t.Output()
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatalf("kvtest: %v", err)
	}
	t.Cleanup(func() {
		stdin.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("kvtest: %s exec: %v", strings.Join(program, " "), err)
		}
	})
	c, output := &Cluster{t: t}, json.NewDecoder(stdout)
	if err := errors.Join(output.Decode(c), output.Decode(&c.URL)); err != nil {
		t.Fatal("kvtest: the cluster did not start")
	}
	first, err := url.Parse(c.URL)
	if err != nil {
		t.Fatalf("kvtest: %v", err)
	}
	c.Addr = first.Host
	c.password, _ = first.User.Password()
	return c
}

// findProgram returns the command line that runs raftkv.
func findProgram() ([]string, error) {
	if path, err := exec.LookPath("raftkv"); err == nil {
		return []string{path}, nil
	}
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "raftkv").Output()
	if dir = bytes.TrimSpace(dir); err != nil || len(dir) == 0 {
		return nil, errors.New("kvtest: raftkv is not in PATH, and `go list -m raftkv` finds no source: install it with `make install`")
	}
	// Built in its own module, whose go.sum is complete. Go caches the executable.
	return []string{"go", "run", "-C", string(dir), "./cmd/raftkv"}, nil
}

// Fault injects the fault of a line such as "lose-reply INCR once" or "kill n2 for 1s"; `raftkv fault --help` lists
// all. It returns when the fault is in effect, and does not wait for the fault's time to pass.
func (c *Cluster) Fault(line string) {
	c.t.Helper()
	body, _ := json.Marshal(map[string]string{"fault": line}) // strings always encode
	// A node that is asked to kill itself answers before it dies, so the nodes that the line names come last.
	var others, named []Node
	for _, n := range c.Nodes {
		if slices.Contains(strings.Fields(line), n.ID) {
			named = append(named, n)
		} else {
			others = append(others, n)
		}
	}
	if err := c.order(append(others, named...), http.MethodPost, body); err != nil {
		c.t.Fatalf("kvtest: %s: %v", line, err)
	}
}

// Heal ends all faults, starts and resumes their nodes, and waits until all nodes serve. One node must be able to
// answer: give a fault that hits all of them a time, as in "kill-all for 1s".
func (c *Cluster) Heal() {
	c.t.Helper()
	err := c.order(c.Nodes, http.MethodDelete, nil)
	for i := 0; i < len(c.Nodes) && err == nil; i++ {
		_, err = c.await(c.Nodes[i:i+1], "/readyz")
	}
	if err != nil {
		c.t.Fatalf("kvtest: heal: %v", err)
	}
}

// order sends a request about faults to the first of the nodes that answers.
func (c *Cluster) order(nodes []Node, method string, body []byte) error {
	n, err := c.await(nodes, "/healthz")
	if err != nil {
		return err
	}
	return c.request(n, method, "/v1/faults", body, timeout)
}

// await polls the nodes until one of them answers path with 200.
func (c *Cluster) await(nodes []Node, path string) (Node, error) {
	for i, deadline := 0, time.Now().Add(timeout); ; i++ {
		n := nodes[i%len(nodes)]
		err := c.request(n, http.MethodGet, path, nil, probeTimeout)
		if err == nil || time.Now().After(deadline) {
			return n, err
		}
		time.Sleep(pollInterval)
	}
}

func (c *Cluster) request(n Node, method, path string, body []byte, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit) // not the test's: cleanup functions may heal
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+n.HTTP+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Close = true // the node may die before the next request
	if c.password != "" {
		request.Header.Set("Authorization", "Bearer "+c.password)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode == http.StatusOK {
		return err
	}
	failure := struct{ Error string }{response.Status}
	_ = json.Unmarshal(text, &failure) // else the status remains
	return fmt.Errorf("%s: %s", n.ID, failure.Error)
}
