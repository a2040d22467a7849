package backup

import (
	"os"
	"path/filepath"
	"testing"

	"raftkv/tests/cluster"
)

// Users who are no admins restore the keys that they may write, one by one, and by the same rules.
func TestRestoreByUsers(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 2, Flags: []string{"--password", "sesame"}})
	conn := cluster.MustDial(t, c.At("n1").Redis)
	defer conn.Close()
	do := func(words ...string) string {
		t.Helper()
		r, err := conn.Do(words...)
		if err != nil || r.Err() != nil {
			t.Fatalf("%q: %s, %v", words, r.String(), err)
		}
		return string(r.Str)
	}
	do("AUTH", "sesame")
	do("ACL", "SETUSER", "clerk", "on", ">sesame", "allkeys", "+@write")
	do("ACL", "SETUSER", "shop", "on", ">sesame", "~shop:*", "+@write")
	do("ACL", "SETUSER", "guest", "on", ">sesame", "allkeys", "+@read")
	t.Setenv("RAFTKV_PASSWORD", "sesame")
	file := filepath.Join(t.TempDir(), "commands")
	if err := os.WriteFile(file, []byte("set shop:1 file\nset shop:2 file\nset mine file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	is := func(want string) {
		t.Helper()
		if got := do("GET", "shop:1") + " " + do("GET", "shop:2") + " " + do("GET", "mine"); got != want {
			t.Errorf("there is %q, want %q", got, want)
		}
	}
	as := func(user string, args ...string) []string {
		return append([]string{"restore", file, "--user", user, "--data", c.Dir()}, args...)
	}

	do("SET", "shop:1", "client")
	refused(t, "1 key exists already with another value", as("clerk")...)
	refused(t, "NOPERM", as("guest", "--replace")...)
	refused(t, "NOPERM", as("shop")...)
	is("client  ")
	cluster.Must(t, as("clerk", "--skip")...)
	is("client file file")
	do("SET", "mine", "client")
	cluster.Must(t, as("shop", "--replace", "--keys", "shop:*")...)
	is("file file client")
	refused(t, "run the same command as a user who may write all keys", as("shop", "--replace")...)
	refused(t, "a pattern with that prefix", "keys", "--user", "shop", "--data", c.Dir())
	cluster.Must(t, as("clerk", "--replace")...)
	cluster.Must(t, as("clerk")...) // what is there already does not stand in its way
	is("file file file")
}
