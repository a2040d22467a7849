package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
	"raftkv/kv/client/retryhook"
	"raftkv/kv/redis/command"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// slowReply is the latency from which redis-cli prints a command's duration.
const slowReply = 500 * time.Millisecond

// redis executes a Redis command where its key is, and answers as redis-cli does.
func (t *task) redis(ctx context.Context, spec *command.Spec, words []string) (string, error) {
	c, addrs, err := t.connect(ctx, t.needsStandalone(spec, words))
	if err != nil {
		return "", err
	}
	began := time.Now()
	text, err := t.withProgress(ctx, t.waitReason, func(ctx context.Context) (string, error) {
		timeout, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
		defer cancel()
		var reply kv.Reply
		var err error
		switch join := replyMergers[spec.Name]; {
		case join != nil:
			reply, err = t.fanOut(timeout, c, spec, words, join)
		case spec.FirstKey == 0:
			reply, err = doOnAnyNode(timeout, c, addrs, words)
		default:
			reply, err = c.Do(retryhook.With(timeout, t.reportRetry), words...)
		}
		if refused, ok := asReplyError(err); ok {
			if needsOwnConnection(refused) {
				return "", fmt.Errorf("%s needs a dedicated connection: use redis-cli -c -p %s", strings.ToUpper(words[0]), port(addrs[0]))
			}
			reply, err = refused.Reply(), nil
		}
		if err != nil {
			return "", t.noReplyError(ctx, words[0], err)
		}
		return Format(reply, raw(words)), nil
	})
	if took := time.Since(began); err == nil && took >= slowReply {
		text += fmt.Sprintf("\n(%.2fs)", took.Seconds())
	}
	return text, err
}

func (t *task) reportRetry() {
	t.report("outcome unknown; retrying with the same request number")
}

// asReplyError returns err as the command's error reply. An error that only describes the outcome of an attempt is not
// a reply.
func asReplyError(err error) (refused kv.ReplyError, ok bool) {
	if errors.Is(err, client.ErrUncertain) {
		return kv.ReplyError(err.Error()), true
	}
	ok = errors.As(err, &refused) && refused.Error() == err.Error()
	return refused, ok
}

// needsOwnConnection reports whether the client refused a command because it would affect other users of a shared
// connection.
func needsOwnConnection(e kv.ReplyError) bool {
	return strings.Contains(string(e), "connections are shared")
}

func port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

// needsStandalone reports whether a command may use keys of several slots. All others go straight to their leader's Redis port, so that a
// frozen follower does not delay them.
func (t *task) needsStandalone(spec *command.Spec, words []string) bool {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	// A script may use keys that it does not declare, but a remote standalone port may be behind a firewall.
	return spec.Parse(args).Slot&shard.Several != 0 || spec.Scripts() && t.opts.Local != nil
}

// connect returns a client and its addresses: the standalone ports if they are wanted and there are any, or else the Redis ports.
func (t *task) connect(ctx context.Context, wantStandalone bool) (*client.Client, []string, error) {
	addrs, standalone, err := t.redisAddrs(ctx)
	if err != nil {
		return nil, nil, err
	}
	standalone = slices.DeleteFunc(standalone, func(addr string) bool { return addr == "" })
	if wantStandalone && len(standalone) > 0 {
		addrs = standalone
	}
	t.Console.mu.Lock()
	defer t.Console.mu.Unlock()
	if t.clients[wantStandalone] == nil {
		secret := func() string { return t.opts.Web.Secret(t.opts.Password) }
		c, err := client.New(client.Options{
			Addrs: addrs, User: t.opts.Web.User, PasswordFunc: secret, TLS: t.opts.Web.TLS, Insecure: t.opts.Web.Insecure,
			Dial: t.cluster().Web.Dial,
		})
		if err != nil {
			return nil, nil, err
		}
		t.clients[wantStandalone] = c
	}
	return t.clients[wantStandalone], addrs, nil
}

func (t *task) redisAddrs(ctx context.Context) (redis, standalone []string, err error) {
	if t.opts.Local != nil {
		nodes, err := t.opts.Local.Nodes()
		for _, n := range nodes {
			redis, standalone = append(redis, n.Redis), append(standalone, n.Standalone)
		}
		return redis, standalone, err
	}
	var status wire.Status
	if _, err := t.cluster().Fetch(ctx, "/v1/status", &status); err != nil {
		return nil, nil, err
	}
	for _, n := range status.Nodes {
		redis, standalone = append(redis, n.Redis), append(standalone, onHostOf(n.Redis, n.Standalone))
	}
	return redis, standalone, nil
}

// onHostOf returns the port of a bind address on the host that a node announces. A loopback or wildcard address would lead to this machine.
func onHostOf(announced, bound string) string {
	host, _, err := net.SplitHostPort(announced)
	if err != nil || bound == "" {
		return ""
	}
	return net.JoinHostPort(host, port(bound))
}

