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
	timeout      = time.Minute // of Heal
	probeTimeout = time.Second // a paused node accepts connections, and never answers
	pollInterval = 100 * time.Millisecond
)

// Cluster is a running cluster. Its methods fail the test, so they must be called from the test's goroutine.
type Cluster struct {
	Addr  string `json:"-"`    // host:port of n1, for any Redis client; raftkv/kv/client finds the other nodes by it
	URL   string `json:"-"`    // the same as a redis:// URL, with the password if there is one
	Dir   string `json:"data"` // the folder with the nodes' data and logs
	Nodes []Node `json:"nodes"`

	t        testing.TB
	password string
	program  []string
	helpers  []*exec.Cmd // they undo faults of processes after their time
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
	c := &Cluster{t: t, program: program}
	cmd := c.command(slices.Concat([]string{"exec"}, flags, []string{"--", "sh", "-c", script})...)
	cmd.Stderr = t.Output()
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatalf("kvtest: %v", err)
	}
	t.Cleanup(func() {
		defer c.stopHelpers()
		stdin.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("kvtest: %s exec: %v", strings.Join(program, " "), err)
		}
	})
	output := json.NewDecoder(stdout)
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

func (c *Cluster) command(args ...string) *exec.Cmd {
	cmd := exec.Command(c.program[0], slices.Concat(c.program[1:], args)...)
	// Variables such as RAFTKV_NODES would configure the cluster behind the test's back.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "RAFTKV_") || strings.HasPrefix(v, "REDIS_")
	})
	if c.password != "" {
		cmd.Env = append(cmd.Env, "RAFTKV_PASSWORD="+c.password)
	}
	return cmd
}

// Fault injects the fault of a line such as "lose-reply INCR once" or "kill leader for 1s"; `raftkv fault --help` lists
// all. It returns when the fault is in effect, and does not wait for the fault's time to pass.
func (c *Cluster) Fault(line string) {
	c.t.Helper()
	if err := c.inject(line); err != nil {
		c.t.Fatalf("kvtest: %s: %v", line, err)
	}
}

// inject uses a process outside the nodes, because a node cannot confirm its own death.
func (c *Cluster) inject(line string) error {
	helper := c.command("helper", "--", "fault", c.Dir, line)
	stdout, err := helper.StdoutPipe()
	if err == nil {
		err = helper.Start()
	}
	if err != nil {
		return err
	}
	// A fault of processes is reported before and after it strikes. For other faults the helper just exits.
	reports := json.NewDecoder(stdout)
	for range 2 {
		var report struct{ Error string }
		if reports.Decode(&report) != nil {
			return helper.Wait()
		}
		if report.Error != "" {
			_ = helper.Wait() // the report says more
			return errors.New(report.Error)
		}
	}
	c.helpers = append(c.helpers, helper)
	return nil
}

func (c *Cluster) stopHelpers() {
	for _, helper := range c.helpers {
		_ = helper.Process.Kill() // it may have ended
		_ = helper.Wait()
	}
	c.helpers = nil
}

// Heal ends all faults, starts and resumes all nodes, and waits until they serve. It also works after "kill-all".
func (c *Cluster) Heal() {
	c.t.Helper()
	deadline := time.Now().Add(timeout)
	// An attempt can fail while a fault's own time ends, and its nodes start.
	for err := c.heal(); err != nil; err = c.heal() {
		if time.Now().After(deadline) {
			c.t.Fatalf("kvtest: heal: %v", err)
		}
		time.Sleep(pollInterval)
	}
	c.stopHelpers() // they would undo a later fault of the same node
}

func (c *Cluster) heal() error {
	if err := c.run("fault", "heal"); err != nil {
		return err
	}
	var errs []error
	for _, n := range c.Nodes {
		if err := n.ready(); err != nil { // all nodes that knew of its fault may have died too
			errs = append(errs, err, c.run("node", "start", n.ID))
		}
	}
	return errors.Join(errs...)
}

func (c *Cluster) run(args ...string) error {
	if out, err := c.command(append(args, "--data", c.Dir)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

func (n Node) ready() error {
	client := http.Client{Timeout: probeTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + n.HTTP + "/readyz")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode == http.StatusOK {
		return err
	}
	return fmt.Errorf("%s does not serve: %s", n.ID, bytes.TrimSpace(text))
}
