package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"raftkv/kv/verify/loadgen"
	"raftkv/shard"
)

// This file has the clusters and the requests of latency.go.

// timedRequest makes one request. It is safe for concurrent use.
type timedRequest func(context.Context) error

// since makes the request, and returns the ns from start to its reply.
func (do timedRequest) since(ctx context.Context, start time.Time) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, loadgen.Timeout)
	defer cancel()
	err := do(ctx)
	return float64(time.Since(start)), err
}

type latencyRow struct {
	title                  string
	raftkv, oneGroup, etcd timedRequest // nil: it is not measured
	// prepare, if set, sets up raftkv for the given time.
	prepare func(context.Context, time.Duration) error
}

// latencyClients has a client for each node. The first is that of etcd's leader, or of the leader of raftkv's groups 0 and 1.
type latencyClients struct {
	clusters []*raftkvCluster
	raftkv   []*goredis.Client // with three groups
	oneGroup []*goredis.Client
	etcd     []*clientv3.Client
	tags     [nodes]string // of the groups 1 to 3
}

func (c *latencyClients) close() {
	for _, client := range slices.Concat(c.raftkv, c.oneGroup) {
		client.Close()
	}
	for _, client := range c.etcd {
		client.Close()
	}
}

func (c *latencyClients) startRaftkv(ctx context.Context, l *lab, d *distance) (err error) {
	if c.raftkv, err = c.startGroups(ctx, l, d, nodes); err != nil {
		return err
	}
	m, err := c.clusters[0].shardMap(ctx)
	if err != nil {
		return err
	}
	for i := 0; slices.Contains(c.tags[:], ""); i++ {
		tag := fmt.Sprintf("{%d}", i)
		c.tags[m.Owner[shard.Slot([]byte(tag))]-1] = tag
	}
	c.oneGroup, err = c.startGroups(ctx, l, d, 1)
	return err
}

// startGroups starts a cluster of so many groups, and returns a client for each node.
func (c *latencyClients) startGroups(ctx context.Context, l *lab, d *distance, groups int) (clients []*goredis.Client, _ error) {
	r, err := newRaftkv(raftkvWAL, filepath.Join(l.dir, fmt.Sprint(raftkvWAL, groups)), l.binary, &l.ports, nodes, groups, nil)
	if err != nil {
		return nil, err
	}
	l.made, c.clusters = append(l.made, r), append(c.clusters, r)
	all, err := r.cluster.Nodes()
	if err != nil {
		return nil, err
	}
	port, err := l.ports.take(nodes)
	if err != nil {
		return nil, err
	}
	for i, n := range all {
		proxy, err := d.proxy(ctx, &l.ports, n.Peer)
		if err = errors.Join(err, r.cluster.SetFlagsOf(n.ID, []string{"--announce-peer=" + proxy, "--enable-faults"})); err != nil {
			return clients, err
		}
		options := &goredis.Options{Addr: localAddr(port + i), PoolSize: 1000, MaxRetries: -1, ReadTimeout: loadgen.Timeout}
		clients = append(clients, goredis.NewClient(options))
	}
	if err := errors.Join(r.cluster.Standalone(port), r.start(ctx), r.spread(ctx, groups)); err != nil {
		return clients, err
	}
	return clients, errors.Join(r.orderLeaders(ctx), r.balance(ctx, false))
}

func (c *latencyClients) startEtcd(ctx context.Context, l *lab, d *distance) error {
	e, err := newEtcd(filepath.Join(l.dir, etcdName), &l.ports)
	if err != nil {
		return err
	}
	for i, peer := range e.announced {
		e.announced[i], err = d.proxy(ctx, &l.ports, peer)
		if err != nil {
			return err
		}
	}
	l.made = append(l.made, e)
	if err := errors.Join(os.MkdirAll(e.dir, 0o755), e.start(ctx)); err != nil {
		return err
	}
	if err := serving(ctx, e); err != nil {
		return err
	}
	leader, err := e.leader(ctx)
	if err != nil {
		return err
	}
	for i := range nodes {
		client, err := etcdClient(e.client[(leader+i)%nodes])
		if err != nil {
			return err
		}
		c.etcd = append(c.etcd, client)
	}
	return nil
}

// checkLeaders fails if the first clients are no longer those of the leaders.
func (c *latencyClients) checkLeaders(ctx context.Context) error {
	same := leads(ctx, c.etcd[0].Endpoints()[0])
	for _, cluster := range c.clusters {
		status, err := cluster.status(ctx)
		if err != nil {
			return err
		}
		for _, g := range status.Groups {
			same = same && g.Leader == cluster.ids[max(g.ID, 1)-1]
		}
	}
	if !same {
		return errors.New("a leader has changed, so the table is wrong: measure again on an idle machine")
	}
	return nil
}

