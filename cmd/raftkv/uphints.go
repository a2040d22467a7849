package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/wire"
	"raftkv/shard/agreed"
)

// printHints prints the first commands to try. Each must work as printed, and none shows the password.
func (o *upOptions) printHints(ctx context.Context, out io.Writer, nodes []localcluster.Node, groups int) error {
	first := nodes[max(0, slices.IndexFunc(nodes, func(n localcluster.Node) bool { return n.State() == localcluster.Running }))]
	_, port, err := net.SplitHostPort(first.Redis)
	if err != nil {
		return err
	}
	var redisLogin, curlLogin, urlLogin string
	if o.password != "" {
		redisLogin, curlLogin, urlLogin = " --askpass", " -u default", "default:PASSWORD@"
	}
	fmt.Fprintf(out, "Try:  redis-cli -c -p %s%s set a 1\n", port, redisLogin)
	fmt.Fprintf(out, "      curl%s http://%s/v1/kv/a\n", curlLogin, first.HTTP)
	fmt.Fprintf(out, "      %s\n", o.command("status"))
	fmt.Fprintf(out, "      %s    # who leads now?\n", o.command("node", "kill", first.ID))
	if o.password != "" {
		fmt.Fprintln(out, "      redis-cli and curl ask for the password; raftkv takes it from RAFTKV_PASSWORD or RAFTKV_PASSWORD_FILE")
	}
	if first.Standalone != "" {
		fmt.Fprintf(out, "Non-cluster Redis clients:  redis://%s%s\n", urlLogin, first.Standalone)
		if groups > 1 && o.lacksTransactions(ctx) {
			fmt.Fprintf(out, "      commands that span groups work only after `%s`\n", o.command("upgrade", "--finish"))
		}
	}
	return nil
}

// lacksTransactions reports whether the cluster is known to be below the feature level of transactions across groups. An upgrade
// from that level or a later one does not affect them.
func (o *upOptions) lacksTransactions(ctx context.Context) bool {
	var status wire.Status
	to := &operate.Target{Addrs: o.addrs, Web: o.web(), Password: o.password, Command: o.command}
	_, err := to.Fetch(ctx, "/v1/status", &status)
	return err == nil && status.FeatureLevel < agreed.TransactionsLevel
}
