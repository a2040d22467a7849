package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"raftkv/shard"
	"raftkv/tests/cluster"
)

// fill sets the keys from key:from up to key:to.
func fill(t *testing.T, c *cluster.Cluster, from, to, size int) {
	t.Helper()
	client := c.Client()
	defer client.Close()
	for i := from; i < to; i++ {
		if _, err := client.Must("SET", fmt.Sprint("key:", i), strings.Repeat("x", size)); err != nil {
			t.Fatal(err)
		}
	}
}

// flipBit damages a text in the last file that matches a pattern.
func flipBit(t *testing.T, pattern, text string) {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	b, err := os.ReadFile(files[len(files)-1])
	if err == nil {
		b[bytes.Index(b, []byte(text))] ^= 1
		err = os.WriteFile(files[len(files)-1], b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// acceptLoss checks that --yes alone refuses, and runs the suggested command.
func acceptLoss(t *testing.T, dir, loss string, flags ...string) {
	t.Helper()
	out, err := cluster.Run(t, append([]string{"recover", "--data", dir, "--yes", "--force"}, flags...)...)
	if aside, _ := filepath.Glob(dir + "/before-recovery-*"); err == nil || len(aside) > 0 || !strings.Contains(out, loss) {
		t.Fatalf("want a refusal with %q: %v, %s", loss, err, out)
	}
	if out, err := exec.Command("sh", "-c", out[strings.LastIndex(out, "\n  "):]).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// wantKeys starts a recovered node, and checks which of the first keys it has.
func wantKeys(t *testing.T, dir string, count int, kept func(i int) bool) {
	t.Helper()
	redis, _ := serve(t, dir)
	client := cluster.ClientOf(redis)
	defer client.Close()
	for i := range count {
		if reply, err := client.Must("EXISTS", fmt.Sprint("key:", i)); err != nil || (reply.Int == 1) != kept(i) {
			t.Fatalf("EXISTS key:%d is %d; %v", i, reply.Int, err)
		}
	}
}

func TestHistoryReplacesDamagedSnapshot(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Flags: []string{"--enable-faults"}})
	dir, keys := c.At("n1").Dir, 0
	c.Eventually("a segment in the history", func() error {
		fill(t, c, keys, keys+100, 200_000)
		fill(t, c, keys+100, keys+200, 1)
		keys += 200
		cluster.Must(t, "fault", "compact", "n1", "1", "--data", c.Dir())
		_, err := os.Stat(dir + "/groups/1/history/wal")
		return err
	})
	c.Eventually("all compacted segments in the history", func() error { // they move in the background
		if live, _ := filepath.Glob(dir + "/groups/1/wal/*.wal"); len(live) != 1 {
			return fmt.Errorf("the log has the segments %v", live)
		}
		return nil
	})
	c.KillAll()
	snapshots, _ := filepath.Glob(dir + "/groups/1/snapshots/*/state.snap")
	for _, file := range snapshots {
		flipBit(t, file, "key:")
	}
	cluster.Must(t, "recover", "--data", dir, "--yes")
	wantKeys(t, dir, keys, func(int) bool { return true })
}

func TestDamagedEntryNeedsConsent(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	fill(t, c, 0, 100, 1)
	c.KillAll()
	dir := c.At("n1").Dir
	flipBit(t, dir+"/groups/1/wal/*.wal", "key:50")
	acceptLoss(t, dir, "at least 49 keys such as key:51")
	wantKeys(t, dir, 100, func(i int) bool { return i < 50 })
}

func TestMissingLastSegmentNeedsConsent(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	fill(t, c, 0, 20, 200_000) // more than the first segment takes
	c.KillAll()
	dir := c.At("n1").Dir
	removeSecondSegment(t, dir)
	for _, file := range []string{"wal/wal-meta.db", "raft.db"} {
		copied := t.TempDir()
		if err := errors.Join(os.CopyFS(copied, os.DirFS(dir)), os.Remove(copied+"/groups/1/"+file)); err != nil {
			t.Fatal(err)
		}
		if out := cluster.Must(t, "recover", "--data", copied); !strings.Contains(out, "may have lost writes") {
			t.Errorf("without %s: %s", file, out)
		}
	}
	acceptLoss(t, dir, "damaged files may have lost writes after")
	wantKeys(t, dir, 3, func(int) bool { return true })
}

func removeSecondSegment(t *testing.T, dir string) {
	t.Helper()
	segments, _ := filepath.Glob(dir + "/groups/1/wal/*.wal")
	if err := os.Remove(segments[1]); err != nil {
		t.Fatal(err)
	}
}

// The last writes are only on n3 and in the segment that n1 loses. The intact copy on n2 is newer than the rest of n1.
func TestLaggingCopyDoesNotHideAMissingSegment(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	cluster.RunWithRetries(t, "leader", "move", "--group", "1", "--to", "n2", "--data", c.Dir())
	fill(t, c, 0, 20, 200_000)
	cluster.Must(t, "node", "stop", "n2", "--data", c.Dir())
	fill(t, c, 20, 30, 1)
	c.KillAll()
	n1, n2, n3 := c.At("n1").Dir, c.At("n2").Dir, c.At("n3").Dir
	removeSecondSegment(t, n1)
	if out := cluster.Must(t, "recover", "--data", n1, "--also", n2+","+n3); strings.Contains(out, "LOST") {
		t.Errorf("two intact copies of three have every write: %s", out)
	}
	copyOfN2 := t.TempDir()
	if err := os.CopyFS(copyOfN2, os.DirFS(n2)); err != nil {
		t.Fatal(err)
	}
	acceptLoss(t, n1, "damaged files may have lost writes after", "--also", n2+","+copyOfN2)
}

func TestDamagedEndOfBoltNeedsConsent(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Flags: []string{"--log-store=boltdb"}})
	fill(t, c, 0, 10, 1)
	c.KillAll()
	dir := c.At("n1").Dir
	file := dir + "/groups/1/log.db"
	b, err := os.ReadFile(file)
	if err := errors.Join(err, os.WriteFile(file, bytes.ReplaceAll(b, []byte("key:9"), []byte("key:?")), 0o600)); err != nil {
		t.Fatal(err)
	}
	acceptLoss(t, dir, "damaged files")
	t.Setenv("RAFTKV_LOG_STORE", "boltdb")
	wantKeys(t, dir, 10, func(i int) bool { return i < 9 })
}

