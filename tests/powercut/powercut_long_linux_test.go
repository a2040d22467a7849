//go:build long

// Package powercut records the system calls of a real cluster with strace, and starts it from the files that a loss of power on
// all nodes could have left. It tests the real log stores against a model of a disk, and neither a kernel nor a drive.
package powercut

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
	"raftkv/tests/seeded"
)

var cutCount = flag.Int("cuts", 16, "how many cuts to try for each log store")

func TestMain(m *testing.M) {
	encoded := os.Getenv(asWorkload)
	if encoded == "" {
		cluster.Main(m)
	} else if err := runWorkload(encoded); err != nil {
		log.Fatal(err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type mark struct {
	at          int
	kind, value string
}

type recording struct {
	setup
	disk  *disk
	marks []mark
}

func record(t *testing.T, nodes int, flags ...string) *recording {
	work, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	live, trace := filepath.Join(work, "live"), filepath.Join(work, "trace")
	must(t, os.Mkdir(live, 0o700))
	r := &recording{setup: setup{
		cluster.Binary(t), filepath.Join(live, "data"), filepath.Join(work, "marks"), nodes, cluster.FreePorts(t, 4*portsOfAKind), flags,
	}}
	encoded, err := json.Marshal(r.setup)
	must(t, err)
	strace := exec.Command("strace", slices.Concat(straceFlags, []string{"-o", trace, os.Args[0]})...)
	strace.Env, strace.Stderr = append(os.Environ(), asWorkload+"="+string(encoded)), t.Output()
	must(t, strace.Run())
	calls := readTrace(t, trace)
	for _, c := range calls {
		if paths, _ := c.paths(); c.name == "write" && slices.Contains(paths, r.Marks) {
			kind, value, _ := strings.Cut(c.quoted[0], " ")
			r.marks = append(r.marks, mark{c.ended, kind, value})
		}
	}
	r.disk = newDisk(live, calls)
	whole := cut{at: never, loses: losesNothing}.build(t, r.disk)
	if out, err := exec.Command("diff", "-rq", "-xlog", "-xconsole.log", "-xapplying", whole, live).CombinedOutput(); err != nil {
		t.Fatalf("the model has missed a change: %v\n%s", err, out)
	}
	return r
}

// marked returns the values of the marks of a kind before a line.
func (r *recording) marked(kind string, before int) (values []string) {
	for _, m := range r.marks {
		if m.kind == kind && m.at < before {
			values = append(values, m.value)
		}
	}
	return values
}

var numbersInPaths = regexp.MustCompile(`\d[-\da-fT]*`)

// pickFlush returns a flush of a phase. All kinds of files are equally likely, although most flushes are the log's.
func (r *recording) pickFlush(t *testing.T, phase int, rnd *rand.Rand) flush {
	kinds := map[string][]flush{}
	for _, f := range r.disk.flushes {
		if len(r.marked("phase", f.ended)) == phase+1 {
			kind := numbersInPaths.ReplaceAllString(f.path, "N")
			kinds[kind] = append(kinds[kind], f)
		}
	}
	if len(kinds) == 0 {
		t.Fatal("the phase has no flush")
	}
	flushes := kinds[slices.Sorted(maps.Keys(kinds))[rnd.IntN(len(kinds))]]
	return flushes[rnd.IntN(len(flushes))]
}

// restart starts the cluster after a cut, and returns the writes that are lost or partial.
func (r *recording) restart(t *testing.T, c cut) (after setup, wrong []string) {
	after = r.setup
	after.Data = filepath.Join(c.build(t, r.disk), "data")
	must(t, after.up())
	t.Cleanup(func() { must(t, after.raftkv("down")) })
	acknowledged := r.marked("acknowledged", c.at)
	for _, write := range r.marked("sent", c.at) {
		values := after.do(t, append([]string{"MGET"}, keysOf(atoi(write))...)...).Elems
		want := valueOf(atoi(write))
		if len(values[0].Str) == 0 && !slices.Contains(acknowledged, write) {
			want = ""
		}
		if slices.ContainsFunc(values, func(v kv.Reply) bool { return string(v.Str) != want }) {
			wrong = append(wrong, write)
		}
	}
	t.Logf("%d writes were acknowledged", len(acknowledged))
	return after, wrong
}

func (s setup) do(t *testing.T, command ...string) (reply kv.Reply) {
	cluster.Eventually(t, command[0], func() (err error) {
		reply, err = cluster.DoAt(s.addr(0), command...)
		return errors.Join(err, reply.Err())
	})
	return reply
}

var complaints = regexp.MustCompile(`.*(damaged|panic|are missing).*`)

// wantHealthy keeps a majority from hiding the trouble of one replica.
func (s setup) wantHealthy(t *testing.T) {
	s.do(t, "MSET", "{a}", "1", "{b}", "1", "{c}", "1")
	cluster.Eventually(t, "all replicas are up to date", func() error {
		status, err := cluster.StatusOf(s.addr(1))
		for _, g := range status.Groups {
			if slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Applied != g.Replicas[0].Applied }) {
				return fmt.Errorf("%+v", g)
			}
		}
		return err
	})
	for _, pattern := range []string{"n*/log/node.jsonl", "n*/console.log"} {
		logs, err := diskfile.Glob(s.Data, pattern)
		must(t, err)
		for _, path := range logs {
			text, err := os.ReadFile(path)
			must(t, err)
			if line := complaints.Find(text); line != nil {
				t.Errorf("%s: %s", path, line)
			}
		}
	}
}

// wantDurableFolders checks that the folders of a replica are durable before any flush in them. Other files may refer to
// flushed ones, and random cuts seldom hit this moment.
func (r *recording) wantDurableFolders(t *testing.T) {
	checked := 0
	for _, ch := range r.disk.renames {
		for _, n := range ch.names {
			if n.target == nil || !slices.Contains([]string{"wal", "snapshots", "history"}, n.base) {
				continue
			}
			checked++
			if i := slices.IndexFunc(r.disk.flushes, func(f flush) bool { return f.node == n.target && f.ended < ch.durable }); i >= 0 {
				t.Errorf("%s is flushed before its parent", r.disk.flushes[i].path)
			}
		}
	}
	if checked == 0 {
		t.Error("no replica has made a folder")
	}
}

func TestPowerCutsLoseNothing(t *testing.T) {
	rnd := seeded.Rand(t)
	for _, store := range []string{"wal", "boltdb"} {
		t.Run(store, func(t *testing.T) {
			r := record(t, 3, "--log-store="+store)
			if n := len(r.marked("acknowledged", never)); n < 300 {
				t.Fatalf("only %d writes were acknowledged", n)
			}
			r.wantDurableFolders(t)
			phases := r.marked("phase", never)
			for i := range *cutCount {
				t.Run(phases[i%len(phases)], func(t *testing.T) {
					f := r.pickFlush(t, i%len(phases), rnd)
					c := cut{f.ended, losses[rnd.IntN(len(losses))], rnd}
					t.Logf("a cut in the flush of %s loses %s", strings.TrimPrefix(f.path, r.disk.path), c.loses)
					after, wrong := r.restart(t, c)
					if wrong != nil {
						t.Fatalf("the writes %v are lost or partial", wrong)
					}
					after.wantHealthy(t)
				})
			}
		})
	}
}

// The control: the same check must fail if the log is not flushed.
func TestPowerCutLosesWritesWithoutFlushes(t *testing.T) {
	r := record(t, 1, "--unsafe=no-fsync")
	// The newest write may have ended a segment, and that is always flushed.
	lost := 0
	for _, m := range r.marks[len(r.marks)-8:] {
		if m.kind == "acknowledged" {
			t.Run(m.value, func(t *testing.T) {
				_, wrong := r.restart(t, cut{m.at + 1, losesAll, seeded.Rand(t)})
				lost += len(wrong)
			})
		}
	}
	if lost == 0 {
		t.Error("no write was lost")
	}
}
