package node

import (
	"context"
	"slices"
	"time"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/timing"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// newGate returns the authenticator for clients.
func (n *Node) newGate() *access.Authenticator {
	gate := &access.Authenticator{Passwords: n.config.Passwords, StoredUsers: n.settings.Users, CatchUp: n.settings.CatchUp,
		Fresh: n.settings.Fresh, Change: n.settings.ChangeUsers, Logger: n.log}
	n.settings.Review = gate.Review
	return gate
}

// passwordsInterval is how often the password file is checked.
const passwordsInterval = time.Second

// passwordFileUnreadable is logged while the password file yields no passwords.
const passwordFileUnreadable = "the password file cannot be read, so the previous passwords stay valid"

// passwordProblem returns why the password file cannot be read, or "".
func (n *Node) passwordProblem() string {
	why := n.retryLog.Reason(passwordFileUnreadable, shard.Controller)
	if why == "" {
		return ""
	}
	return passwordFileUnreadable + ": " + why
}

// watchPasswordFile reloads the passwords when their file changes, until ctx ends.
func (n *Node) watchPasswordFile(ctx context.Context) {
	if !n.config.Passwords.Changes() {
		return
	}
	known := n.config.Passwords.Valid()
	for {
		if timing.Pause(ctx, passwordsInterval); ctx.Err() != nil {
			return
		}
		_, err := n.config.Passwords.Refresh() // a failed login may have reloaded them already
		n.retryLog.Record(passwordFileUnreadable, shard.Controller, err)
		valid := n.config.Passwords.Valid()
		if slices.Equal(valid, known) {
			continue
		}
		known = valid
		n.log.Info("the passwords have changed", "topic", "server", "valid", len(valid))
		for _, warning := range n.config.Passwords.Warnings() {
			n.log.Warn("a password may not be as intended", "topic", "server", "reason", warning)
		}
		now := n.folder.Identity().Protection.With(n.config.protection()) // slow, so outside the folder's mutex
		if err := n.folder.UpdateBestEffort(func(id *datadir.Identity) { id.Protection = now }); err != nil {
			n.log.Warn("node.json could not be written", "topic", "node", "error", err)
		}
	}
}
