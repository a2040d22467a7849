package main

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

func TestAddressesOfCompare(t *testing.T) {
	t.Setenv("OLD_PASSWORD", "secret")
	for text, want := range map[string]string{
		"127.0.0.1:6001":                  "127.0.0.1:6001   false",
		"old:6380":                        "old:6380   false",
		"redis://me:p%40ss@[::1]":         "[::1]:6379 me p@ss false",
		"rediss://:$OLD_PASSWORD@old:1/":  "old:1  secret true",
		"redis://old:6379/3":              "refused",
		"http://old:6379":                 "refused",
		"redis://:secret@old:no-such-one": "refused",
	} {
		got := "refused"
		if how, addr, err := redisURL(text); err == nil {
			got = fmt.Sprintf("%s %s %s %v", addr, how.User, how.Password, how.TLS != nil)
		}
		if got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

func TestCompareSeesDeadlinesOfFields(t *testing.T) {
	var addrs []string
	var second *cluster.Conn
	do := func(line string) {
		t.Helper()
		if r, err := second.Do(strings.Fields(line)...); err != nil || r.Err() != nil {
			t.Fatalf("%.40s: %v, %v", line, r.Err(), err)
		}
	}
	var fields strings.Builder
	for i := range 2500 { // several pages
		fmt.Fprintf(&fields, " f%d v", i)
	}
	for range 2 {
		addrs = append(addrs, cluster.Start(t, cluster.Options{Nodes: 1, Standalone: true}).At("n1").Standalone)
		second = cluster.MustDial(t, addrs[len(addrs)-1])
		defer second.Close()
		for _, key := range []string{"same", "lost", "gained", "later"} {
			do("HSET " + key + fields.String())
			do("HEXPIREAT " + key + " 4000000000 FIELDS 2 f1 f2400")
		}
	}
	do("HPERSIST lost FIELDS 1 f2400")
	do("HEXPIRE gained 9000 FIELDS 2 f999 f7")
	do("HEXPIREAT later 4000009000 FIELDS 1 f1")
	r := want(t, exitFailure, []string{
		`field "f2400": expires at one server only`, `field "f7": expires at one server only`, `field "f1": times to live differ by 2h`,
	}, "compare", addrs[0], addrs[1])
	if strings.Contains(r.stdout, "same") {
		t.Errorf("equal deadlines differ:\n%s", r.stdout)
	}
}
