package redisserver

import (
	"bytes"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
)

// handler answers a command that the connection handles itself. Arity has been
// checked.
type handler func(c *conn, args [][]byte) kv.Reply

var handlers map[string]handler

func init() { // not a literal: handlers look at the table themselves
	handlers = map[string]handler{
		"acl":            func(c *conn, a [][]byte) kv.Reply { return c.server.acl.Answer(c.server.ctx, c.user, a) },
		"asking":         inCluster(always(kv.OK)),
		"auth":           auth,
		"client":         client,
		"cluster":        inCluster(cluster),
		"command":        func(_ *conn, a [][]byte) kv.Reply { return command.AboutReply(a) },
		"config":         config,
		"dbsize":         func(c *conn, _ [][]byte) kv.Reply { return c.keys.Size(c.db) },
		"debug":          debug,
		"discard":        discard,
		"echo":           func(c *conn, a [][]byte) kv.Reply { return kv.BulkString(string(a[1])) },
		"eval":           eval,
		"eval_ro":        eval,
		"evalsha":        eval,
		"evalsha_ro":     eval,
		"exec":           exec,
		"flushall":       flush,
		"flushdb":        flush,
		"function":       func(_ *conn, a [][]byte) kv.Reply { return command.FunctionReply(a) },
		"hello":          hello,
		"info":           info,
		"keys":           search,
		"lastsave":       func(c *conn, _ [][]byte) kv.Reply { return kv.IntReply(c.node.Info().LastSave) },
		"latency":        latency,
		"lolwut":         lolwut,
		"memory":         memory,
		"module":         always(kv.ArrayReply()),
		"monitor":        monitor,
		"multi":          multi,
		"object":         object,
		"ping":           ping,
		"psubscribe":     subscribe,
		"publish":        publish,
		"pubsub":         describeSubscribers,
		"punsubscribe":   unsubscribe,
		"quit":           quit,
		"raftkv.changes": changes,
		"raftkv.fault":   faults,
		"raftkv.list":    list,
		"raftkv.watch":   watchKeys,
		"randomkey":      func(c *conn, _ [][]byte) kv.Reply { return c.keys.Random(c.db) },
		"readonly":       inCluster(func(c *conn, _ [][]byte) kv.Reply { c.readonly = true; return kv.OK }),
		"readwrite":      inCluster(func(c *conn, _ [][]byte) kv.Reply { c.readonly = false; return kv.OK }),
		"reset":          reset,
		"role":           role,
		"scan":           search,
		"script":         scriptCommand,
		"select":         selectDB,
		"sentinel":       sentinel,
		"slowlog":        func(c *conn, a [][]byte) kv.Reply { return c.server.slow.Answer(a) },
		"spublish":       publish,
		"ssubscribe":     subscribe,
		"subscribe":      subscribe,
		"sunsubscribe":   unsubscribe,
		"time":           now,
		"unsubscribe":    unsubscribe,
		"unwatch":        unwatch,
		"wait":           func(c *conn, a [][]byte) kv.Reply { return c.keys.Wait(a) },
		"waitaof":        func(c *conn, a [][]byte) kv.Reply { return c.keys.WaitAOF(a) },
		"watch":          watchForExec,
	}
}

func always(r kv.Reply) handler { return func(*conn, [][]byte) kv.Reply { return r } }

// unknownSub refuses a sub-command; those that the table does not have never get here.
func unknownSub(args [][]byte) kv.Reply { return command.UnknownSubcommand(args).Reply() }

func ping(c *conn, a [][]byte) kv.Reply {
	if c.hears.Any() && c.protocol == 2 && len(a) <= 2 {
		return kv.ArrayReply(kv.BulkString("pong"), kv.BulkString(string(bytes.Join(a[1:], nil))))
	}
	switch len(a) {
	case 1:
		return kv.SimpleReply("PONG")
	case 2:
		return kv.BulkString(string(a[1]))
	}
	return kv.ErrorReply("ERR wrong number of arguments for 'ping' command")
}

func quit(c *conn, _ [][]byte) kv.Reply {
	c.closing = true
	return kv.OK
}

func reset(c *conn, _ [][]byte) kv.Reply {
	c.multi = transaction{}
	c.readonly, c.db = false, 0
	c.scanned = scanned{}
	c.replies = allReplies
	c.unmonitor()
	c.unsubscribeAll()
	c.untrack()
	c.unwatchKeys()
	c.putPushes() // none must come behind the reply
	c.protocol = 2
	c.resetAuth()
	c.SetName("") //nolint:errcheck // no name can always be shown
	return kv.SimpleReply("RESET")
}

