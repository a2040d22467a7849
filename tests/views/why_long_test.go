//go:build long

package views

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"raftkv/tests/cluster"
)

// hidden is a fault that somebody who has only the logs must name.
type hidden struct {
	kind  string                                       // as --why --json calls it
	cause func(c *faultyCluster, a, b string) []string // begins it on a, and b where it takes two; returns whom --why must name
}

// faultyCluster is a cluster with load that gets a hidden fault.
type faultyCluster struct {
	*cluster.Cluster
	t      *testing.T
	chance *rand.Rand
}

func (c *faultyCluster) must(err error) {
	if err != nil {
		c.t.Helper()
		c.t.Fatal(err)
	}
}

// order gives an order that must work.
func (c *faultyCluster) order(words ...string) {
	cluster.Must(c.t, append(words, "--data", c.Dir())...)
}

func (c *faultyCluster) fault(words ...string) { c.order(append([]string{"fault"}, words...)...) }

// by makes a fault of an order with the nodes' names in it.
func by(order string) func(c *faultyCluster, a, b string) []string {
	return func(c *faultyCluster, a, b string) []string {
		var named []string
		for _, x := range []struct{ place, node string }{{"A", a}, {"B", b}} {
			if strings.Contains(order, x.place) {
				named = append(named, x.node)
			}
		}
		c.fault(strings.Fields(strings.NewReplacer("A", a, "B", b).Replace(order))...)
		return named
	}
}

var hiddens = []hidden{
	{"died", by("kill A")},
	{"hung", by("pause A")},
	{"cut off", by("isolate A")},
	{"link", func(c *faultyCluster, a, b string) []string {
		if leader := c.Leader(); leader != a { // followers have little to say to each other
			b = leader
		}
		return by("cut A B")(c, a, b)
	}},
	{"slow disk", by("slow-fsync A 250ms")},
	{"slow disk", by("hang-fsync A")},
	{"full disk", by("full A")},
	{"failing disk", by("fail-fsync A")},
	{"clock", by("clock A +7s")},
	{"lost quorum", by("kill A B")},
	{"lost quorum", by("pause A B")},
	{"flapping leader", by("transfer-storm every 500ms")},
	{"overload", func(c *faultyCluster, _, _ string) []string { // the machine of all sleeps
		for _, id := range c.IDs() {
			c.must(c.Pause(id))
		}
		time.Sleep(4 * time.Second)
		for _, id := range c.IDs() {
			c.must(c.Resume(id))
		}
		return c.IDs()
	}},
	{"damaged file", func(c *faultyCluster, a, _ string) []string {
		c.fault("flip-log", a)
		c.must(c.Kill(a))
		c.Launch(a)
		return []string{a}
	}},
	{"configuration", func(c *faultyCluster, a, _ string) []string { // another program has its port
		c.must(c.Kill(a))
		taken, err := net.Listen("tcp", c.At(a).HTTP)
		c.must(err)
		c.t.Cleanup(func() { taken.Close() })
		c.Launch(a)
		return []string{a}
	}},
	{"hot slot", func(c *faultyCluster, a, _ string) []string {
		load := cluster.StartCommand(c.t, "bench", "--addr", c.At(a).Redis, "--keys", "1", "--reads", "1", "--clients", "20", "--pipeline", "8", "--duration", "1m", "--quiet")
		c.t.Cleanup(func() {
			load.Kill()
			_, _ = load.Wait()
		})
		return nil
	}},
	{"stopped", func(c *faultyCluster, a, _ string) []string {
		c.order("node", "stop", a)
		return []string{a}
	}},
	{"unknown", func(c *faultyCluster, a, _ string) []string { // no trouble: a leader moves and a node joins
		c.Eventually(a+" leads", func() error { // it may have to catch up before
			out, err := cluster.Run(c.t, "leader", "move", "--group", "1", "--to", a, "--data", c.Dir())
			if err != nil {
				err = fmt.Errorf("%w: %s", err, out)
			}
			return err
		})
		c.order("node", "add")
		c.t.Cleanup(func() { c.order("node", "kill", "n4") }) // the cluster's own end knows of three
		return nil
	}},
}

// diagnosis is what --why --json says first.
type diagnosis struct {
	Kind  string   `json:"kind"`
	Nodes []string `json:"nodes"`
	Text  string   `json:"text"`
}

