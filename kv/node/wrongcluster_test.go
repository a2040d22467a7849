package node

import (
	"strings"
	"testing"
	"time"
)

func TestNodeAloneInAClusterOfItsOwnJoinsNoOther(t *testing.T) {
	inVirtualTime(t, testNodeAloneInAClusterOfItsOwnJoinsNoOther)
}

func testNodeAloneInAClusterOfItsOwnJoinsNoOther(t *testing.T) {
	c := newNodes(t)
	c.open(1, t.TempDir())
	dir := t.TempDir()
	c.edit = func(config *Config) { config.Bootstrap, config.Join = true, nil }
	c.stop(c.open(2, dir))
	c.edit = nil // told to join the first node
	stray := c.start(2, dir)
	delete(c.all, "n2")
	select {
	case <-stray.fatal:
	case <-time.After(time.Minute):
		t.Fatal("it serves on")
	}
	if err := stray.Failure(); err == nil || !strings.Contains(err.Error(), "cannot join another cluster: the data folder") {
		t.Errorf("it ended with %v", err)
	}
	if err := stray.Close(); err != nil {
		t.Error(err)
	}
}
