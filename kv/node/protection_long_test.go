//go:build long

package node

import (
	"context"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// A folder remembers it, and a node that comes to the cluster is held to it, too.
func TestFoldersRememberTheProtection(t *testing.T) {
	c := newNodesOnTCP(t)
	secret := "sesame"
	c.edit = func(config *Config) { config.Password = secret }
	dir := t.TempDir()
	first := c.open(1, dir)

	secret = "sesane"
	guest := c.start(2, t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	if err := guest.Wait(ctx); err == nil || !strings.Contains(err.Error(), "another password") {
		t.Errorf("a node with a mistyped password joins: %v", err)
	}
	c.stop(guest)
	c.stop(first)

	for _, secret = range []string{"", "sesane"} {
		if n, err := Open(c.config(1, dir)); err == nil || !strings.Contains(err.Error(), "RAFTKV_PASSWORD") {
			t.Errorf("started again with the password %q: %v", secret, err)
			n.Close()
		}
	}
	secret = "sesame"
	c.stop(c.open(1, dir))
	c.edit = func(config *Config) { config.NewProtection = true }
	c.stop(c.open(1, dir))
	c.edit = nil
	c.open(1, dir)
}
