package localcluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// Add records a new node, with free ports and the flags of the first node. Start starts it, and it then joins the
// others. Its ports stay reserved until release is called, which should happen once it listens.
func (c *Cluster) Add(ctx context.Context) (added Node, release func(), err error) {
	if release, err = lockPorts(ctx); err != nil {
		return added, nil, err
	}
	err = c.update(func(f *file) error {
		if f.Down || !f.begun() {
			return ErrDown // nobody could let the new node join
		}
		added, err = f.newNode(c.dir)
		f.Nodes = append(f.Nodes, added)
		return err
	})
	if err != nil {
		release()
		return added, nil, err
	}
	return added, release, nil
}

// newNode returns the record for a new node.
func (f *file) newNode(dir string) (n Node, err error) {
	number := len(f.Nodes) + 1
	for ; ; number++ {
		n.ID = fmt.Sprintf("n%d", number)
		n.Dir = filepath.Join(dir, n.ID)
		_, known := f.node(n.ID)
		if _, err := os.Lstat(n.Dir); known != nil && errors.Is(err, fs.ErrNotExist) {
			break // a folder that was left is of a node that the cluster has removed
		}
	}
	n.Flags = slices.Clone(f.Nodes[0].Flags)
	for _, addr := range []struct {
		to *string
		of func(*Node) string
	}{
		{&n.Redis, func(o *Node) string { return o.Redis }},
		{&n.HTTP, func(o *Node) string { return o.HTTP }},
		{&n.Peer, func(o *Node) string { return o.Peer }},
	} {
		if *addr.to, err = f.nextFreeAddr(addr.of, n); err != nil {
			return n, err
		}
	}
	if f.Nodes[0].Standalone != "" {
		_, text, _ := net.SplitHostPort(f.Nodes[0].Standalone)
		first, _ := strconv.Atoi(text) // this package wrote it
		n.Standalone, n.StandaloneChosen = f.freeStandalone(first+number-1), f.Nodes[0].StandaloneChosen
	}
	return n, nil
}

// nextFreeAddr returns the first address above the nodes' addresses of one kind that is free and belongs to no node.
func (f *file) nextFreeAddr(of func(*Node) string, adding Node) (string, error) {
	taken, last := []string{adding.Redis, adding.HTTP, adding.Peer}, 0
	for i := range f.Nodes {
		n := &f.Nodes[i]
		taken = append(taken, n.Redis, n.HTTP, n.Peer)
		_, text, err := net.SplitHostPort(of(n))
		if err != nil {
			return "", err
		}
		port, err := strconv.Atoi(text)
		if err != nil {
			return "", err
		}
		last = max(last, port)
	}
	for port := last + 1; port <= 65535; port++ {
		if addr := local(port); !slices.Contains(taken, addr) && isFree(addr) {
			return addr, nil
		}
	}
	return "", fmt.Errorf("cannot find a free port above %d for the new node", last)
}

// Forget removes a node that has left the cluster from cluster.json, so that it is no longer started. Its folder stays.
// Forget fails for a running node and for the last node.
func (c *Cluster) Forget(id string) error {
	return c.update(func(f *file) error {
		n, err := f.node(id)
		if err != nil {
			return err
		}
		if s := n.State(); s != Dead {
			return fmt.Errorf("cannot remove node %s while it is %s: stop it first", id, s)
		}
		if len(f.Nodes) == 1 {
			return fmt.Errorf("cannot remove %s: it is the only node in the cluster", id)
		}
		f.recordDeath(n)
		n.removeProcessLock()
		f.Nodes = slices.DeleteFunc(f.Nodes, func(o Node) bool { return o.ID == id })
		return nil
	})
}
