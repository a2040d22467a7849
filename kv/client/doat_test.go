package client

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
)

// DoAt asks the node that is named, whoever leads, and sends a write once.
func TestDoAt(t *testing.T) { synctest.Test(t, testDoAt) }

func testDoAt(t *testing.T) {
	f := newFake(t, 2)
	c := f.client(Options{})
	if _, err := c.DoAt(t.Context(), f.nodes[1].addr, "GET", "k"); code(err) != "MOVED" {
		t.Errorf("a node that does not lead: %v", err)
	}
	if _, err := c.DoAt(t.Context(), f.nodes[0].addr, "SET", "k", "v"); err != nil || f.value("k") != "v" {
		t.Errorf("the leader: %v, k is %q", err, f.value("k"))
	}
	f.commands()
	f.script(dropBefore)
	if reply, err := c.DoAt(t.Context(), f.nodes[0].addr, "GET", "k"); err != nil || string(reply.Str) != "v" {
		t.Errorf("a read over a broken connection: %v, %v", reply, err)
	}
	f.script(dropAfter)
	if _, err := c.DoAt(t.Context(), f.nodes[0].addr, "APPEND", "k", "w"); !errors.Is(err, ErrUncertain) || f.value("k") != "vw" {
		t.Errorf("a write without an answer: %v, k is %q", err, f.value("k"))
	}
	if got, want := f.commands(), []string{"n0 GET k", "n0 GET k", "n0 APPEND k w"}; !slices.Equal(got, want) {
		t.Errorf("the nodes got %q, want %q", got, want)
	}
}
