package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/wire"
)

const (
	// readersPause is how long a crowd reads nothing. It is below the time after which a node closes stalled readers.
	readersPause = 3 * time.Second
	// overloadTimeout bounds one load.
	overloadTimeout = 3 * time.Minute
)

// overloadTarget is a fresh system, and the addresses of the node that gets the load.
type overloadTarget struct {
	system
	redis, http string
}

// overloadResult is the cost of one load.
type overloadResult struct {
	peak      int64 // resident bytes of the largest process
	wait      time.Duration
	elections uint64
	failed    int64 // clients that got an error, or were closed
}

// overload prints what crowds of clients with large requests or replies cost, beside redis-server.
func overload(ctx context.Context, args []string, out io.Writer) error {
	scale, only := 1, ""
	l, err := labFor(ctx, "overload", args, func(f *flag.FlagSet) {
		f.IntVar(&scale, "scale", scale, "multiplies the clients of each load, up to 9,900")
		f.StringVar(&only, "only", only, "run only the loads whose names contain this text")
	})
	if err != nil {
		return err
	}
	defer l.close()
	fmt.Fprintln(out, "| clients | load | peak, MiB | longest wait, ms | elections | failed clients | redis-server: peak | its longest wait |")
	fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|")
	for _, c := range overloadCases() {
		name := strings.TrimSpace(c.name + " " + string(c.at))
		if !strings.Contains(name, only) {
			continue
		}
		c.clients = min(c.clients*scale, 9900)
		own, err := l.overloadOne(ctx, raftkvWAL, c)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		peer := "- | -"
		if !c.http && c.at == atLeader {
			r, err := l.overloadOne(ctx, redisName, c)
			if err != nil {
				return fmt.Errorf("%s at redis-server: %w", name, err)
			}
			peer = fmt.Sprintf("%s | %d", mib(r.peak), r.wait.Milliseconds())
		}
		fmt.Fprintf(out, "| %d | %s | %s | %d | %d | %d | %s |\n",
			c.clients, name, mib(own.peak), own.wait.Milliseconds(), own.elections, own.failed, peer)
	}
	return nil
}

func (l *lab) overloadOne(ctx context.Context, name string, c overloadCase) (r overloadResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, overloadTimeout)
	defer cancel()
	to, err := l.overloadTarget(ctx, name, c.at)
	if err != nil {
		return r, err
	}
	defer l.drop(to.system)
	if err := sendCommands(ctx, to.redis, c.data); err != nil {
		return r, err
	}
	before, err := to.terms(ctx)
	if err != nil {
		return r, err
	}
	var probe sync.WaitGroup
	var probeErr error
	probing, stop := context.WithCancel(ctx)
	probe.Go(func() { r.wait, probeErr = longestWait(probing, to.redis) })
	r.failed, err = c.run(ctx, to)
	stop()
	probe.Wait()
	after, termErr := to.terms(ctx)
	r.elections = after - before
	for _, pid := range to.pids() {
		peak, peakErr := processMemory(pid, "VmHWM")
		r.peak, err = max(r.peak, peak), errors.Join(err, peakErr)
	}
	return r, errors.Join(err, probeErr, termErr, ctx.Err())
}

func (l *lab) overloadTarget(ctx context.Context, name string, at placement) (to overloadTarget, err error) {
	if name == redisName {
		if to.system, err = l.system(ctx, name); err != nil {
			return to, err
		}
		to.redis, err = leaderAddr(ctx, to.system)
		return to, err
	}
	count, groups, dir := nodes, 1, filepath.Join(l.dir, name)
	switch at {
	case withoutCopy:
		count++
	case acrossThree:
		groups = 3
	case atLeader, atFollower:
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return to, err
	}
	s, err := newRaftkv(name, dir, l.binary, &l.ports, count, groups, []string{"--max-memory=100mb"})
	if err != nil {
		return to, err
	}
	l.made = append(l.made, s)
	port, err := l.ports.take(count)
	if err := errors.Join(err, s.cluster.Standalone(port), s.start(ctx), s.spread(ctx, groups)); err != nil {
		return to, err
	}
	status, err := s.status(ctx)
	if err != nil {
		return to, err
	}
	g := status.Groups[1]
	for _, n := range status.Nodes {
		hasCopy := slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == n.ID })
		if (at == withoutCopy) != hasCopy && (at == atFollower || at == withoutCopy) != (n.ID == g.Leader) {
			return overloadTarget{s, n.Standalone, n.HTTP}, nil
		}
	}
	return to, fmt.Errorf("no node is %s", at)
}

