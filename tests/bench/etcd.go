package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"raftkv/kv/verify/loadgen"
)

// etcd is three members, each a process of this program (see member.go).
type etcd struct {
	members
	client    []string // URLs by member
	announced []string // addresses at which the members reach each other; may change before the first start
}

func newEtcd(dir string, p *ports) (*etcd, error) {
	base, err := p.take(2 * nodes)
	if err != nil {
		return nil, err
	}
	e := &etcd{members: members{dir: dir, command: memberCommand}}
	for i := range nodes {
		e.client = append(e.client, "http://"+localAddr(base+i))
		e.announced = append(e.announced, localAddr(base+nodes+i))
	}
	e.args = func(node int) []string {
		var all []string
		for i, addr := range e.announced {
			all = append(all, memberName(i)+"=http://"+addr)
		}
		return []string{
			"-client", e.client[node], "-peer", "http://" + localAddr(base+nodes+node),
			"-announce", "http://" + e.announced[node], "-cluster", strings.Join(all, ","),
		}
	}
	return e, nil
}

func (e *etcd) name() string    { return etcdName }
func (e *etcd) pipelines() bool { return false }

// etcdClient connects to one or more members. It logs nothing, and tries again
// soon when it cannot connect.
func etcdClient(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints:   endpoints,
		DialTimeout: 5 * time.Second,
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 5 * time.Millisecond, Multiplier: 1, MaxDelay: 5 * time.Millisecond},
			MinConnectTimeout: time.Second,
		})},
	})
}

func (e *etcd) leader(ctx context.Context) (int, error) {
	for {
		for i, url := range e.client {
			if leads(ctx, url) {
				return i, nil
			}
		}
		if err := sleep(ctx, 10*time.Millisecond); err != nil {
			return 0, fmt.Errorf("etcd has no leader: %w", err)
		}
	}
}

func leads(ctx context.Context, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c, err := etcdClient(url)
	if err != nil {
		return false
	}
	defer c.Close()
	status, err := c.Status(ctx, url)
	return err == nil && status.Leader == status.Header.MemberId
}

// await tries at all members at once.
func (e *etcd) await(ctx context.Context, kind loadgen.Kind, but ...int) (int, error) {
	return first(ctx, nodes, but, func(ctx context.Context, node int) error {
		c, err := etcdClient(e.client[node])
		if err != nil {
			return err
		}
		defer c.Close()
		return overlapping(ctx, func(ctx context.Context) (err error) {
			if kind == loadgen.Read {
				_, err = c.Get(ctx, probeKey)
			} else {
				_, err = c.Put(ctx, probeKey, "1")
			}
			return err
		})
	})
}

// overlapping sends a request, and another one every 50 ms, until the first is
// answered, whatever the answer: a member that has no leader holds requests back,
// also beyond the next election.
func overlapping(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	answers := make(chan error, 1)
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		all.Go(func() {
			err := request(ctx)
			select {
			case answers <- err:
			default: // there is an answer already
			}
		})
		select {
		case err := <-answers:
			return err
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
