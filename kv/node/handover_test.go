package node

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/group"
	"raftkv/tests/cluster"
)

// Leadership that is handed over on purpose makes clients wait, and fails nothing: neither
// what comes meanwhile nor what was under way.
//
// It runs in real time: its clients never pause, so virtual time would not advance.
func TestClientsWaitForAHandover(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Groups, config.Profile = 1, "wan" } // a stall must not start an election
	for i := 1; i <= 3; i++ {
		c.open(i, t.TempDir())
	}
	c.voters("n1", "n2", "n3")
	for i := range c.all {
		w := &wanderer{to: c.all[i].config.Redis, key: "k"}
		cluster.Eventually(t, "the first answer by "+i, func() error { return w.writeOnce(0) })
		w.close()
	}
	for attempt := 1; ; attempt++ {
		elections, err := underHandovers(c, 8)
		switch {
		case err == nil:
			return
		case elections == 0 || attempt == 5:
			t.Fatal(err)
		}
		t.Logf("RETRIED after %d elections that no handover explains: %v", elections, err)
	}
}

// underHandovers hands the lead over some times while clients write. It returns how many
// elections there were besides, and the first error that a client was given.
func underHandovers(c *nodes, times int) (elections int, failed error) {
	before := termOfFirst(c)
	failures := make(chan error, 8)
	stop := make(chan struct{})
	var done [8]atomic.Int64
	for i := range done {
		w := &wanderer{to: c.addr(0, 1+i%3), key: fmt.Sprint("k", i)}
		go func() { failures <- w.write(stop, &done[i]) }()
	}
	handed, ended := 0, 0
	for range times {
		answered := make([]int64, len(done))
		for i := range done {
			answered[i] = done[i].Load()
		}
		cluster.Eventually(c.t, "leadership of group 1 moves", func() error {
			if g := leaderOfFirst(c); g == nil || g.TransferLeadership("") != nil {
				return errors.New("nobody has handed it over")
			}
			handed++
			return nil
		})
		cluster.Eventually(c.t, "everybody goes on", func() error {
			select {
			case failed = <-failures:
				ended++
				return nil
			default:
			}
			for i := range done {
				if done[i].Load() < answered[i]+2 {
					return fmt.Errorf("client %d has had %d answers", i, done[i].Load())
				}
			}
			return nil
		})
		if failed != nil {
			break
		}
	}
	close(stop)
	for ; ended < len(done); ended++ {
		failed = cmp.Or(failed, <-failures)
	}
	return termOfFirst(c) - before - handed, failed
}

// termOfFirst waits until somebody leads group 1, and returns in which term.
func termOfFirst(c *nodes) (term int) {
	cluster.Eventually(c.t, "a leader of group 1", func() error {
		if g := leaderOfFirst(c); g != nil {
			term = int(g.Term())
		}
		if term == 0 {
			return errors.New("nobody leads")
		}
		return nil
	})
	return term
}

func leaderOfFirst(c *nodes) *group.Group {
	for _, n := range c.all {
		if g := n.cluster.Group(1); g != nil && g.Serving() {
			return g
		}
	}
	return nil
}

// wanderer is a client that goes where it is sent.
type wanderer struct {
	to, key string
	conns   map[string]*wandererConn
}

type wandererConn struct {
	net.Conn
	r *bufio.Reader
}

// write writes and reads until stop closes, or something fails.
func (w *wanderer) write(stop <-chan struct{}, done *atomic.Int64) error {
	defer w.close()
	for n := 0; ; n++ {
		select {
		case <-stop:
			return nil
		default:
		}
		if err := w.writeOnce(n); err != nil {
			return fmt.Errorf("after %d answers: %w", n, err)
		}
		done.Add(1)
	}
}

// writeOnce writes, or reads if n is odd, wherever it is sent to.
func (w *wanderer) writeOnce(n int) error {
	command := "INCR " + w.key
	if n%2 == 1 {
		command = "EXISTS " + w.key
	}
	for {
		reply, err := w.ask(command)
		switch {
		case err != nil:
			return err
		case strings.HasPrefix(reply, "-MOVED "):
			w.to = strings.Fields(reply)[2]
		case !strings.HasPrefix(reply, ":"):
			return fmt.Errorf("%s to %s: %s", command, w.to, reply)
		default:
			return nil
		}
	}
}

func (w *wanderer) close() {
	for _, c := range w.conns {
		c.Close()
	}
}

func (w *wanderer) ask(command string) (string, error) {
	c := w.conns[w.to]
	if c == nil {
		nc, err := nettest.Memory.Dial(context.Background(), w.to)
		if err != nil {
			return "", err
		}
		c = &wandererConn{nc, bufio.NewReader(nc)}
		if w.conns == nil {
			w.conns = make(map[string]*wandererConn)
		}
		w.conns[w.to] = c
	}
	c.SetDeadline(time.Now().Add(cluster.Patience))
	if _, err := fmt.Fprintf(c, "%s\r\n", command); err != nil {
		return "", err
	}
	line, err := c.r.ReadString('\n')
	return strings.TrimSpace(line), err
}
