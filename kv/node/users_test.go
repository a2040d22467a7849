package node

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/security/password"
	"raftkv/tests/cluster"
)

// redisReply sends lines on a connection of their own and returns the first line of the last answer.
func redisReply(t *testing.T, addr string, lines ...string) string {
	t.Helper()
	c, err := nettest.Memory.Dial(t.Context(), addr)
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	r, answer := bufio.NewReader(c), ""
	for _, line := range lines {
		fmt.Fprintf(c, "%s\r\n", line)
		if answer, err = r.ReadString('\n'); err != nil {
			return err.Error()
		}
	}
	return strings.TrimSpace(answer)
}

func wantReply(t *testing.T, want, addr string, lines ...string) {
	t.Helper()
	cluster.Eventually(t, lines[len(lines)-1]+" to say "+want, func() error {
		if got := redisReply(t, addr, lines...); !strings.HasPrefix(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// A user who is made at one node gets in at the other, by Redis and HTTP, and after a restart.
func TestUsersAreTheClusters(t *testing.T) { inVirtualTime(t, testUsersAreTheClusters) }

func testUsersAreTheClusters(t *testing.T) {
	c := newNodes(t)
	file := filepath.Join(t.TempDir(), "password")
	write := func(lines string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("boss\n")
	c.edit = func(config *Config) {
		var err error
		if config.Passwords, err = password.Open(file); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	first, second := c.open(1, t.TempDir()), c.open(2, dir)
	wantReply(t, "+OK", second.config.Redis, "AUTH boss", "ACL SETUSER app on >one ~app:* +@read")
	wantReply(t, "-NOPERM", first.config.Redis, "AUTH app one", "SET app:1 x")
	request, err := http.NewRequest(http.MethodDelete, "http://"+first.config.HTTP+"/v1/kv/app:1", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.SetBasicAuth("app", "one")
	response, err := httpClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusForbidden {
		t.Errorf("a reader deletes a key over HTTP: %s", response.Status)
	}

	// The password changes while clients work.
	write("chief\nboss\n")
	wantReply(t, "+OK", first.config.Redis, "AUTH chief")
	wantReply(t, "+OK", first.config.Redis, "AUTH boss")
	write("")
	cluster.Eventually(t, "the node to tell of the empty file", func() error {
		if says := first.Problem(); !strings.Contains(says, "previous passwords stay valid") || !strings.Contains(says, "is empty") {
			return errors.New(says)
		}
		return nil
	})
	write("chief\n")
	wantReply(t, "-WRONGPASS", first.config.Redis, "AUTH boss")
	cluster.Eventually(t, "the second node's folder to know the new password", func() error {
		id, err := datadir.ReadIdentity(dir)
		if err == nil {
			err = id.Protection.Check(datadir.SecurityFlags{Passwords: []string{"chief"}})
		}
		if err == nil && len(id.Protection.Passwords) != 1 {
			err = fmt.Errorf("%d passwords", len(id.Protection.Passwords))
		}
		return err
	})
	c.stop(second)
	second = c.open(2, dir)
	wantReply(t, "+OK", second.config.Redis, "AUTH app one")
}

// Users who choose the same client id neither get each other's replies nor use up each other's sequence numbers.
func TestUsersShareNoSession(t *testing.T) { inVirtualTime(t, testUsersShareNoSession) }

func testUsersShareNoSession(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Passwords = password.Fixed("boss") }
	addr := c.open(1, t.TempDir()).config.Redis
	wantReply(t, "+OK", addr, "AUTH boss", "ACL SETUSER shop on >one ~shop:* +@write -@dangerous")
	wantReply(t, ":41", addr, "AUTH boss", "RAFTKV.ONCE token web-1 1 INCRBY token 41")
	for _, x := range []struct{ login, command, want string }{
		{"shop one", "RAFTKV.ONCE shop:{token} web-1 1 INCR shop:{token}", ":1"},
		{"shop one", "RAFTKV.ONCE shop:{token} web-1 1@default INCR shop:{token}", "-ERR"},
		{"shop one", "RAFTKV.ONCE shop:{token} web-1 2 INCR shop:{token}", ":2"},
		{"shop one", "RAFTKV.ONCE shop:{token} web-1 2 INCR shop:{token}", ":2"},
		{"boss", "RAFTKV.ONCE token web-1 2 INCR token", ":42"},
		{"shop one", "KEYS shop:*", "-NOPERM"},
	} {
		if got := redisReply(t, addr, "AUTH "+x.login, x.command); !strings.HasPrefix(got, x.want) {
			t.Errorf("%s, %s: %q, want %q", x.login, x.command, got, x.want)
		}
	}
}