func latency(c *conn, a [][]byte) kv.Reply {
	if command.Is(a[1], "histogram") {
		return c.server.Stats.Histogram(a[2:])
	}
	return c.server.slow.AnswerLatency(a)
}

func selectDB(c *conn, a [][]byte) kv.Reply {
	db, err := c.selectable(a[1])
	if err != "" {
		return err.Reply()
	}
	c.db = db
	return kv.OK
}

func now(c *conn, _ [][]byte) kv.Reply { return timeReply(c.server.opts.Now()) }

func timeReply(t time.Time) kv.Reply {
	return kv.ArrayReply(kv.BulkString(strconv.FormatInt(t.Unix(), 10)), kv.BulkString(strconv.Itoa(t.Nanosecond()/1000)))
}

func lolwut(c *conn, _ [][]byte) kv.Reply {
	return kv.Reply{Kind: kv.Verbatim, Str: []byte("raftkv ver. " + c.server.opts.Version + "\n")}
}

// local executes a command that the connection answers itself. False: see inline.
func (c *conn) local(cmd command.Parsed) bool {
	if c.pipeline(cmd) {
		return true
	}
	if c.inline && !prompt[cmd.Spec.Name] || !c.mayBePassed(cmd.Spec) && !c.turn.settled() || !c.yieldToStreamReaders(cmd) {
		return false
	}
	c.turn.inOrder(func() { c.runLocal(cmd, func() kv.Reply { return c.answer(cmd.Spec, cmd.Args) }) })
	return true
}

// mayBePassed tells whether the commands behind a local one may be executed before it. A message goes out behind the writes
// before it in any case, but must not come behind the key events of later ones.
func (c *conn) mayBePassed(spec *command.Spec) bool {
	switch spec.Name {
	case "ping", "echo":
		return true
	case "publish", "spublish":
		return !c.notifiesKeyEvents()
	}
	return false
}

func (c *conn) notifiesKeyEvents() bool { return c.node.Setting(pubsub.NotifySetting) != "" }

// runLocal answers a command with the result of execute.
func (c *conn) runLocal(cmd command.Parsed, execute func() kv.Reply) {
	if c.gone {
		return
	}
	start := c.turn.start
	if !c.inline {
		c.turn.worker.Yield()
		start = time.Now()
	}
	keep := c.trackReads(cmd)
	r := execute()
	took := time.Since(start)
	c.noteSlow(cmd.Spec, cmd.Args, took)
	c.replyLocal(cmd, r, took)
	if c.endOrder != nil {
		c.finishOrder()
	}
	if keep != nil && c.tracked != nil { // EXEC may have ended the tracking
		c.invalidateStale(keep)
		c.tracked.reader.Answered()
	}
}

// replyLocal counts and answers a command that no step of the turn counts.
func (c *conn) replyLocal(cmd command.Parsed, r kv.Reply, took time.Duration) {
	c.publishState()
	c.server.Stats.Count(cmd.Spec, stats.OutcomeOf(&r), took)
	c.countCommand(cmd, &r)
	c.server.recordClusterError(&r, c.turn.start)
	c.takeInvalidations()
	c.selectReplyFault(cmd, &r)
	c.reply(r)
}

// prompt are the commands without a key that never wait and take no time.
var prompt = map[string]bool{"ping": true, "echo": true, "readonly": true, "readwrite": true, "asking": true, "select": true, "multi": true, "discard": true}

// answer finds and runs the handler of a command.
func (c *conn) answer(spec *command.Spec, args [][]byte) kv.Reply {
	handler, refused := handlers[spec.Name], command.Refusal(spec, args)
	switch {
	case spec.Name == "swapdb" && c.standalone: // Redis's words about cluster mode would tell this client nothing
		return kv.ErrorReply("ERR SWAPDB is not supported: it would have to rename all stored keys of both databases at once")
	case refused != "":
		return refused.Reply()
	case len(spec.Subcommands) > 0 && len(args) == 2 && command.Is(args[1], "help"):
		return command.HelpReply(spec)
	case handler == nil:
		return command.UnknownCommand(args).Reply()
	}
	return handler(c, args)
}
