package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"raftkv/kv/client"
	"raftkv/kv/wire"
)

// chooseNodes returns the node that names contains, or all nodes that are up if it is empty.
func (t *task) chooseNodes(ctx context.Context, names []string) ([]wire.NodeStatus, error) {
	if t.opts.Local != nil && len(names) > 0 { // the status would wait for nodes that are cut off
		if n, err := t.opts.Local.Node(names[0]); err == nil {
			var known wire.NodeStatus
			known.ID, known.Redis, known.HTTP, known.Standalone = n.ID, n.Redis, n.HTTP, n.Standalone
			return []wire.NodeStatus{known}, nil
		}
	}
	var status wire.Status
	if _, err := t.cluster().Fetch(ctx, "/v1/status", &status); err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return slices.DeleteFunc(status.Nodes, func(n wire.NodeStatus) bool { return n.State != wire.NodeUp }), nil
	}
	if n := status.Node(names[0]); n != nil {
		return []wire.NodeStatus{*n}, nil
	}
	return nil, fmt.Errorf("unknown node %.40q: type `status` to list the nodes", names[0])
}

// askNode sends a Redis command to one node, once, and prints a redirect like any other reply.
func (t *task) askNode(ctx context.Context, n wire.NodeStatus, words []string) (string, error) {
	addr := n.Redis
	if t.opts.ForwardAddressed && n.Standalone != "" {
		addr = n.Standalone
	}
	conn, err := t.opts.Web.Redis(t.opts.Password).Dial(addr)
	if err != nil {
		return "", fmt.Errorf("%s was not executed: %s cannot be reached: %w", strings.ToUpper(words[0]), n.ID, withoutAddresses(err))
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	return t.withProgress(ctx, func(context.Context) string { return "for " + n.ID }, func(context.Context) (string, error) {
		reply, err := conn.Do(client.DefaultTimeout, words)
		if err != nil {
			return "", fmt.Errorf("no reply from %s (the command may or may not take effect): %w", n.ID, withoutAddresses(err))
		}
		return Format(reply, raw(words)), nil
	})
}

// withoutAddresses reduces a network error to its cause, such as "connection refused".
func withoutAddresses(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the connection was closed by the node")
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		return call.Err
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

func (t *task) addNode(ctx context.Context, words []string) (string, error) {
	if len(words) > 1 {
		return "", usage(words)
	}
	n, err := t.cluster().AddNode(ctx)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s serves: redis %s, http %s", n.ID, n.Redis, n.HTTP), nil
}

func (t *task) snapshot(ctx context.Context, words []string) (string, error) {
	if len(words) > 2 {
		return "", usage(words)
	}
	nodes, err := t.chooseNodes(ctx, words[1:])
	var lines []string
	for _, n := range nodes {
		if err = t.cluster().TakeSnapshots(ctx, n.HTTP); err != nil {
			break
		}
		lines = append(lines, n.ID+" has a new snapshot of each replica")
	}
	return strings.Join(lines, "\n"), err
}
