package client

import (
	"net"
	"testing"
)

// FakeAddrs starts a cluster for examples, which lives as long as the test program.
func FakeAddrs() []string {
	f := newFakeOn(forever{}, 1, func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) })
	return []string{f.nodes[0].addr}
}

// forever is a test that never ends.
type forever struct{ testing.TB }

func (forever) Helper()          {}
func (forever) Cleanup(func())   {}
func (forever) Fatal(why ...any) { panic(why) }
