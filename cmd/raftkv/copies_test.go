package main

import (
	"testing"

	"raftkv/kv/wire"
)

func TestCopiesNamesTheNodesItWaitsFor(t *testing.T) {
	f := newFakeNode(t)
	f.answer = `{"epoch":7}`
	looks := 0
	f.next = func() {
		switch looks++; looks {
		case 2:
			f.status.Nodes[1].State = wire.NodeUp
		case 3:
			f.m.Groups[1].Replicas[1].Voter = true
		}
	}
	want(t, 0, []string{"waiting for n2 (no answer", "copying to n2"}, "copies", "5", f.addr())
}
