package node

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/settings"
	"raftkv/kv/security/access"
	"raftkv/kv/security/password"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// restartLoading restarts a node and holds it at the end of loading, when all its replicas follow their leaders.
func (s *sharded) restartLoading(old *Node) (finish func()) {
	s.stop(old)
	config, held, released, opened := old.config, make(chan struct{}), make(chan struct{}), make(chan *Node)
	config.Page = func(string, string, []string, *access.Authenticator, <-chan struct{}) http.Handler {
		close(held)
		<-released
		return nil
	}
	go func() {
		n, err := Open(config)
		if err != nil {
			panic(err)
		}
		opened <- n
	}()
	<-held
	finish = sync.OnceFunc(func() {
		close(released)
		s.all[old.ID()] = <-opened
	})
	s.t.Cleanup(finish)
	return finish
}

func groupsLedBy(observer *Node, node string) (ids []uint32) {
	for _, g := range observer.cluster.Groups() {
		if strings.HasPrefix(string(g.Leader()), node+".") {
			ids = append(ids, g.ID())
		}
	}
	return ids
}

func TestLoadingNodeIsHandedNoGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		n1, n2, n3 := s.list[0], s.list[1], s.list[2]
		finish := s.restartLoading(n3)
		check := func(step string, wait time.Duration) {
			t.Helper()
			time.Sleep(wait)
			if led := groupsLedBy(n1, "n3"); led != nil {
				t.Fatalf("after %s the loading node leads the groups %v", step, led)
			}
		}
		check("its start", time.Second)
		err := n1.cluster.TransferLeader(t.Context(), view.TransferRequest{Group: 1, Node: "n3"})
		if err == nil || !strings.Contains(err.Error(), "is still loading") {
			t.Fatalf("an order to move a leader there: %v", err)
		}
		for range 6 {
			if err := s.leaderOf(1).cluster.Group(1).TransferLeadership(""); err != nil {
				t.Fatal(err)
			}
			check("a transfer to any voter", time.Second)
		}
		for id := range uint32(4) {
			s.lead("n2", id)
		}
		s.change(n1, controller.SetBalance(true))
		check("balancing", 20*time.Second)
		s.stop(n2)
		check("a shutdown", time.Second)
		finish()
		cluster.Eventually(t, "a group for the loaded node", func() error {
			if groupsLedBy(n1, "n3") == nil {
				return fmt.Errorf("n1 leads %v", groupsLedBy(n1, "n1"))
			}
			return nil
		})
	})
}

func (c client) wantPrefix(line, want string) {
	c.t.Helper()
	if got := c.do(line); !strings.HasPrefix(got, want) {
		c.t.Errorf("%s: got %q, want %q at its start", line, got, want)
	}
}

func (c client) wantClosed(after string) {
	c.t.Helper()
	if got := c.do("PING"); !strings.HasPrefix(got, "no reply") {
		c.t.Errorf("the connection is open after %s: PING gets %q", after, got)
	}
}

func (s *sharded) dialAddr(addr string) client {
	return s.dial(&Node{config: Config{Standalone: addr}})
}

var stateChanges = []string{
	"SELECT 2", "SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news", "MULTI", "WATCH a", "CLIENT TRACKING ON", "client reply off",
	"CLIENT SETNAME me", "READONLY", "MONITOR", "RAFTKV.WATCH a", "AUTH app secret", "HELLO 3",
}

func TestLoadingClosesConnectionsThatLackTheirState(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		n := s.list[2]
		finish := s.restartLoading(n)
		refused, polling := make(map[string]client), []client{}
		for _, addr := range []string{n.config.Standalone, n.config.Redis} {
			for _, line := range stateChanges {
				c := s.dialAddr(addr)
				c.do(line)
				c.do("INCR a")
				refused[line+" at "+addr] = c
			}
			c := s.dialAddr(addr)
			for _, line := range []string{"PING", "GET a", "CLIENT SETINFO lib-name x", "CLIENT ID", "CLIENT"} {
				c.wantPrefix(line, "-LOADING")
			}
			c.wantPrefix("INFO", "$")
			polling = append(polling, c)
		}
		finish()
		time.Sleep(time.Second)
		for line, c := range refused {
			c.wantClosed(line)
		}
		for _, c := range polling {
			c.want("PING", "+PONG")
		}
	})
}