// Of clusters with one hidden fault each, nearly all are named, and none gets a wrong name.
// CLUSTERS and SEED choose how many and which; a folder WHY_LOGS keeps their logs.
func TestHiddenFaultsAreNamed(t *testing.T) {
	number := func(name string, otherwise int) int {
		if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
			return n
		}
		return otherwise
	}
	clusters, seed := number("CLUSTERS", len(hiddens)), uint64(number("SEED", 1))
	order := rand.New(rand.NewPCG(seed, 0)).Perm(len(hiddens))
	var named, unknown atomic.Int64
	// Clusters wait for most of their time, so more run at once than t.Parallel would let.
	var running errgroup.Group
	running.SetLimit(4)
	for i := range clusters {
		h, chance := hiddens[order[i%len(order)]], rand.New(rand.NewPCG(seed, uint64(i+1)))
		running.Go(func() error {
			t.Run(fmt.Sprint(i+1, " ", h.kind), func(t *testing.T) {
				cluster.RetryIfStalled(t, func() error {
					says, nodes := diagnose(t, h, chance)
					is := fmt.Sprintf("%s of %v: it says %+v", h.kind, nodes, says)
					switch {
					case says.Kind == h.kind && (nodes == nil || slices.Equal(says.Nodes, nodes)):
						named.Add(1)
					case says.Kind == "unknown" || says.Kind == "silent":
						unknown.Add(1)
					default:
						return errors.New(is)
					}
					t.Log(is)
					return nil
				})
			})
			return nil
		})
	}
	_ = running.Wait() // each tells of its own failure
	t.Logf("of %d, %d were named and %d unknown", clusters, named.Load(), unknown.Load())
	if int(unknown.Load()) > 2+clusters/10 {
		t.Errorf("of %d, %d are unknown", clusters, unknown.Load())
	}
}

// diagnose lets a cluster get a fault at some moment, and asks logfilter what it was.
func diagnose(t *testing.T, h hidden, chance *rand.Rand) (says diagnosis, named []string) {
	c := &faultyCluster{cluster.Start(t, cluster.Options{Groups: 1 + 2*chance.IntN(2), Flags: []string{"--enable-faults=true"}}), t, chance}
	stop := load(c)
	defer stop()
	moment := func(from, to time.Duration) { time.Sleep(from + time.Duration(chance.Int64N(int64(to-from)))) }
	moment(time.Second, 3*time.Second)
	nodes := c.IDs()
	chance.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	named = h.cause(c, nodes[0], nodes[1])
	slices.Sort(named)
	moment(5*time.Second, 8*time.Second)
	if chance.IntN(3) > 0 { // else the logs end while it lasts
		c.fault("heal")
		moment(4*time.Second, 6*time.Second)
	}
	logs := hide(t, c.Cluster)
	out := look(t, "--why", "--json", logs)
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&says); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return says, named
}

// Whoever has let check break a cluster learns by the command at its end what that did.
func TestCheckTellsHowToAskWhy(t *testing.T) {
	cluster.Logfilter(t) // stands beside raftkv
	c := cluster.Start(t, cluster.Options{Flags: []string{"--enable-faults=true"}})
	// What the verdict is matters to other tests.
	out, _ := cluster.Run(t, "check", "--data", c.Dir(), "--faults", "kill LEADER", "--for", "10s", "--quiet", "--within", "1m", "--out", t.TempDir())
	_, hint, _ := strings.Cut(out, "to see what the faults did: `")
	hint, _, _ = strings.Cut(hint, "`")
	words := strings.Fields(hint)
	if len(words) < 2 || words[0] != cluster.Logfilter(t) {
		t.Fatalf("it ends with no command:\n%s", out)
	}
	if says := look(t, words[1:]...); !strings.Contains(says, " crashed") {
		t.Errorf("%s says\n%s", hint, says)
	}
}

// load writes and reads like a few clients until the function that it returns is called.
func load(c *faultyCluster) (stop func()) {
	done := make(chan struct{})
	var clients sync.WaitGroup
	for i := range 6 {
		clients.Go(func() {
			client := c.Client()
			defer client.Close()
			for n := 0; ; n++ {
				select {
				case <-done:
					return
				case <-time.After(25 * time.Millisecond):
				}
				client.Do("SET", fmt.Sprint("key", i, n%50), "value")
			}
		})
	}
	return func() {
		close(done)
		clients.Wait()
	}
}

// hide copies the logs without the lines that tell of injected faults: a real trouble has none.
func hide(t *testing.T, c *cluster.Cluster) string {
	t.Helper()
	to := os.Getenv("WHY_LOGS")
	if to == "" {
		to = t.TempDir()
	}
	to = filepath.Join(to, filepath.Base(t.Name()))
	for _, id := range c.IDs() {
		dir := filepath.Join(to, id)
		for _, file := range []string{"log/node.jsonl", "console.log"} {
			text, err := os.ReadFile(filepath.Join(c.At(id).Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			var out []byte
			for line := range bytes.Lines(text) {
				if !bytes.Contains(line, []byte(`"topic":"fault"`)) {
					out = append(out, line...)
				}
			}
			if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, file), out, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return to
}
