package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"raftkv/kv/admin/localcluster"
)

// target is a cluster that several cells use, one after the other: each cell heals it and
// sees that it serves, and has keys of its own.
type target struct {
	*localcluster.Cluster
	groups      int
	redis, http []string
	consoles    []string // files of what the nodes say beside their logs
}

const (
	nodes        = 3
	startTimeout = 3 * time.Minute
	stopGrace    = 15 * time.Second
)

// start starts a cluster.
func (m *matrix) start(ctx context.Context, groups int) error {
	m.started++
	l, err := localcluster.Open(filepath.Join(m.dir, fmt.Sprintf("data-%d", m.started)), m.binary)
	if err != nil {
		return err
	}
	port, err := freePorts(m.port, 4*nodes)
	if err != nil {
		return err
	}
	flags := []string{"--enable-faults"}
	if m.unsafe != "" {
		flags = append(flags, "--unsafe="+m.unsafe)
	}
	if err := l.Create(localcluster.Spec{Nodes: nodes, Groups: groups, RedisPort: port, HTTPPort: port + nodes, PeerPort: port + 2*nodes, Flags: flags}); err != nil {
		return err
	}
	if err := l.Standalone(port + 3*nodes); err != nil {
		return err
	}
	m.cluster = &target{Cluster: l, groups: groups}
	all, err := l.Nodes()
	if err != nil {
		return err
	}
	for _, n := range all {
		m.cluster.redis, m.cluster.http = append(m.cluster.redis, n.Redis), append(m.cluster.http, n.HTTP)
		m.cluster.consoles = append(m.cluster.consoles, filepath.Join(n.Dir, "console.log"))
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	_, err = l.BringUp(ctx, nil, (*localcluster.Node).Ready, nil)
	return err
}

// stop stops the cluster, if there is one, and deletes its data if nobody will want
// to see it.
func (m *matrix) stop(clean bool) error {
	c := m.cluster
	if c == nil {
		return nil
	}
	m.cluster = nil
	if _, err := c.Stop(stopGrace); err != nil {
		m.note("%v", err) // it was killed then
	}
	if !clean {
		return nil
	}
	return os.RemoveAll(c.Dir())
}

// race returns a message if the race detector of a node has found something. The node goes on after that.
func (c *target) race() string {
	for _, path := range c.consoles {
		b, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err.Error()
		}
		if bytes.Contains(b, []byte("DATA RACE")) {
			return "a node has a data race, see " + path
		}
	}
	return ""
}

// freePorts returns the first of n consecutive ports that nothing listens on.
func freePorts(from, n int) (int, error) {
	free := 0
	for port := from; port < min(from+1000, 1<<16); port++ {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			free = 0
			continue
		}
		l.Close()
		if free++; free == n {
			return port - n + 1, nil
		}
	}
	return 0, fmt.Errorf("there are no %d free ports from %d on: name others with PORT=", n, from)
}
