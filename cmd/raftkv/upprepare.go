package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/security/password"
	"raftkv/kv/wire"
)

// prepare creates the cluster's file, or checks that the existing one matches the flags.
func (o *upOptions) prepare(cmd *cobra.Command, c *localcluster.Cluster) error {
	if err := checkUnexpanded(o.data, cmd.ErrOrStderr()); err != nil {
		return err
	}
	begun, err := c.Begun()
	if err != nil && !errors.Is(err, localcluster.ErrNoCluster) {
		return err
	}
	if !begun {
		if err := o.spec.Check(); err != nil {
			return misuse{err}
		}
	}
	if err := o.first.prepare(c.Dir(), begun); err != nil {
		return err
	}
	if !begun {
		if err := o.findPorts(cmd.Context()); err != nil {
			return err
		}
		if err := o.create(c); err != nil {
			return err
		}
	} else if err := o.fits(cmd, c); err != nil {
		return err
	}
	if begun {
		if err := c.AddFlags(append(slices.Clone(o.spec.Flags), o.fixed...)); err != nil {
			return err
		}
	}
	kept, err := o.keepFile(c, cmd.ErrOrStderr())
	switch {
	case err != nil:
		return err
	case o.passwordFile != "" || kept: // its name is among the nodes' flags
		return c.Require()
	case o.password != "":
		return c.Require(passwordVariable)
	case cmd.Flags().Changed("password"):
		return c.Require()
	}
	return nil
}

// keepFile reports whether the nodes use the password file of an earlier start, and if so reads the password from it. The
// file takes precedence, so keepFile warns if a different password was given.
func (o *upOptions) keepFile(c *localcluster.Cluster, warn io.Writer) (bool, error) {
	nodes, err := c.Nodes()
	path := flagOf(nodes, "password-file")
	if err != nil || path == "" || o.passwordFile != "" {
		return false, err
	}
	if !descriptor.Shareable(path) { // recorded by release 1.5.0 or earlier, or replaced since
		return false, fmt.Errorf("the password file of an earlier start, %s, is a pipe or a descriptor, which the nodes cannot read: "+
			"give --password-file again, with --new-protection if the nodes then refuse the password", path)
	}
	source, err := password.Open(path)
	if err != nil {
		return true, nil // the nodes report this error
	}
	warnOfPasswords(warn, source)
	if o.password != "" && !slices.Contains(source.Valid(), o.password) {
		fmt.Fprintf(warn, "raftkv: the given password is not used: the nodes still read theirs from %s. "+
			"Write the new one into the first line of that file, or replace the file with --new-protection\n", path)
	}
	o.password = source.Newest()
	return true, nil
}

// fits rejects changes to settings that are fixed when a cluster is created.
func (o *upOptions) fits(cmd *cobra.Command, c *localcluster.Cluster) error {
	nodes, err := c.Nodes()
	if err != nil {
		return err
	}
	if cmd.Flags().Changed("nodes") && o.spec.Nodes != len(nodes) {
		return fmt.Errorf("%s already has a cluster of %d nodes: omit --nodes to start it, then add nodes with `%s`. "+
			"For a new cluster, use another --data directory", c.Dir(), len(nodes), o.command("node", "add"))
	}
	first, err := c.Initial()
	if err != nil {
		return err
	}
	given := localcluster.Spec{Nodes: first.Nodes, Groups: o.spec.Groups, Copies: o.spec.Copies}
	if cmd.Flags().Changed("groups") && given.InitialGroups() != first.InitialGroups() {
		return fmt.Errorf("%s already has a cluster, and --groups only applies to a new one: "+
			"omit the flag, or use another --data directory", c.Dir())
	}
	if cmd.Flags().Changed("copies") && given.InitialCopies() != first.InitialCopies() {
		return fmt.Errorf("cannot apply --copies to the existing cluster in %s: start it without the flag, then run `%s`",
			c.Dir(), o.command("copies", fmt.Sprint(given.InitialCopies())))
	} else if cmd.Flags().Changed("copies") {
		o.copies = given.InitialCopies()
	}
	for _, n := range nodes {
		if is := logStoreOf(n.Dir); cmd.Flags().Changed("log-store") && is != "" && is != o.logStore.value {
			return fmt.Errorf("cannot change the log store of the existing cluster in %s (currently %s): "+
				"omit --log-store, or use another --data directory", c.Dir(), is)
		}
	}
	for _, p := range []struct {
		flag string
		port int
		addr string
	}{
		{"redis-port", o.spec.RedisPort, nodes[0].Redis},
		{"http-port", o.spec.HTTPPort, nodes[0].HTTP},
		{"peer-port", o.spec.PeerPort, nodes[0].Peer},
	} {
		if cmd.Flags().Changed(p.flag) && o.ports.value != autoPorts && p.addr != fmt.Sprintf("127.0.0.1:%d", p.port) {
			return fmt.Errorf("cannot change the ports of the existing cluster in %s (the first node is at %s): "+
				"omit --%s, or use another --data directory", c.Dir(), p.addr, p.flag)
		}
	}
	return o.fitsRunning(nodes)
}

// fitsRunning refuses a first password or another standalone port while all nodes run: users would rely on them at once.
func (o *upOptions) fitsRunning(nodes []localcluster.Node) error {
	if slices.ContainsFunc(nodes, func(n localcluster.Node) bool { return n.State() == localcluster.Dead }) {
		return nil
	}
	if o.plain != 0 && nodes[0].Standalone != fmt.Sprintf("127.0.0.1:%d", o.plain) {
		return fmt.Errorf("the cluster is running with a different --standalone-port: stop it first with `%s`", o.command("down"))
	}
	id, _ := datadir.ReadIdentity(nodes[0].Dir) // a node that starts has none yet
	if o.password != "" && id != nil && id.Protection != nil && len(id.Protection.Passwords) == 0 {
		return fmt.Errorf("the cluster is running without a password: to set one, first stop the cluster with `%s`", o.command("down"))
	}
	return nil
}

// logStoreOf returns the kind of a node's log store, or "" if it has none yet.
func logStoreOf(dir string) string {
	for store, name := range map[string]string{raftlog.WAL: "wal", raftlog.BoltDB: "log.db"} {
		if found, _ := diskfile.Glob(dir, filepath.Join("groups", "*", name)); len(found) > 0 {
			return store
		}
	}
	return ""
}

// warnOfOtherCopies says if the number of copies was changed since the cluster began with --copies. Only running nodes know that.
func (o *upOptions) warnOfOtherCopies(ctx context.Context, out io.Writer) {
	if o.copies == 0 {
		return
	}
	var status wire.Status
	to := &operate.Target{Addrs: o.addrs, Web: o.web(), Password: o.password, Command: o.command}
	if _, err := to.Fetch(ctx, "/v1/status", &status); err == nil && status.Copies != o.copies {
		fmt.Fprintf(out, "--copies only applies to a new cluster, and this one was changed to %d: change it back with `%s`\n",
			status.Copies, o.command("copies", fmt.Sprint(o.copies)))
	}
}
