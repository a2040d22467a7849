//go:build long

package backup

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
	"raftkv/tests/realredis"
)

// redis is a redis-server that has an append-only file.
type redis struct {
	*realredis.Conn
	addr, dir, socket string
}

func startRedis(t *testing.T) *redis {
	port, dir := strconv.Itoa(cluster.FreePorts(t, 1)), t.TempDir()
	socket := realredis.Start(t, "--bind", "127.0.0.1", "--port", port, "--dir", dir, "--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "yes")
	return &redis{realredis.Dial(t, socket), "127.0.0.1:" + port, dir, socket}
}

// forms are commands with placeholders: K is a key of the type that the letter after it names, W a word, N a
// number, I a small index, D a database, and T a time to live in seconds.
var forms = strings.Split(`SET Ks W;SET Ks W EX T;APPEND Ks W;INCRBY Kn N;INCRBYFLOAT Kn 0.5;SETRANGE Ks I W;SETBIT Ks N 1;GETDEL Ks;MSET Ks W Ks W;`+
	`RPUSH Kl W W W;LPUSH Kl W;LPOP Kl;LSET Kl I W;LREM Kl 1 W;LMOVE Kl Kl LEFT RIGHT;BLPOP Kl 0.001;SORT Kl ALPHA STORE Kl;`+
	`HSET Kh W W W W;HDEL Kh W;HINCRBY Kh n N;SADD Kt W W N;SREM Kt W;SMOVE Kt Kt W;SUNIONSTORE Kt Kt Kt;`+
	`ZADD Kz N W N W;ZINCRBY Kz 1.5 W;ZPOPMIN Kz;ZUNIONSTORE Kz 2 Kz Kz;GEOADD Kg I I W;PFADD Kp W W;`+
	`XADD Kx MAXLEN 9 AUTO W W;XADD Kx AUTO W W;XGROUP CREATE Kx g 0 MKSTREAM;XREADGROUP GROUP g W COUNT 2 STREAMS Kx >;XDEL Kx RECENT;XACK Kx g RECENT;`+
	`EXPIRE Kl T;EXPIRE Kh T;PERSIST Kl;DEL Kz;RENAME Kh Kh;COPY Kl Kl DB D REPLACE;MOVE Kt D;SELECT D`, ";")

// writeRandomly sends random commands, some in transactions, and returns those that have not failed as lines.
func (r *redis) writeRandomly(random *rand.Rand, from, to int) (lines []byte) {
	for step := from; step < to; step++ {
		words := strings.Fields(forms[random.IntN(len(forms))])
		for i, w := range words {
			if len(w) == 2 && w[0] == 'K' {
				words[i] = fmt.Sprint(w[1:], random.IntN(3))
			} else if value, ok := map[string]any{
				"W": fmt.Sprintf("w \xff%d", random.IntN(30)), "N": random.IntN(1000), "I": random.IntN(5), "D": random.IntN(3),
				"T": 1000 + random.IntN(1000), "AUTO": step + 1, "RECENT": step - random.IntN(150),
			}[w]; ok {
				words[i] = fmt.Sprint(value)
			}
		}
		var reply string
		if step%10 == 0 {
			r.DoWords("MULTI")
			r.DoWords("INCR", "transactions")
			r.DoWords(words...)
			reply = r.DoWords("EXEC")
			lines = append(lines, "incr transactions\r\n"...)
		} else {
			reply = r.DoWords(words...)
		}
		if reply[0] != '-' && !strings.Contains(reply, "\n-ERR") && !strings.Contains(reply, "\n-NOGROUP") && !strings.Contains(reply, "\n-BUSYGROUP") {
			lines = append(lines, strings.Trim(fmt.Sprintf("%q", words), "[]")+"\r\n"...)
		}
	}
	return lines
}

// writeLarge adds collections of several chunks, with their elements out of order and repeated.
func (r *redis) writeLarge(random *rand.Rand) (lines []byte) {
	for range 30 {
		for _, words := range [][]string{{"RPUSH", "list"}, {"SADD", "set"}, {"HSET", "hash"}, {"ZADD", "zset"}} {
			for range 100 {
				if words[0] == "HSET" || words[0] == "ZADD" {
					words = append(words, strconv.Itoa(random.IntN(3000)))
				}
				words = append(words, fmt.Sprintf("%060d", random.IntN(3000)))
			}
			r.DoWords(words...)
			lines = append(lines, strings.Join(words, " ")+"\n"...)
		}
	}
	return lines
}

// rewrite makes a new base file.
func (r *redis) rewrite(t *testing.T, preamble string) {
	r.DoWords("CONFIG", "SET", "aof-use-rdb-preamble", preamble)
	r.DoWords("BGREWRITEAOF")
	cluster.Eventually(t, "Redis has rewritten its file", func() error {
		if info := r.DoWords("INFO", "persistence"); !strings.Contains(info, "aof_rewrite_in_progress:0") || !strings.Contains(info, "aof_rewrite_scheduled:0") {
			return fmt.Errorf("%s", info)
		}
		return nil
	})
}

// joined returns the files that match some patterns as one, which is the append-only file of Redis 6.
func joined(t *testing.T, patterns ...string) (all []byte) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern)
		if len(paths) == 0 {
			t.Fatalf("there is no %s", pattern)
		}
		b, err := os.ReadFile(paths[len(paths)-1])
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	return all
}