// A node that cannot confirm its users refuses their commands.
func TestStaleUsersLeaveNoConnectionWithoutItsState(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := &sharded{nodes: newNodes(t)}
		s.edit = func(config *Config) { config.Passwords = password.Fixed("admin") }
		n1, n2, n3 := s.open(1, t.TempDir()), s.open(2, t.TempDir()), s.open(3, t.TempDir())
		s.allVote(n1)
		login := func(line string) client {
			c := s.dialAddr(n1.config.Redis)
			c.want(line, "+OK")
			return c
		}
		login("AUTH admin").want("ACL SETUSER app on >secret ~* &* +@all", "+OK")
		time.Sleep(settings.UsersLease / 2)
		closed, plain, inMulti := make(map[string]client), login("AUTH app secret"), login("AUTH app secret")
		for _, line := range []string{"SUBSCRIBE news", "CLIENT TRACKING ON", "MONITOR", "AUTH app secret", "HELLO 3 AUTH app secret"} {
			closed[line] = login("AUTH app secret")
		}
		inMulti.want("MULTI", "+OK")
		s.stop(n2)
		s.stop(n3)
		time.Sleep(2 * settings.UsersLease)
		for line, c := range closed {
			c.wantPrefix(line, "-CLUSTERDOWN")
			c.wantClosed(line)
		}
		inMulti.wantPrefix("EXEC", "-CLUSTERDOWN")
		plain.wantPrefix("GET a", "-CLUSTERDOWN")
		plain.wantPrefix("WATCH a", "-CLUSTERDOWN cannot check permissions: this node's list of users")
		plain.want("CLIENT SETNAME me", "+OK")
		plain.want("MULTI", "+OK")
		s.open(2, n2.config.Dir)
		time.Sleep(settings.UsersLease)
		inMulti.want("PING", "+PONG")
		plain.wantPrefix("EXEC", "-EXECABORT Transaction discarded because of: WATCH failed")
		plain.want("CLIENT GETNAME", "$2 me")
	})
}

func TestExecAbortsAfterFailedWatch(t *testing.T) {
	const aborted, executed = "-EXECABORT Transaction discarded because of: WATCH failed", "*1 :"
	cases := []struct{ before, failed, after, want string }{
		{"PING", "WATCH a", "PING", aborted},
		{"PING", "WATCH a", "WATCH b", aborted},
		{"PING", "WATCH a b", "WATCH a", aborted},
		{"PING", "WATCH a", "SELECT 1,WATCH a", aborted},
		{"PING", "WATCH a", "WATCH a", executed},
		{"PING", "WATCH a b", "WATCH b,WATCH a", executed},
		{"PING", "WATCH a", "UNWATCH", executed},
		{"PING", "WATCH a", "MULTI,DISCARD", executed},
		{"PING", "WATCH a", "MULTI,EXEC", executed},
		{"WATCH a", "WATCH a", "PING", executed},
	}
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.dial(s.list[0]).want("MSET a 1 b 1", "+OK")
		all := make([]client, len(cases))
		for i, c := range cases {
			all[i] = s.dial(s.list[0])
			all[i].wantPrefix(c.before, "+")
		}
		s.stop(s.list[1])
		s.stop(s.list[2])
		for i, c := range cases {
			all[i].wantPrefix(c.failed, "-CLUSTERDOWN")
		}
		s.list = []*Node{s.list[0], s.open(2, s.list[1].config.Dir)}
		s.settle()
		for i, c := range cases {
			replies := all[i].pipeline(append(strings.Split(c.after, ","), "MULTI", "INCR n", "EXEC")...)
			if !strings.HasPrefix(replies[len(replies)-1], c.want) {
				t.Errorf("%+v: %q", c, replies)
			}
		}
	})
}