// waitReason says what a Redis command waits for.
func (t *task) waitReason(ctx context.Context) string {
	if o, err := t.cluster().Overview(ctx); err == nil && o.Headline.Severity != summary.Healthy {
		return "for an answer. " + o.Headline.Text
	}
	return "for an answer."
}

// noReplyError words why a command has no answer.
func (t *task) noReplyError(ctx context.Context, name string, err error) error {
	if ctx.Err() != nil {
		return err
	}
	o, looked := t.cluster().Overview(ctx)
	if looked != nil {
		return fmt.Errorf("%s was not executed: %w", strings.ToUpper(name), looked)
	}
	text := fmt.Sprintf("%s was not executed. %s", strings.ToUpper(name), o.Headline.Text)
	if o.Headline.Advice != "" {
		text += " To fix: " + o.Headline.Advice
	}
	return errors.New(text)
}

// doOnAnyNode executes a command without keys on the first node that answers.
func doOnAnyNode(ctx context.Context, c *client.Client, addrs []string, words []string) (reply kv.Reply, err error) {
	for _, addr := range addrs {
		reply, err = c.DoAt(ctx, addr, words...)
		if refused := kv.ReplyError(""); err == nil || errors.As(err, &refused) || ctx.Err() != nil {
			return reply, err
		}
	}
	return reply, err
}

// replyMergers has the commands that cover all keys. A node answers only for the groups that it leads, so these
// commands go to all leaders and their replies are merged.
var replyMergers = map[string]func([]kv.Reply) kv.Reply{
	"dbsize":    sumReplies,
	"flushall":  firstReply,
	"flushdb":   firstReply,
	"keys":      mergeKeyLists,
	"randomkey": anyReply,
}

func sumReplies(replies []kv.Reply) (all kv.Reply) {
	all.Kind = kv.Int
	for _, r := range replies {
		all.Int += r.Int
	}
	return all
}

func firstReply(replies []kv.Reply) kv.Reply { return replies[0] }

func anyReply(replies []kv.Reply) kv.Reply {
	for _, r := range replies {
		if r.Kind != kv.Nil {
			return r
		}
	}
	return kv.Reply{}
}

// mergeKeyLists lists each key once. A slot's previous leader may still answer for it.
func mergeKeyLists(replies []kv.Reply) (all kv.Reply) {
	all.Kind = kv.Array
	for _, r := range replies {
		all.Elems = append(all.Elems, r.Elems...)
	}
	slices.SortFunc(all.Elems, func(a, b kv.Reply) int { return bytes.Compare(a.Str, b.Str) })
	all.Elems = slices.CompactFunc(all.Elems, func(a, b kv.Reply) bool { return bytes.Equal(a.Str, b.Str) })
	return all
}

// errMoving: a command about all keys has missed some, or met some twice.
var errMoving = errors.New("the command may have missed some keys: some hash slots are migrating or have no leader")

// fanOut executes a command on all nodes that lead groups. It repeats that if leaders change meanwhile, and until all
// slots are covered.
func (t *task) fanOut(ctx context.Context, c *client.Client, spec *command.Spec, words []string, join func([]kv.Reply) kv.Reply) (all kv.Reply, err error) {
	partly := false
	err = operate.Await(ctx, client.DefaultTimeout, "leaders of all groups", func(ctx context.Context) (bool, error) {
		leaders, err := t.cluster().Leaders(ctx)
		if err != nil {
			return false, err
		}
		var replies []kv.Reply
		var covered []shard.Range
		for _, addr := range leaders {
			// A node answers for what it leads. One that leads nothing any more says that there are no keys.
			slots, err := slotsOf(ctx, c, addr)
			if err == nil {
				var reply kv.Reply
				reply, err = c.DoAt(ctx, addr, words...)
				partly = partly || err == nil
				replies = append(replies, reply)
			}
			if err == nil {
				var now []shard.Range
				if now, err = slotsOf(ctx, c, addr); err == nil && !slices.Equal(now, slots) {
					err = errMoving
				}
			}
			if err != nil {
				refused, final := asReplyError(err)
				return final && refused.Code() != "MOVED" && refused.Code() != "CLUSTERDOWN", err
			}
			covered = append(covered, slots...)
		}
		if !shard.Whole(covered) {
			return false, errMoving
		}
		all = join(replies)
		return true, nil
	})
	if err != nil && partly && spec.Write() && !errors.Is(ctx.Err(), context.Canceled) {
		err = kv.ReplyError(fmt.Sprintf("UNCERTAIN it was done on some nodes, and perhaps not on all: run it again (%v)", err))
	}
	return all, err
}

// slotsOf returns the slots that a node itself claims to serve.
func slotsOf(ctx context.Context, c *client.Client, addr string) ([]shard.Range, error) {
	reply, err := c.DoAt(ctx, addr, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(reply.Str)) {
		// id address flags master ping pong epoch link slots...
		if words := strings.Fields(line); len(words) > 8 && strings.HasPrefix(words[2], "myself") {
			return shard.ParseRanges(strings.Join(words[8:], ","))
		}
	}
	return nil, errMoving // it leads nothing
}
