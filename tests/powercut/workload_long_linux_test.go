//go:build long

package powercut

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/tests/cluster"
)

// setup is a cluster. The workload gets it in the variable asWorkload.
type setup struct {
	Program, Data, Marks string
	Nodes, Port          int
	Flags                []string
}

const asWorkload = "POWERCUT_WORKLOAD"

func (s setup) raftkv(args ...string) error {
	if out, err := exec.Command(s.Program, append(args, "--data", s.Data)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", args, err, out)
	}
	return nil
}

// portsOfAKind leaves room for a node that is added.
const portsOfAKind = 4

func (s setup) addr(kind int) string { return fmt.Sprint("127.0.0.1:", s.Port+kind*portsOfAKind) }

func (s setup) up() error {
	args := append([]string{"up", "--detach"}, s.Flags...)
	if s.Nodes != 3 { // otherwise the folder may have four by now
		args = append(args, fmt.Sprint("--nodes=", s.Nodes))
	}
	for i, kind := range []string{"standalone", "http", "redis", "peer"} {
		args = append(args, fmt.Sprintf("--%s-port=%d", kind, s.Port+i*portsOfAKind))
	}
	return s.raftkv(args...)
}

// keysOf returns the keys of a write. Some writes span all groups.
func keysOf(write int) []string {
	if write%7 == 0 {
		return []string{fmt.Sprint(write, "{a}"), fmt.Sprint(write, "{b}"), fmt.Sprint(write, "{c}")}
	}
	return []string{fmt.Sprint(write)}
}

// largeWrites come first, and fill the first segments of the logs.
const largeWrites = 30

func valueOf(write int) string {
	value := make([]byte, []int{16, 200, 1500, 6000}[write%4])
	if write < largeWrites {
		value = make([]byte, 150_000)
	}
	rand.NewChaCha8([32]byte{byte(write), byte(write >> 8)}).Read(value)
	return string(value)
}

// workload runs under strace. Its marks are system calls too, so the trace orders them with those of the nodes.
type workload struct {
	setup
	marks      *os.File
	writes     atomic.Int64
	singleKeys atomic.Bool
	errs       []error
}

func (w *workload) mark(kind string, value any) { fmt.Fprint(w.marks, kind, " ", value) }

func (w *workload) write(count int) {
	for range count {
		write, command := int(w.writes.Add(1)), []string{"MSET"}
		if w.singleKeys.Load() && len(keysOf(write)) > 1 {
			continue
		}
		for _, key := range keysOf(write) {
			command = append(command, key, valueOf(write))
		}
		w.mark("sent", write)
		if reply, err := cluster.DoAt(w.addr(0), command...); err == nil && reply.Err() == nil {
			w.mark("acknowledged", write)
		}
	}
}

func (w *workload) do(lines ...string) {
	for _, line := range lines {
		w.errs = append(w.errs, w.raftkv(strings.Fields(line)...))
	}
}

// compact awaits each compaction's log line, because under strace it takes longer than `raftkv fault` waits.
func (w *workload) compact(nodes ...string) {
	const done = "the log is compacted"
	for _, node := range nodes {
		before := w.countText(node+"/log", done)
		if err := w.raftkv("fault", "compact", node); err != nil && !strings.Contains(err.Error(), "has not confirmed compact") {
			w.errs = append(w.errs, err)
			return
		}
		w.awaitText(node+"/log", done, before+1)
	}
}

// countText counts a text in the files below a folder of the cluster.
func (w *workload) countText(dir, text string) int {
	matches, _ := exec.Command("grep", "-rhoaF", text, filepath.Join(w.Data, dir)).Output() // it fails without a match
	return strings.Count(string(matches), text)
}

func (w *workload) awaitText(dir, text string, count int) {
	w.await(fmt.Sprintf("occurrence %d of %q in %s", count, text, dir), func() bool { return w.countText(dir, text) >= count })
}

