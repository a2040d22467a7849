package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
)

// The load generator knows strings alone. Commands on elements are sent from here.

// commandFunc appends the command with a number.
type commandFunc func(dst []byte, n int) []byte

// words returns commands in which %d is their number, and %s is something else for each number, in no order.
func words(all ...string) commandFunc {
	return func(dst []byte, n int) []byte {
		args := make([]string, len(all))
		for i, word := range all {
			switch args[i] = word; {
			case word == "%d":
				args[i] = strconv.Itoa(n)
			case word == "%s":
				args[i] = strconv.Itoa(scattered(n))
			case len(word) > 2 && word[len(word)-2:] == "%d":
				args[i] = word[:len(word)-2] + strconv.Itoa(n)
			}
		}
		return resp.AppendCommand(dst, args...)
	}
}

// scattered is a different number of up to ten digits for each n.
func scattered(n int) int { return int(uint32(n) * 2654435761) }

// among has commands use so many numbers, in no order.
func (a commandFunc) among(numbers int) commandFunc {
	return func(dst []byte, n int) []byte { return a(dst, scattered(n)%numbers) }
}

// leaderConn is a connection to the server that leads.
type leaderConn struct {
	net.Conn
	in *bufio.Reader
}

func leaderAddr(ctx context.Context, s system) (string, error) {
	switch s := s.(type) {
	case *redis:
		return localAddr(s.port), nil
	case *raftkvCluster:
		node, err := s.leader(ctx)
		return s.addrs[node], err
	}
	return "", fmt.Errorf("%s has no collections", s.name())
}

func callAt(ctx context.Context, addr string) (*leaderConn, error) {
	var d net.Dialer
	nc, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return &leaderConn{nc, bufio.NewReader(nc)}, nil
}

// ask sends some commands and reads their replies, none of which may be an error.
func (c *leaderConn) ask(commands []byte, replies int) error {
	if _, err := c.Write(commands); err != nil {
		return err
	}
	for range replies {
		reply, err := resp.ReadReply(c.in)
		if err != nil {
			return err
		}
		if reply.Kind == kv.Error {
			return errors.New(string(reply.Str))
		}
	}
	return nil
}

// crowd is clients that each send so many commands at once, and wait for the replies.
type crowd struct{ clients, pipeline int }

// send sends the commands with the numbers from..to, or those for which there is time until ctx ends. It returns
// how many were answered.
func (w crowd) send(ctx context.Context, addr string, what commandFunc, from, to int) (int, error) {
	var next, answered atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, w.clients)
	for i := range errs {
		all.Go(func() {
			var c *leaderConn
			if c, errs[i] = callAt(context.WithoutCancel(ctx), addr); errs[i] != nil {
				return
			}
			defer c.Close()
			var commands []byte
			for ctx.Err() == nil {
				first := from + int(next.Add(int64(w.pipeline))) - w.pipeline
				n := min(w.pipeline, to-first)
				if n <= 0 {
					return
				}
				commands = commands[:0]
				for j := range n {
					commands = what(commands, first+j)
				}
				if errs[i] = c.ask(commands, n); errs[i] != nil {
					return
				}
				answered.Add(int64(n))
			}
		})
	}
	all.Wait()
	return int(answered.Load()), cmp.Or(errs...)
}

// fill sends the commands with the numbers up to n.
func (w crowd) fill(ctx context.Context, s system, what commandFunc, n int) error {
	addr, err := leaderAddr(ctx, s)
	if err == nil {
		_, err = w.send(ctx, addr, what, 0, n)
	}
	return cmp.Or(err, ctx.Err())
}
