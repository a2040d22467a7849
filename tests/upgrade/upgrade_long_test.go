//go:build long

// Package upgrade tests rolling upgrades: it replaces the program of a running cluster node by node.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// The commits of the last release, from which a running cluster can be upgraded, and of the one before.
const lastRelease, olderRelease = "a82de442", "70cd55c9"

// lastLevel is the feature level of the last release.
const lastLevel = 8

// transactionsLevel is the feature level from which writes may span groups.
const transactionsLevel = 8

// build makes the program of a release from the repository's history. Its new clusters begin at a feature level: a lower one than
// lastLevel stands for a cluster of an earlier release whose upgrade was never finished.
func build(t *testing.T, commit string, level int) string {
	t.Helper()
	source, program := t.TempDir(), filepath.Join(t.TempDir(), "raftkv")
	run := func(dir string, line ...string) {
		c := exec.CommandContext(t.Context(), line[0], line[1:]...)
		c.Dir = dir
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", line, err, out)
		}
	}
	archive := filepath.Join(source, "source.tar")
	run("../..", "git", "archive", "--output", archive, commit)
	run(source, "tar", "-xf", archive)
	if level != lastLevel {
		const newest = "Level: agreed.NewestLevel"
		path := filepath.Join(source, "kv/node/bootstrap.go")
		text, err := os.ReadFile(path)
		if err != nil || strings.Count(string(text), newest) != 1 {
			t.Fatalf("%s does not say %q once: %v", path, newest, err)
		}
		lowered := strings.Replace(string(text), newest, fmt.Sprintf("Level: min(agreed.NewestLevel, %d)", level), 1)
		if err := os.WriteFile(path, []byte(lowered), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run(source, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", program, "./cmd/raftkv") // so Go's cache has it next time
	return program
}

func TestUpgradeFromLastRelease(t *testing.T) {
	program := build(t, lastRelease, lastLevel)
	t.Run("transactions", func(t *testing.T) { rollWithTransactions(t, beginWith(t, program, 3, groups, true)) })
	t.Run("full disks", func(t *testing.T) { fillDisks(t, beginWith(t, program, 3, 1, true, "--enable-faults")) })
	t.Run("collections", func(t *testing.T) { rollWithCollections(t, beginWith(t, program, 3, groups, true), lastLevel) })
}

func TestUpgradeAtLowerLevels(t *testing.T) {
	t.Run("level 7", func(t *testing.T) {
		rollWithCollections(t, beginWith(t, build(t, lastRelease, 7), 3, groups, true), 7)
	})
	t.Run("level 0", func(t *testing.T) {
		program := build(t, lastRelease, 0)
		t.Run("leader", func(t *testing.T) { leadBehindMoves(t, begin(t, program, 3, groups)) })
		t.Run("rolling", func(t *testing.T) { rollAndBack(t, begin(t, program, 3, groups)) })
		t.Run("undivided", func(t *testing.T) { takeSeveralSlots(t, begin(t, program, 3, 1)) })
	})
}

// leadBehindMoves has a node with the new program lead a group that had its moves under an old leader.
func leadBehindMoves(t *testing.T, u *upgraded) {
	u.fill()
	replace(t, u.now, "n3")
	for _, g := range []uint32{u.home, u.other()} {
		u.do("leader", "move", "--group", fmt.Sprint(g), "--to", "n1")
	}
	u.useHTTP("old leader")
	u.move(u.other())
	u.move(u.home)
	u.do("leader", "move", "--group", fmt.Sprint(u.home), "--to", "n3")
	u.useHTTP("new leader")
	u.verify()
}

// useHTTP writes and reads a key through the HTTP port of every node, so that old and new programs forward to each other.
func (u *upgraded) useHTTP(value string) {
	for _, n := range u.nodes {
		send := func(method, body string, status int, want string) error {
			request, err := http.NewRequestWithContext(u.t.Context(), method, "http://"+n.HTTP+"/v1/kv/http", strings.NewReader(body))
			if err != nil {
				return err
			}
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			got, err := io.ReadAll(response.Body)
			if response.StatusCode != status || string(got) != want {
				return fmt.Errorf("%s: %s: %s", method, response.Status, got)
			}
			return err
		}
		cluster.Eventually(u.t, "HTTP through "+n.ID, func() error {
			return errors.Join(send(http.MethodPut, value+n.ID, http.StatusNoContent, ""), send(http.MethodGet, "", http.StatusOK, value+n.ID),
				send(http.MethodDelete, "", http.StatusNoContent, ""))
		})
	}
}

// rollAndBack makes a cluster of today of an earlier one, node by node, then the earlier one again, and at
// last one of today for good. Meanwhile clients count, and slots move all the time: no count is lost or
// doubled, and no command fails.
func rollAndBack(t *testing.T, u *upgraded) {
	u.fill()
	counting := count(t, u.nodes)
	moving := u.moveAllTheTime()
	for _, program := range []*localcluster.Cluster{u.now, u.before, u.now} {
		for _, n := range u.nodes {
			replace(t, program, n.ID)
			counting.goOn()
			moving.goOn()
		}
	}
	moving.stop()
	finish(t, u.nodes, u.dir)
	counting.goOn()
	counting.finish()
	u.verify()
}

// refusesEarlierProgram checks that a node cannot go back after the upgrade has ended, and that the attempt does no harm.
func (u *upgraded) refusesEarlierProgram(id string) {
	t := u.t
	if err := u.now.Kill(id); err != nil {
		t.Fatal(err)
	}
	p := start(t, u.before, id)
	select {
	case <-p.Done():
	case <-time.After(cluster.Patience):
		t.Error("the earlier release runs in a cluster whose upgrade has ended")
	}
	replace(t, u.now, id)
}

// takeSeveralSlots has a cluster of one group take keys of several slots once its upgrade has ended, and no
// sooner: replicas with the earlier program would refuse what others execute.
func takeSeveralSlots(t *testing.T, u *upgraded) {
	set := func() string {
		reply, _ := u.client.Do("MSET", "a", "1", "b", "2")
		return string(reply.Str)
	}
	for _, n := range u.nodes {
		replace(t, u.now, n.ID)
		cluster.Eventually(t, "keys of two slots are refused", func() error {
			switch said := set(); {
			case strings.HasPrefix(said, "CROSSSLOT"):
				return nil
			case said == "OK":
				t.Fatalf("keys of two slots are taken when %s is replaced", n.ID)
				return nil
			default:
				return errors.New(said)
			}
		})
	}
	u.do("upgrade", "--finish")
	cluster.Eventually(t, "keys of two slots are taken", func() error {
		if said := set(); said != "OK" {
			return errors.New(said)
		}
		return nil
	})
}

// finish ends the upgrade: from then on the cluster takes commands that are new.
func finish(t *testing.T, nodes []localcluster.Node, dir string) {
	t.Helper()
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Redis)
	}
	client := cluster.ClientOf(addrs...)
	defer client.Close()
	setbit := func() error {
		reply, err := client.Must("SETBIT", "bits", "1", "1")
		if err == nil {
			err = reply.Err()
		}
		return err
	}
	if err := setbit(); err == nil || !strings.Contains(err.Error(), "raftkv upgrade --finish") {
		t.Errorf("a new command before the upgrade has ended: %v", err)
	}
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte("set restored 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const singly = "key by key"
	if out := cluster.Must(t, "restore", keys, "--data", dir); !strings.Contains(out, singly) {
		t.Errorf("a restore before the upgrade has ended: %s", out)
	}
	cluster.Must(t, "upgrade", "--finish", "--data", dir)
	if out := cluster.Must(t, "restore", keys, "--data", dir); strings.Contains(out, singly) {
		t.Errorf("a restore when the upgrade has ended: %s", out)
	}
	if err := setbit(); err != nil {
		t.Errorf("a new command when the upgrade has ended: %v", err)
	}
}

func start(t *testing.T, c *localcluster.Cluster, id string) *localcluster.Process {
	t.Helper()
	p, err := c.Start(id)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func ready(t *testing.T, wait func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	if err := wait(ctx); err != nil {
		t.Fatal(err)
	}
}

// replace stops a node in order and starts it with another program.
func replace(t *testing.T, c *localcluster.Cluster, id string) {
	t.Helper()
	n, err := c.Node(id)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.StopThose([]*localcluster.Process{{Node: n}}, cluster.Patience); err != nil {
		t.Fatal(err)
	}
	p := start(t, c, id)
	ready(t, func(ctx context.Context) error { return c.WaitNode(ctx, p) })
}