const rateLimiter = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 3600) end return n"

var latencyValue = strings.Repeat("v", 100)

func (c *latencyClients) rows() []latencyRow {
	const leader, follower = 0, 1
	script := func(ctx context.Context, node int, key string) error {
		return c.raftkv[node].Eval(ctx, rateLimiter, []string{c.tags[0] + key}).Err()
	}
	inOneGroup := slices.DeleteFunc(c.keys(10*nodes), func(key string) bool { return !strings.HasPrefix(key, c.tags[0]) })
	return []latencyRow{ // the writes create the keys of the reads
		c.writeRow("`SET` at the leader", leader, c.keys(1)),
		c.writeRow("`SET` at a follower", follower, c.keys(1)),
		c.writeRow("ten pipelined `SET`s with one `{tag}`", leader, inOneGroup),
		c.writeRow("ten pipelined `SET`s of any keys", leader, c.keys(10)),
		c.readRow("`GET` at the leader", leader, 1),
		c.readRow("`GET` at a follower", follower, 1),
		c.readRow("`MGET` of any three keys", leader, 3),
		{title: "a script at a follower", raftkv: func(ctx context.Context) error { return script(ctx, follower, fmt.Sprint("n", rand.Int())) }},
		{title: "a script on one key from all nodes", raftkv: func(ctx context.Context) error { return script(ctx, rand.N(nodes), "hot") }},
		{title: "the same at the leader only", raftkv: func(ctx context.Context) error { return script(ctx, leader, "hot") }},
		{title: "`GET` at a follower, while 100 other keys expire a second", raftkv: c.readRow("", follower, 1).raftkv, prepare: c.expireKeys},
		{title: "`SET` at the leader, with 4 ms more for each fsync", raftkv: c.writeRow("", leader, c.keys(1)).raftkv, prepare: c.slowDisks},
	}
}

func (c *latencyClients) expireKeys(ctx context.Context, during time.Duration) error {
	const interval = 10 * time.Millisecond
	pipeline := c.raftkv[0].Pipeline()
	for ttl := interval; ttl < during; ttl += interval {
		pipeline.Set(ctx, fmt.Sprint(c.tags[0], ttl), latencyValue, ttl)
	}
	_, err := pipeline.Exec(ctx)
	return err
}

// slowDisks lasts until the cluster stops, so its row must be the last.
func (c *latencyClients) slowDisks(ctx context.Context, _ time.Duration) error {
	err := c.raftkv[0].Do(ctx, "RAFTKV.FAULT", "heal").Err()
	for _, id := range c.clusters[0].ids {
		err = errors.Join(err, c.raftkv[0].Do(ctx, "RAFTKV.FAULT", "slow-fsync", id, "4ms").Err())
	}
	return err
}

// keys returns n keys that take turns among the groups, beginning with group 1.
func (c *latencyClients) keys(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint(c.tags[i%nodes], i))
	}
	return keys
}

func (c *latencyClients) writeRow(title string, node int, keys []string) latencyRow {
	write := func(client *goredis.Client) timedRequest {
		return func(ctx context.Context) error {
			pipeline := client.Pipeline()
			for _, key := range keys {
				pipeline.Set(ctx, key, latencyValue, 0)
			}
			_, err := pipeline.Exec(ctx)
			return err
		}
	}
	put := func(key string) clientv3.Op { return clientv3.OpPut(key, latencyValue) }
	return latencyRow{title, write(c.raftkv[node]), write(c.oneGroup[node]), c.etcdRequest(node, keys, put), nil}
}

func (c *latencyClients) readRow(title string, node, n int) latencyRow {
	keys := c.keys(n)
	read := func(client *goredis.Client) timedRequest {
		return func(ctx context.Context) error {
			if n == 1 {
				return client.Get(ctx, keys[0]).Err()
			}
			return client.MGet(ctx, keys...).Err()
		}
	}
	get := func(key string) clientv3.Op { return clientv3.OpGet(key) }
	return latencyRow{title, read(c.raftkv[node]), read(c.oneGroup[node]), c.etcdRequest(node, keys, get), nil}
}

// etcdRequest has an operation for each key. Several are one transaction.
func (c *latencyClients) etcdRequest(node int, keys []string, opOf func(key string) clientv3.Op) timedRequest {
	var ops []clientv3.Op
	for _, key := range keys {
		ops = append(ops, opOf(key))
	}
	op := ops[0]
	if len(ops) > 1 {
		op = clientv3.OpTxn(nil, ops, nil)
	}
	return func(ctx context.Context) error {
		_, err := c.etcd[node].Do(ctx, op)
		return err
	}
}
