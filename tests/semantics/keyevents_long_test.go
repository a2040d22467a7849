//go:build long

package semantics

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

// sameEvents expects subscribers of both to hear the same of what happens to keys.
func sameEvents(t *testing.T, raftkv, redis string) {
	p, heard := connect(t, raftkv, redis, "2"), connect(t, raftkv, redis, "2")
	must := func(line string) {
		t.Helper()
		args, err := words(line)
		if err == nil {
			_, err = p.do(args)
		}
		if err != nil {
			t.Fatal(line, err)
		}
	}
	must("CONFIG SET notify-keyspace-events KEA")
	defer must(`CONFIG SET notify-keyspace-events ""`)
	if _, err := heard.do([]string{"PSUBSCRIBE", "__key*__:*"}); err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(`
		SET {e}a 1
		SET {e}a 1 EX 100
		SET {e}a 1 KEEPTTL
		SET {e}a 1 XX GET
		SET {e}a 1 NX
		SETNX {e}a 1
		SETEX {e}b 100 1
		GETSET {e}b 2
		GET {e}a
		INCR {e}a
		DECRBY {e}a 3
		INCRBYFLOAT {e}a 0.5
		APPEND {e}a x
		SETRANGE {e}a 1 yy
		SETBIT {e}c 7 1
		BITFIELD {e}c SET u8 0 1
		BITOP NOT {e}d {e}c
		BITOP AND {e}d {e}none
		PFADD {e}h 1 2
		PFMERGE {e}h2 {e}h
		EXPIRE {e}a 100
		PERSIST {e}a
		PERSIST {e}a
		GETEX {e}a EX 100
		GETEX {e}a PERSIST
		GETEX {e}a
		EXPIRE {e}c -1
		MSET {e}x 1 {e}y 2
		RENAME {e}x {e}z
		RENAMENX {e}z {e}y
		COPY {e}y {e}z REPLACE
		DEL {e}y {e}none {e}z
		UNLINK {e}b
		GETDEL {e}a
		MULTI
		SET {e}a 1
		INCR {e}a
		EXEC
		SET {e}gone 1 PX 20`, "\n") {
		if line = strings.TrimSpace(line); line != "" {
			must(line)
		}
	}
	// Reading up to an event is how the test waits for it.
	hear := func(c *raw, last string) string {
		var all bytes.Buffer
		for !strings.Contains(all.String(), last) {
			c.nc.SetDeadline(time.Now().Add(cluster.Patience))
			if err := c.copyReply(&all); err != nil {
				t.Fatalf("%v after %q", err, all.String())
			}
		}
		return all.String()
	}
	const last = "__keyevent@0__:expired\r\n$7\r\n{e}gone\r\n"
	got, want := strings.Split(hear(heard.raftkv, last), "*4\r\n"), strings.Split(hear(heard.redis, last), "*4\r\n")
	for i := range want {
		if i >= len(got) || got[i] != want[i] {
			t.Fatalf("event %d:\n  raftkv %q\n  redis  %q", i, got[min(i, len(got)-1):], want[i:])
		}
	}
}