// n1 sees slots leave group 1, but only the beginning of their arrival in group 2.
func TestHalfMovedSlotsNeedConsent(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 2, Flags: []string{"--enable-faults"}})
	run := func(line string) string {
		return cluster.RunWithRetries(t, append(strings.Fields(line), "--data", c.Dir())...)
	}
	dir := c.At("n1").Dir
	awaitEntry := func(group, word string) {
		c.Eventually(word+" in the log of n1", func() error {
			files, _ := filepath.Glob(dir + "/groups/" + group + "/wal/*.wal")
			return exec.Command("grep", append([]string{"-qaF", word}, files...)...).Run()
		})
	}
	run("balance off")
	fill(t, c, 0, 100, 1)
	run("leader move --group 2 --to n2")
	stop := strings.Fields(run("fault stop-at migration-copy"))[0]
	run("slots move --slots 0-2000 --to 2 --wait=false")
	awaitEntry("2", "INSTALL")
	run("fault discard entries to n1 group 2")
	run("fault heal " + stop)
	awaitEntry("1", "DELETE")
	c.KillAll()
	acceptLoss(t, dir, "slots 0-2000: they were moving, and only 0 keys had arrived")
	wantKeys(t, dir, 100, func(i int) bool { return shard.Slot(fmt.Append(nil, "key:", i)) > 2000 })
}

func TestRecoverObeysSignals(t *testing.T) {
	dir := sample(t)
	// The command cannot get past the second folder before this test closes the pipe.
	pipe := filepath.Join(dir, "n2", "node.json")
	identity, err := os.ReadFile(pipe)
	if err := errors.Join(err, os.Remove(pipe), syscall.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	command := cluster.StartCommand(t, "recover", "--data", dir+"/n1", "--also", dir+"/n2", "--yes", "--force")
	var writer *os.File
	cluster.Eventually(t, "the command to read", func() (err error) {
		writer, err = os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		return err
	})
	command.Signal(syscall.SIGTERM)
	writer.Write(identity)
	writer.Close()
	out, err := command.Wait()
	if aside, _ := filepath.Glob(dir + "/n1/before-recovery-*"); err == nil || len(aside) > 0 {
		t.Errorf("%v, %s", err, out)
	}
}