// A real Redis writes random data in each of its formats. After a restore the cluster has the same keys, and so has a
// second Redis that gets the cluster's backup as commands.
func TestRestoreLikeRedis(t *testing.T) {
	c, r := cluster.Start(t, cluster.Options{Nodes: 1, Standalone: true}), startRedis(t)
	n, random := c.At("n1"), rand.New(rand.NewPCG(1, 2))
	client := cluster.ClientOf(n.Redis)
	defer client.Close()
	restore := func(format, path string) {
		t.Helper()
		if _, err := client.Must("FLUSHALL"); err != nil {
			t.Fatal(err)
		}
		cluster.Must(t, "restore", path, "--addr", n.HTTP)
		if out, err := cluster.Run(t, "compare", r.addr, n.Standalone, "--ttl-slack", "10m"); err != nil {
			t.Errorf("%s: %v\n%s", format, err, out)
		}
	}
	file := func(contents []byte) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, contents, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	folder := filepath.Join(r.dir, "appendonlydir")

	lines := append(r.writeLarge(random), r.writeRandomly(random, 0, 1500)...)
	restore("lines", file(append([]byte("\xef\xbb\xbf# random data\n\n"), lines...)))
	restore("plain append-only file", file(joined(t, folder+"/*.incr.aof")))

	r.rewrite(t, "yes")
	r.writeRandomly(random, 1500, 2500)
	restore("folder", folder)
	restore("append-only file with a preamble", file(joined(t, folder+"/*.base.rdb", folder+"/*.incr.aof")))

	r.DoWords("SAVE")
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	w.Write(joined(t, r.dir+"/dump.rdb"))
	w.Close()
	restore("RDB file in gzip", file(zipped.Bytes()))

	commands, back := filepath.Join(t.TempDir(), "commands"), startRedis(t)
	cluster.Must(t, "backup", commands, "--format", "resp", "--addr", n.HTTP)
	back.pipe(t, commands)
	if out, err := cluster.Run(t, "compare", r.addr, back.addr); err != nil {
		t.Errorf("back in Redis: %v\n%s", err, out)
	}
	restore("--format resp", commands)

	// Redis's own rewrite into commands loses pending entries that were deleted, so it has to load the file, too.
	r.rewrite(t, "no")
	r.DoWords("DEBUG", "LOADAOF")
	restore("manifest with a base of commands", filepath.Join(folder, "appendonly.aof.manifest"))
}

func (r *redis) pipe(t *testing.T, path string) {
	t.Helper()
	cli := exec.CommandContext(cluster.Patient(t), "redis-cli", "-s", r.socket, "--pipe")
	cli.Stdin = bytes.NewReader(joined(t, path))
	if out, err := cli.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// A key that cannot come back stays as it was, all others are restored, and the exit code says so.
func TestKeysThatStayOut(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 2, Flags: []string{"--max-value", "100kb"}})
	client, addr := cluster.ClientOf(c.At("n1").Redis), c.At("n1").HTTP
	defer client.Close()
	is := func(want string, words ...string) {
		t.Helper()
		if reply, err := client.Must(words...); err != nil || !strings.Contains(reply.String(), want) {
			t.Errorf("%q: %s, %v; want %s", words, reply, err, want)
		}
	}
	path := filepath.Join(t.TempDir(), "commands")
	many := strings.Repeat("RPUSH list "+strings.Repeat("x", 100)+"\n", 3000)
	for text, says := range map[string]string{
		many + "RPUSH list " + strings.Repeat("y", 110<<10) + "\n" + many: `rejected 1 key, such as "list"`,
		"FUNCTION LOAD \"#!lua name=lib\"\n":                              "Redis functions are not supported",
	} {
		is("OK", "MSET", "list", "old")
		is("OK", "MSET", "other", "old")
		if err := os.WriteFile(path, []byte(text+"SET other new\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		refused(t, says, "restore", path, "--replace", "--addr", addr)
		is("old", "GET", "list")
		is("new", "GET", "other")
	}

	begun := filepath.Join(t.TempDir(), "data")
	t.Cleanup(func() { cluster.Must(t, "down", "--data", begun) })
	if err := os.WriteFile(path, []byte("SET a 1\nFUNCTION LOAD \"#!lua name=lib\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, "but the restore is incomplete: ", "up", "--detach", "--data", begun, "--nodes", "1", "--groups", "2", "--ports", "auto",
		"--min-free", "1mb", "--restore", path)

	// A large collection that has expired since the backup stays away.
	at := time.Now().Add(time.Hour).UnixMilli()
	if err := os.WriteFile(path, fmt.Appendf(nil, "%sPEXPIREAT list %d\n", many, at), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster.Must(t, "restore", path, "--replace", "--addr", addr)
	cluster.Must(t, "backup", path, "--format", "resp", "--addr", addr)
	expired := bytes.ReplaceAll(joined(t, path), strconv.AppendInt(nil, at, 10), strconv.AppendInt(nil, at-2*time.Hour.Milliseconds(), 10))
	if err := os.WriteFile(path, expired, 0o600); err != nil {
		t.Fatal(err)
	}
	r := startRedis(t)
	r.pipe(t, path)
	if got := r.DoWords("EXISTS", "list", "other"); got != ":1\r\n" {
		t.Errorf("of the expired list and another key Redis has %q", got)
	}
}
