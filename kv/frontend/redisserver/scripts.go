package redisserver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/acl"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/script"
	"raftkv/shard/agreed"
)

// This file serves EVAL and SCRIPT. A script runs on one node, in a workspace, under optimistic concurrency control
// (package txn). Only its effects are replicated, and the state machine validates them (kv/replication/fsm). A script
// may run more than once, so its PUBLISH calls are buffered until it has committed.

const errNoScript kv.ReplyError = "NOSCRIPT No matching script. Please use EVAL."

// scriptCommand serves SCRIPT.
func scriptCommand(c *conn, a [][]byte) kv.Reply {
	s := c.server
	switch strings.ToLower(string(a[1])) {
	case "load":
		compiled, err := s.scripts.Compile(string(a[2]))
		if err == "" {
			err = c.server.sizes.Check(command.Parse(a))
		}
		if err != "" {
			return err.Reply()
		}
		if bad := s.node.KeepScript(s.ctx, compiled.Text); bad != nil {
			return routing.ErrorOf(bad).Reply()
		}
		return kv.BulkString(compiled.SHA)
	case "exists":
		out := kv.ArrayReply()
		for _, sha := range a[2:] {
			id := strings.ToLower(string(sha))
			known := s.scripts.Find(id) != nil
			if !known && len(id) == 40 {
				_, known = s.node.Script(s.ctx, id)
			}
			out.Elems = append(out.Elems, kv.BoolInt(known))
		}
		return out
	case "flush":
		if len(a) > 3 || len(a) == 3 && !command.Is(a[2], "sync") && !command.Is(a[2], "async") {
			return kv.ErrorReply("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		}
		if err := s.node.ForgetScripts(s.ctx); err != nil {
			return routing.ErrorOf(err).Reply()
		}
		return kv.OK
	case "kill":
		return s.scripts.Kill()
	}
	return unknownSub(a)
}

// scriptOf returns the script with a SHA1 digest, from the local cache or from group 0.
func (s *Server) scriptOf(sha string) (*script.Script, kv.ReplyError) {
	if found := s.scripts.Find(sha); found != nil {
		return found, ""
	}
	if len(sha) != 40 {
		return nil, errNoScript
	}
	text, found := s.node.Script(s.ctx, sha)
	if !found {
		return nil, errNoScript
	}
	return s.scripts.Compile(text)
}

// scriptTextOf returns the script that a command adds to the cache, or nil.
func scriptTextOf(cmd command.Parsed) []byte {
	switch name := cmd.Spec.Name; {
	case name == "eval" || name == "eval_ro":
		return cmd.Args[1]
	case name == "script" && len(cmd.Args) == 3 && command.Is(cmd.Args[1], "load"):
		return cmd.Args[2]
	}
	return nil
}

// eval serves EVAL, EVALSHA, EVAL_RO and EVALSHA_RO.
func eval(c *conn, a [][]byte) kv.Reply {
	cmd := command.Parse(a)
	if c.server.monitors.Load() != nil {
		c.server.feedMonitors(c.db, c.nc.RemoteAddr().String(), cmd.Spec, c.args) // without database prefixes
	}
	t, err := c.transactionOfScript(cmd)
	if err != "" {
		return err.Reply()
	}
	return c.replyOf(t, c.executeTransaction(t))
}

// transactionOfScript returns a script outside MULTI as a transaction of one command.
func (c *conn) transactionOfScript(cmd command.Parsed) (*transaction, kv.ReplyError) {
	call, err := c.scriptCall(c.db, cmd)
	if err != "" {
		return nil, err
	}
	t := c.transactionOf(cmd)
	t.script = call
	return t, ""
}

// scriptCall parses the arguments of EVAL or one of its variants, for a client in database db.
func (c *conn) scriptCall(db int, cmd command.Parsed) (*scriptCall, kv.ReplyError) {
	spec, a := cmd.Spec, cmd.Args
	keys, args, err := command.ScriptKeys(a)
	if err != "" {
		return nil, err
	}
	if err := c.server.sizes.Check(cmd); err != "" {
		return nil, err
	}
	var s *script.Script
	if strings.HasPrefix(spec.Name, "evalsha") {
		sha := strings.ToLower(string(a[1]))
		if c.proxy != nil {
			s = c.proxy.scripts[sha]
		}
		if s == nil {
			s, err = c.server.scriptOf(sha)
		}
	} else {
		s, err = c.server.scripts.Compile(string(a[1]))
	}
	if err != "" {
		return nil, err
	}
	reads := strings.HasSuffix(spec.Name, "_ro")
	switch f := s.Flags; {
	case f.NoCluster && !c.standalone:
		return nil, "ERR Can not run script on cluster, 'no-cluster' flag is set."
	case reads && f.Declared && !f.NoWrites:
		return nil, "ERR Can not execute a script with write flag using *_ro command."
	}
	return &scriptCall{conn: c, script: s, keys: keys, args: args, readOnly: reads || s.Flags.NoWrites, selected: db}, ""
}

// scriptCall is one EVAL. It is the script's host: redis.call ends up in Call.
type scriptCall struct {
	conn       *conn // which waits for the reply
	script     *script.Script
	keys, args [][]byte
	readOnly   bool // it must not write
	selected   int  // the client's database; db is the script's, which can select another one

	workspace   *txn.Workspace // of the run
	db          int
	micros      int64 // the run's TIME, or 0 before its first use
	role        scriptRole
	usesReserve bool    // it has added data although memory is full
	addsHere    bool    // it has written keys that this node stores
	queued      *queued // gets the messages and the interruption of the run
}

var _ script.Host = (*scriptCall)(nil)

// undeclaredKeysError aborts a script without declared keys when it first uses one.
type undeclaredKeysError struct {
	slot uint16
	keys [][]byte
}

func (w undeclaredKeysError) Error() string { return fmt.Sprintf("the script needs slot %d", w.slot) }

// run executes the script in a workspace, which may be nil as long as it uses no key. A script that raises an error, as
// opposed to returning one, has no effect.
func (x *scriptCall) run(on *txn.Workspace) (kv.Reply, error) {
	x.workspace, x.role, x.usesReserve, x.micros, x.queued.published = on, undecided, false, 0, nil
	x.queued.use, x.addsHere = scriptUse{keys: slices.Clip(x.keys)}, false
	if x.queued.interrupted != "" {
		on.MarkInterrupted()
		return kv.Reply{}, x.queued.interrupted
	}
	x.queued.monitored = scriptLines{}
	var before int64
	if on != nil {
		before = on.Growth()
		on.Follows(x.conn.answered)
		if err := on.Fetch(x.keys); err != nil {
			return kv.Reply{}, err
		}
	}
	s := x.conn.server
	keys := x.keys
	if x.db = x.selected; x.db > 0 {
		keys = stripPrefixes(keys)
	}
	ctx, cancel := on.Context(s.ctx)
	defer cancel()
	result, err := s.scripts.Run(ctx, x.script, keys, x.args, x)
	switch {
	case script.Interrupted(err):
		x.queued.interrupted = routing.ErrorOf(err)
		on.MarkInterrupted()
		return kv.Reply{}, err
	case errors.Is(err, context.Canceled):
		return kv.Reply{}, kv.ErrClosing
	case err != nil:
		return kv.Reply{}, err
	case result.Raised:
		return kv.Reply{}, kv.ReplyError(result.Reply.Str)
	case x.addsHere && !s.hasRoomFor(int(on.Growth()-before)) && !x.script.Flags.AllowOOM:
		return kv.Reply{}, limits.ErrNoRoom
	case x.usesReserve && !s.reserveHolds(on.Growth()-before):
		return kv.Reply{}, kv.ErrOutOfMemory
	}
	return result.Reply, nil
}

// keylessScriptCommands are the commands without a key that scripts may use.
var keylessScriptCommands = map[string]bool{"ping": true, "echo": true, "lastsave": true}

// introspectionCommands see the state of the node and the group, without the script's uncommitted writes. For the
// exception see inspectInWorkspace.
var introspectionCommands = map[string]bool{"info": true, "memory": true, "object": true, "pubsub": true}

// Call executes a command of the script. Errors are worded as in Redis.
func (x *scriptCall) Call(args [][]byte) (kv.Reply, error) {
	spec := command.Lookup(args[0])
	switch {
	case spec == nil, len(spec.Subcommands) > 0 && len(args) > 1 && spec.Held(args[1]) == nil:
		return kv.ErrorReply("ERR Unknown Redis command called from script"), nil
	case spec.Check(args) != nil:
		return kv.ErrorReply("ERR Wrong number of args calling Redis command from script"), nil
	}
	start := time.Now()
	r, err := x.execute(spec, args)
	if err == nil {
		x.conn.server.Stats.CountNested(spec, stats.OutcomeOf(&r), time.Since(start))
	}
	return r, err
}

// execute is Call for a command whose arity has been checked.
func (x *scriptCall) execute(spec *command.Spec, args [][]byte) (kv.Reply, error) {
	x.conn.server.noteCall(&x.queued.monitored, x.db, spec, args)
	spec, args, _, bad := x.conn.rewriteForDatabase(x.db, spec, args, nil)
	if bad != "" {
		return bad.Reply(), nil
	}
	cmd := spec.Parse(args)
	switch {
	case spec.Name == "time":
		return timeReply(x.now()), nil
	case x.readOnly && (spec.Write() || pubsub.Commands[spec.Name].Publishes):
		return kv.ErrorReply("ERR Write commands are not allowed from read-only scripts."), nil
	case pubsub.Commands[spec.Name].Publishes:
		return x.publish(cmd), nil
	case spec.Name == "select": // for the rest of the script
		db, err := x.conn.selectable(args[1])
		if err != "" {
			return err.Reply(), nil
		}
		x.db = db
		return kv.OK, nil
	case keylessScriptCommands[spec.Name]:
		return x.conn.answer(spec, args), nil
	case spec.NoScript():
		return kv.ErrorReply("ERR This Redis command is not allowed from script"), nil
	case txn.IsKeyspaceCommand(spec):
		if !x.conn.anyKeys() {
			return kv.ErrorReply("ERR '" + spec.Name + "' cannot be used in a script" + onlyUndivided), nil
		}
	case !introspectionCommands[spec.Name] && (!spec.OnStore || spec.FirstKey == 0):
		return kv.ErrorReply("ERR '" + spec.Name + "' cannot be used in a script"), nil
	}
	if x.conn.deniedIn(acl.Script, cmd) != "" {
		return kv.ErrorReply("ERR The user executing the script can't run this command, or can't access one of its keys"), nil
	}
	if x.workspace.SpansGroups() && inspectsKey(cmd) {
		return x.conn.inspectInWorkspace(x.workspace, cmd)
	}
	if introspectionCommands[spec.Name] {
		x.workspace.Isolate() // it must see the writes of earlier scripts
		if spec.Name == "info" {
			return x.conn.info(args, x.workspace.HoldsLocks()), nil
		}
		return x.conn.answer(spec, args), nil
	}
	if txn.IsKeyspaceCommand(spec) {
		return onAllKeys(x.workspace, x.db, spec, args)
	}
	if x.role == undecided && renewsLock(x.workspace, cmd) {
		x.role = worker
	}
	err := x.conn.server.admit(cmd)
	switch {
	case err == limits.ErrNoRoom: // the growth of the whole script decides
		err = ""
	case err != kv.ErrOutOfMemory:
	case x.script.Flags.AllowOOM:
		err = ""
	case x.workspace.HoldsLocks() && x.conn.server.mayEvict(): // eviction may wait for these locks
		err = ""
	default:
		if err = x.conn.server.admitSoon(cmd); err == kv.ErrOutOfMemory && x.role == worker {
			err, x.usesReserve = "", true
		}
	}
	switch crosses := x.conn.checkSlots(cmd.Slot) != ""; {
	case !crosses && err != "":
		return err.Reply(), nil
	case !crosses && x.workspace == nil:
		return kv.Reply{}, undeclaredKeysError{cmd.Slot, cloned(cmd.Keys)}
	case crosses || !x.workspace.CoversSlot(cmd.Slot) && !x.conn.spansGroups():
		return kv.ErrorReply("ERR Script attempted to access a non local key in a cluster node"), nil
	}
	if err := tooEarly(x.workspace.Group(), cmd, spec.Level >= agreed.CollectionsLevel); err != "" {
		return err.Reply(), nil
	}
	r, failure := x.workspace.Execute(cmd)
	x.role = x.role.after(spec, &r)
	x.queued.use.add(cmd)
	x.addsHere = x.addsHere || spec.Write() && x.conn.server.storesAny(cmd)
	return r, failure
}

// maxTimeLead bounds how far TIME may be ahead of its group's clock, so that one wrong clock does not affect other groups.
const maxTimeLead = 100 * time.Millisecond

// now returns the run's TIME. It is constant within a run, and grows from run to run, because programs use it as a unique name.
func (x *scriptCall) now() time.Time {
	switch s := x.conn.server; {
	case x.micros != 0:
	case x.workspace != nil:
		x.micros = x.workspace.NextTime(s.nextScriptTime)
	default:
		now := s.opts.Now().UnixMicro()
		x.micros = s.nextScriptTime(now, now)
	}
	return time.UnixMicro(x.micros)
}

// nextScriptTime returns a time from earliest on that follows the node's last TIME, unless a wrong clock has given that.
func (s *Server) nextScriptTime(earliest, now int64) int64 {
	for {
		next, last := earliest, s.lastScriptTime.Load()
		if last-max(earliest, now) < maxTimeLead.Microseconds() {
			next = max(next, last+1)
		}
		if s.lastScriptTime.CompareAndSwap(last, next) {
			return next
		}
	}
}

// UsedKeys implements script.Host.
func (x *scriptCall) UsedKeys() int { return x.workspace.UsedKeys() }

// Allows answers redis.acl_check_cmd. If the arguments do not fit the command, only its role is checked.
func (x *scriptCall) Allows(args [][]byte) (allowed, known bool) {
	spec, u := command.Lookup(args[0]), x.conn.user
	switch {
	case spec == nil:
		return false, false
	case spec.Check(args) != nil:
		return u.May(acl.Role(spec.Meant(args))), true
	}
	reason, _ := acl.Denies(u, spec.Parse(args))
	return reason == "", true
}

// publish buffers a message until the script commits, so a failed or retried run publishes nothing. It returns the
// current number of local receivers.
func (x *scriptCall) publish(cmd command.Parsed) kv.Reply {
	if x.conn.deniedIn(acl.Script, cmd) != "" {
		return kv.ErrorReply("ERR The user executing the script can't run this command, or can't access one of its channels")
	}
	if err := x.conn.checkMessage(cmd.Args); err != "" {
		return err.Reply()
	}
	if !x.conn.mayBePassed(cmd.Spec) {
		x.workspace.Isolate()
	}
	x.queued.published = append(x.queued.published, cloned(cmd.Args))
	return kv.IntReply(int64(x.conn.server.hub.CountReceivers(pubsub.Commands[cmd.Spec.Name].Topic, cmd.Args[1])))
}

// Log writes a line of redis.log.
func (x *scriptCall) Log(level int, text string) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	x.conn.server.opts.Logger.Log(context.Background(), levels[level], "a script says", "topic", "server", "text", text, "script", x.script.SHA)
}

func cloned(args [][]byte) [][]byte {
	out := make([][]byte, len(args))
	for i, a := range args {
		out[i] = bytes.Clone(a)
	}
	return out
}