// terms returns the sum of all groups' terms.
func (to overloadTarget) terms(ctx context.Context) (sum uint64, err error) {
	cluster, ok := to.system.(*raftkvCluster)
	if !ok {
		return 0, nil
	}
	status, err := cluster.status(ctx)
	for _, g := range status.Groups {
		sum += g.Term
	}
	return sum, err
}

// sendCommands sends a pipeline, none of whose replies may be an error.
func sendCommands(ctx context.Context, addr string, commands []byte) error {
	c, err := callAt(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	n := 0
	for rest := commands; len(rest) > 0; n++ {
		_, size, err := resp.ParseCommand(rest, nil, len(rest))
		if err != nil {
			return err
		}
		rest = rest[size:]
	}
	return c.ask(commands, n)
}

// longestWait returns the longest command of a client that alternates a small SET and GET until ctx ends.
func longestWait(ctx context.Context, addr string) (longest time.Duration, err error) {
	c, err := callAt(ctx, addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	commands := [2][]byte{redisCommand("SET", "small", 1), redisCommand("GET", "small")}
	for i := 0; sleep(ctx, 20*time.Millisecond) == nil; i++ {
		start := time.Now()
		if err := c.ask(commands[i%2], 1); err != nil {
			note("the small client: %v", err)
		}
		longest = max(longest, time.Since(start))
	}
	return longest, nil
}

// narrowDialer's sockets buffer as little as over Ethernet. On loopback the kernel would otherwise hold megabytes of each reply.
var narrowDialer = net.Dialer{Control: func(_, _ string, raw syscall.RawConn) (err error) {
	return errors.Join(raw.Control(func(fd uintptr) {
		err = errors.Join(syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460), //nolint:gosec // a descriptor
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 32<<10)) //nolint:gosec // likewise
	}), err)
}}

// run applies the load, and returns the number of clients that have failed.
func (c overloadCase) run(ctx context.Context, to overloadTarget) (int64, error) {
	addr := to.redis
	if c.http {
		addr = to.http
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, closeAll := context.WithCancel(ctx)
	defer closeAll()
	conns := make([]net.Conn, c.clients)
	for i := range conns {
		nc, err := narrowDialer.DialContext(ctx, "tcp", addr)
		if err != nil {
			return 0, err
		}
		conns[i] = nc
		context.AfterFunc(ctx, func() { nc.Close() })
	}
	var failed atomic.Int64
	reading, resume := context.WithCancel(ctx)
	defer resume()
	for i, nc := range conns {
		clients.Go(func() {
			_, err := nc.Write(c.request(i))
			if !c.serial {
				<-reading.Done()
			}
			if c.replies > 0 && (err != nil || c.readReplies(bufio.NewReader(nc)) != nil) {
				failed.Add(1)
			}
		})
		if c.serial {
			clients.Wait()
		}
	}
	if c.trigger != nil {
		if err := errors.Join(sleep(ctx, time.Second), sendCommands(ctx, to.redis, c.trigger)); err != nil {
			return 0, err
		}
	}
	err := sleep(ctx, readersPause)
	resume()
	if c.replies > 0 {
		clients.Wait()
	}
	return failed.Load(), err
}

func (c overloadCase) readReplies(in *bufio.Reader) error {
	if !c.http {
		for range c.replies {
			if err := skipReply(in); err != nil {
				return err
			}
		}
		return nil
	}
	response, err := http.ReadResponse(in, nil)
	switch {
	case err != nil:
		return err
	case response.StatusCode >= http.StatusBadRequest:
		return errors.New(response.Status)
	case c.trigger == nil:
		_, err = io.Copy(io.Discard, response.Body)
		return err
	}
	lines := bufio.NewScanner(response.Body)
	for changes := 0; changes < c.replies; {
		if !lines.Scan() {
			return io.ErrUnexpectedEOF
		}
		if lines.Text() == "event: "+string(kv.ChangeSet) {
			changes++
		}
	}
	return nil
}

// skipReply reads one reply without building it, so that the generator takes little of the servers' processors.
func skipReply(in *bufio.Reader) error {
	for left := 1; left > 0; left-- {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return err
		}
		switch n, _ := strconv.Atoi(strings.TrimSpace(string(line[1:]))); {
		case line[0] == '-':
			return errors.New(string(line))
		case line[0] == '*' && n > 0:
			left += n
		case line[0] == '$' && n >= 0:
			if _, err := in.Discard(n + 2); err != nil {
				return err
			}
		}
	}
	return nil
}