// await includes the cluster's events in its error, because the test deletes the logs.
func (w *workload) await(condition string, holds func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	for !holds() {
		if ctx.Err() != nil {
			events, err := exec.Command(w.Program, "events", "--data", w.Data).CombinedOutput()
			w.errs = append(w.errs, fmt.Errorf("timeout while waiting for %s; events:\n%s", condition, events), err)
			return
		}
		timing.Pause(ctx, 100*time.Millisecond)
	}
}

func runWorkload(encoded string) (err error) {
	w := new(workload)
	if err := json.Unmarshal([]byte(encoded), &w.setup); err != nil {
		return err
	}
	if w.marks, err = os.Create(w.Marks); err != nil {
		return err
	}
	w.mark("phase", "start")
	if err := w.up(); err != nil {
		return err
	}
	stopWriting := timing.Background(context.Background(), func(ctx context.Context) {
		for ctx.Err() == nil {
			w.write(1)
			timing.Pause(ctx, 300*time.Millisecond)
		}
	})
	w.mark("phase", "rotation")
	w.write(largeWrites)
	if w.Nodes > 1 {
		w.replicate()
	}
	stopWriting()
	w.mark("phase", "stop")
	w.do("down")
	return errors.Join(w.errs...)
}

func (w *workload) replicate() {
	w.mark("phase", "snapshot")
	for range 3 {
		w.write(40)
		w.compact("n1", "n2", "n3")
	}
	w.mark("phase", "install")
	w.do("node stop n3")
	w.write(250)
	w.compact("n1", "n2")
	w.do("node start n3")

	w.mark("phase", "truncation")
	w.truncate()

	w.pipeline()

	w.mark("phase", "move")
	w.do("slots move --slots 3000-3600 --to 2")
	w.mark("phase", "members")
	w.do("node add", "node drain n2 --wait")
}

// truncate makes n2 discard the end of its log of group 1. For that n2 must lead until it has appended an entry, and another leader must
// commit before n2 returns: with the longest log it could win again.
func (w *workload) truncate() {
	w.do("balance off", "leader move --group 1 --to n2", "fault discard entries from n2 group 1")
	var lost sync.WaitGroup
	lost.Go(func() { cluster.DoAt(w.addr(0), "SET", "lost{b}", "1") })
	w.awaitText("n2/groups/1", "lost{b}", 1)
	w.do("fault isolate n2")
	w.write(20)
	w.await("a commit of group 1 without n2", func() bool {
		reply, err := cluster.DoAt(w.addr(0), "DEL", "absent{b}")
		return err == nil && reply.Err() == nil
	})
	w.do("fault heal")
	lost.Wait()
	w.awaitText("n2/log", "clearing log suffix", 1)
	w.do("balance on")
}

// pipeline writes between distant nodes, so that entries overlap. n1's disk is slower than the gap between them: several entries are
// unsynced in the group that it leads, and it merges appends in the others.
func (w *workload) pipeline() {
	w.do("balance off", "leader move --group 1 --to n1", "leader move --group 2 --to n2", "fault delay 30ms", "fault slow-fsync n1 30ms")
	w.mark("phase", "pipeline")
	w.singleKeys.Store(true) // a transaction's steps are not pipelined
	defer w.singleKeys.Store(false)
	for _, kind := range []string{"entry", "merged_append", "unsynced"} {
		w.await("a pipelined "+kind, func() bool {
			var clients sync.WaitGroup
			for range 16 {
				clients.Go(func() { w.write(5) })
			}
			clients.Wait()
			return w.hasMetric(`raftkv_pipelined_total\{.*kind="` + kind + `".*\} \d\d`)
		})
	}
	w.do("fault heal", "balance on")
}

func (w *workload) hasMetric(pattern string) bool {
	response, err := http.Get("http://" + w.addr(1) + "/metrics")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return err == nil && regexp.MustCompile(pattern).Match(text)
}
