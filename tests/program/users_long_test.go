//go:build long

package program

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/settings"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// Once a change of the users is answered, no node lets anybody do what it has taken away: neither those
// that are well, at once, nor one that is cut off from all others.
func TestRightsEndEverywhere(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{"--password", "sesame", "--enable-faults"}})
	t.Setenv("RAFTKV_PASSWORD", "sesame")
	at := func(id string, first ...string) *cluster.Conn {
		t.Helper()
		conn := cluster.MustDial(t, c.At(id).Redis)
		t.Cleanup(func() { conn.Close() })
		for _, line := range first {
			c.Eventually(id+": "+line, func() error { // nobody waits until all nodes have heard of a new user
				r, err := conn.Do(strings.Fields(line)...)
				return errors.Join(err, r.Err())
			})
		}
		return conn
	}
	var here, away string
	c.Eventually("a leader", func() error {
		s, err := c.Status()
		if err != nil {
			return err
		}
		controller, err := cluster.GroupIn(s, shard.Controller)
		if err != nil || controller.Leader == "" {
			return errors.Join(err, errors.New("none"))
		}
		here = controller.Leader
		away = c.IDs()[slices.IndexFunc(c.IDs(), func(id string) bool { return id != here })]
		return nil
	})
	boss := at(here, "AUTH sesame")
	app := []string{"AUTH app one", "READONLY"}
	order := func(line string) {
		t.Helper()
		if r, err := boss.Do(strings.Fields(line)...); err != nil || r.Err() != nil {
			t.Fatal(line, r.String(), err)
		}
	}
	for range 20 {
		order("ACL SETUSER app reset on >one allkeys +@read")
		var users []*cluster.Conn
		for _, id := range c.IDs() {
			users = append(users, at(id, app...))
		}
		order("ACL DELUSER app")
		for _, u := range users {
			if r, err := u.Do("GET", "a"); err != nil || !strings.HasPrefix(string(r.Str), "NOAUTH") {
				t.Fatalf("a user who was removed is told %s, %v", r.String(), err)
			}
		}
	}

	order("ACL SETUSER app on >one allkeys +@all")
	user, monitor := at(away, app...), at(away, "AUTH app one", "MONITOR")
	if out, err := cluster.Run(t, "fault", "isolate", away, "--for", "60s", "--addr", c.At(away).HTTP); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	began := time.Now()
	order("ACL DELUSER app")
	if took := time.Since(began); took < settings.UsersLease/2 {
		t.Errorf("a node that is cut off heeded the change after %v", took)
	}
	if out, err := cluster.Run(t, "status", "--addr", c.At(here).HTTP); !strings.Contains(out, away+" has missed a change to the ACL users") {
		t.Errorf("the status is %s, %v", out, err)
	}
	if r, err := user.Do("PING"); err != nil || r.Err() == nil {
		t.Errorf("a user who was removed is told %s, %v", r.String(), err)
	}
	if r, err := at(away).Do("AUTH", "app", "one"); err != nil || r.Err() == nil {
		t.Errorf("a user who was removed gets in: %s, %v", r.String(), err)
	}
	for {
		if _, err := monitor.Receive(); err != nil {
			break
		}
	}
}
