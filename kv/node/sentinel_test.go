package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/nettest"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// ask sends commands over a new connection, and returns the last reply, or "closed".
func (c *nodes) ask(addr string, lines ...string) (last string) {
	c.t.Helper()
	conn, err := dialRedis(c.t, addr)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	for _, line := range lines {
		reply, err := conn.Do(strings.Fields(line)...)
		if err != nil {
			return "closed"
		}
		last = reply.String()
	}
	return last
}

// namesMaster waits until the Sentinels of some nodes name a master, and returns how long that took.
func (c *nodes) namesMaster(master string, nodes ...string) time.Duration {
	c.t.Helper()
	began := time.Now()
	_, port, _ := strings.Cut(c.all[master].config.Standalone, ":")
	for _, node := range nodes {
		cluster.Eventually(c.t, node+" names "+master, func() error {
			if got := c.ask(c.all[node].config.Standalone, "SENTINEL get-master-addr-by-name mymaster"); !strings.Contains(got, port) {
				return fmt.Errorf("it names %s, not port %s", got, port)
			}
			return nil
		})
	}
	return time.Since(began)
}

func TestSentinelMasterServesAllKeys(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 3, withStandalone)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.lead("n1", shard.Controller)
		c.lead("n1", 1)
		c.lead("n2", 2)
		c.namesMaster("n1", "n1", "n2", "n3")
		for _, node := range []string{"n2", "n3", "n1"} {
			c.lead(node, shard.Controller)
			if took := c.namesMaster("n1", "n1", "n2", "n3"); took > 100*time.Millisecond {
				t.Errorf("after a handover to %s the master was in doubt for %v", node, took)
			}
			time.Sleep(time.Second)
		}

		conn, err := dialRedis(t, c.all["n1"].config.Standalone)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c.fault("cut n1 n2") // n1 still leads group 0, but does not reach group 2
		if took := c.namesMaster("n3", "n1", "n3"); took > 6*time.Second {
			t.Errorf("the master has changed after %v", took)
		}
		time.Sleep(time.Second)
		if _, err := conn.Do("PING"); err == nil {
			t.Error("the former master keeps its connections")
		}
		for node, role := range map[string]string{"n1": "slave", "n2": "slave", "n3": "master"} {
			addr := c.all[node].config.Standalone
			if got := c.ask(addr, "ROLE") + c.ask(addr, "INFO replication"); strings.Count(got, role) < 2 || !strings.Contains(got, "role:"+role) {
				t.Errorf("%s is no %s: %s", node, role, got)
			}
		}
	})
}

func TestSentinelMasterFailsOver(t *testing.T) {
	for _, controller := range []string{"n1", "n2"} {
		t.Run("group 0 on "+controller, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 2, 3, withStandalone)
				defer c.all["n1"].faults.Heal(t.Context(), "")
				c.lead("n1", shard.Controller)
				c.namesMaster("n1", "n1", "n2", "n3")
				time.Sleep(2 * time.Second)
				c.lead(controller, shard.Controller)
				time.Sleep(time.Second)
				c.fault("isolate n1")
				began := time.Now()
				for _, node := range []string{"n2", "n3"} {
					cluster.Eventually(t, node+" names another master", func() error {
						if master := c.all[node].routes.Sentinel().Master.ID; master == "" || master == "n1" {
							return fmt.Errorf("it names %q", master)
						}
						return nil
					})
				}
				if t.Log(time.Since(began)); time.Since(began) > 1500*time.Millisecond {
					t.Error("that is too slow")
				}
			})
		})
	}
}

func TestSentinelPort(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone, func(config *Config) {
			config.Sentinel, config.Password = fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1)), "sesame"
		})
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.lead("n2", 1)
		time.Sleep(2 * time.Second)
		port := func(addr string) string { return addr[strings.Index(addr, ":")+1:] }
		own, other := c.all["n1"].config, c.all["n2"].config
		for _, x := range []struct{ addr, line, want string }{
			{own.Sentinel, "INFO server", "redis_mode:sentinel"},
			{own.Sentinel, "HELLO 3", "sentinel"},
			{own.Sentinel, "ROLE", "mymaster"},
			{own.Sentinel, "GET a", "unknown command"},
			{own.Sentinel, "SENTINEL get-master-addr-by-name mymaster", port(other.Standalone)},
			{own.Sentinel, "SENTINEL sentinels mymaster", port(other.Sentinel)},
			{own.Standalone, "SENTINEL masters", "only at --sentinel-addr"},
			{own.Standalone, "INFO server", "redis_mode:standalone"},
			{own.Standalone, "ACL SETUSER app on >app allkeys +@write", "OK"},
			{own.Sentinel, "AUTH app app", "OK"},
		} {
			if got := c.ask(x.addr, "AUTH sesame", x.line); !strings.Contains(got, x.want) {
				t.Errorf("%s: %s, want %s", x.line, got, x.want)
			}
		}
		c.fault("isolate n1")
		time.Sleep(7 * time.Second)
		for addr, want := range map[string]string{own.Sentinel: "closed", own.Standalone: "closed", own.Redis: "CLUSTERDOWN"} {
			if got := c.ask(addr, "AUTH app app"); !strings.Contains(got, want) {
				t.Errorf("AUTH at a node that is cut off: %s, want %s", got, want)
			}
		}
	})
}
