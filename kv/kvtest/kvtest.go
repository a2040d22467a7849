// Package kvtest starts a raftkv cluster of real processes for a Go test, and injects faults into it. Use it to test how
// an application handles lost replies, failovers and crashes. It works with any Redis client; this test uses raftkv/kv/client:
//
//	func TestLostReply(t *testing.T) {
//		cluster := kvtest.Start(t, "--fail-unused-faults")
//		c, err := client.New(client.Options{Addrs: []string{cluster.Addr}})
//		if err != nil {
//			t.Fatal(err)
//		}
//		defer c.Close()
//
//		cluster.Fault("lose-reply INCR once")
//		n, err := c.Incr(t.Context(), "visits")
//		if err != nil || n != 1 {
//			t.Fatalf("Incr = %d, %v; want 1", n, err)
//		}
//	}
//
// With --fail-unused-faults, the test fails if a fault never fired, for example because the client sent INCRBY instead of INCR.
//
// # Setup
//
// The package runs `raftkv exec`, so no node outlives the test binary, even if the binary is killed. It uses the raftkv in
// PATH, or else builds one from the module's source. It imports only the standard library. To use it from another
// module, add the path of the source to go.mod:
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

// Cluster is a running test cluster. Its methods call t.Fatal on errors, so they must be called from the test's goroutine.
type Cluster struct {
	Addr  string `json:"-"`    // host:port of node n1, for any Redis client or raftkv/kv/client
	URL   string `json:"-"`    // Addr as a redis:// URL, with the password if there is one
	Dir   string `json:"data"` // the folder with the nodes' data and logs
	Nodes []Node `json:"nodes"`

	t        testing.TB
	password string
	program  []string
	helpers  []*exec.Cmd // processes that undo a kill or pause when its duration ends
}

// Node has the addresses of a node, each as host:port.
type Node struct {
	ID         string `json:"id"`         // n1, n2 and so on
	Standalone string `json:"standalone"` // for any Redis client
	Redis      string `json:"redis"`      // for cluster clients, such as raftkv/kv/client
	HTTP       string `json:"http"`
}

// Start starts a cluster, by default of three nodes and one Raft group, and waits until it is ready. The cluster is
// stopped and deleted when the test ends. Start accepts the flags of `raftkv exec`, such as "--nodes=5" or "--faults=all".
// The test's log shows how often each fault fired. With "--fail-unused-faults", a fault that never fired fails the test.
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
		return nil, errors.New("kvtest: cannot find the raftkv executable in PATH: run `make install` in a checkout of raftkv")
	}
	// Built in its own module, whose go.sum is complete. Go caches the executable.
	return []string{"go", "run", "-C", string(dir), "./cmd/raftkv"}, nil
}

func (c *Cluster) command(args ...string) *exec.Cmd {
	cmd := exec.Command(c.program[0], slices.Concat(c.program[1:], args)...)
	// Inherited variables such as RAFTKV_NODES must not configure the test's cluster.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "RAFTKV_") || strings.HasPrefix(v, "REDIS_")
	})
	if c.password != "" {
		cmd.Env = append(cmd.Env, "RAFTKV_PASSWORD="+c.password)
	}
	return cmd
}

// Fault injects a fault, such as "lose-reply INCR once" or "kill leader for 1s"; `raftkv fault --help` lists all faults.
// It returns as soon as the fault is in effect, without waiting for it to end.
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
	// The helper reports a process fault before and after injecting it. For other faults it just exits.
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
	// An attempt can fail while an expiring fault restarts its nodes.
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
	return fmt.Errorf("node %s is not ready: %s", n.ID, bytes.TrimSpace(text))
}
