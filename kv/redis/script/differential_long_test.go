//go:build long

package script

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
)

// Every paragraph of testdata/*.lua is a script that must answer what it answers in
// redis-server, in both versions of the protocol. It gets two keys and four arguments. The
// keys keep what earlier scripts left in them.
func TestScriptsLikeRedis(t *testing.T) {
	redis := startRedis(t)
	files, err := filepath.Glob("testdata/*.lua")
	if err != nil || len(files) == 0 {
		t.Fatal("no testdata: ", err)
	}
	for _, version := range []int{2, 3} {
		redis.do("HELLO", fmt.Sprint(version))
		for _, file := range files {
			t.Run(fmt.Sprintf("RESP%d/%s", version, filepath.Base(file)), func(t *testing.T) {
				redis.t = t
				text, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				redis.do("FLUSHALL")
				here := newLocal()
				for _, script := range strings.Split(string(text), "\n\n") {
					compare(t, redis, here, version, strings.Trim(script, "\n"), "2", "{t}a", "{t}b", "one", "2", "3.5", "")
				}
			})
		}
	}
}

func compare(t testing.TB, redis *redisConn, here *local, version int, script string, args ...string) {
	t.Helper()
	theirs := redis.do(append([]string{"EVAL", script}, args...)...)
	ours := here.eval(script, args...)
	if a, b := wire(ours, version), wire(theirs, version); a != b {
		t.Errorf("%s\n  raftkv %.400q\n  redis  %.400q", script, a, b)
	}
}

func wire(r kv.Reply, version int) string { return string(resp.AppendReply(nil, &r, version)) }
