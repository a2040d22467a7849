//go:build long

package realredis

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"testing"
	"time"

	"raftkv/kv/redis/resp"
)

// Conn is a connection to redis-server that shows replies as their bytes.
type Conn struct {
	t  testing.TB
	nc net.Conn
	in *bufio.Reader
}

// Dial connects to the socket that Start returned, until the test ends.
func Dial(t testing.TB, socket string) *Conn {
	t.Helper()
	nc, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	return &Conn{t: t, nc: nc, in: bufio.NewReader(nc)}
}

// Do sends a command and returns the bytes of its reply.
func (c *Conn) Do(args ...[]byte) []byte {
	c.t.Helper()
	c.nc.SetDeadline(time.Now().Add(Timeout))
	if _, err := c.nc.Write(resp.AppendCommand(nil, args...)); err != nil {
		c.t.Fatal(err)
	}
	return c.Next()
}

// Next returns the bytes of what comes next.
func (c *Conn) Next() []byte {
	c.t.Helper()
	c.nc.SetDeadline(time.Now().Add(Timeout))
	raw, err := readRaw(c.in)
	if err != nil {
		c.t.Fatalf("no reply: %v", err)
	}
	return raw
}

// DoWords is Do for words.
func (c *Conn) DoWords(args ...string) string {
	c.t.Helper()
	var words [][]byte
	for _, a := range args {
		words = append(words, []byte(a))
	}
	return string(c.Do(words...))
}

// readRaw returns the bytes of one reply, of either protocol version.
func readRaw(r *bufio.Reader) ([]byte, error) {
	raw, err := r.ReadBytes('\n')
	if err != nil {
		return nil, err
	}
	n := 0
	switch raw[0] {
	case '$', '=', '!', '*', '~', '>', '%':
		if n, err = strconv.Atoi(string(raw[1 : len(raw)-2])); err != nil {
			return nil, fmt.Errorf("reply line %q: %w", raw, err)
		}
	}
	switch raw[0] {
	case '$', '=', '!':
		if n >= 0 {
			bulk := make([]byte, n+2)
			if _, err := io.ReadFull(r, bulk); err != nil {
				return nil, err
			}
			raw = append(raw, bulk...)
		}
	case '%':
		n *= 2
		fallthrough
	case '*', '~', '>':
		for range max(n, 0) {
			elem, err := readRaw(r)
			if err != nil {
				return nil, err
			}
			raw = append(raw, elem...)
		}
	}
	return raw, nil
}
