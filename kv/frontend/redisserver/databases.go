package redisserver

import (
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// Keys of the databases 1 to 15 are stored with a prefix: see package database. A client's command is rewritten once,
// here, before any other processing. So all later steps, including the log, know nothing of databases. Package execute
// strips the prefix from keys in replies.

// errDivided refuses databases where groups share the slots. The first words are Redis's.
const errDivided = " is not allowed in cluster mode: several groups share the keys of this cluster. " +
	"For databases 1 to 15, use the standalone port (feature level 8 or later), or a cluster created with 'raftkv up --groups 1'"

// errReservedPrefix keeps clients of database 0 from reaching keys of other databases.
const errReservedPrefix kv.ReplyError = `ERR in database 0, ` +
	`the key prefixes "{\x00db1}" to "{\x00db15}" are reserved for other databases: use another key name`

var copyKey, moveKey, once = command.Lookup([]byte("copy")), command.Lookup([]byte("move")), command.Lookup([]byte(command.Once))

// noDatabases returns why a cluster that is not undivided refuses subject, which needs databases.
func noDatabases(node Node, subject string) kv.ReplyError {
	if g := node.Route(0).Group; g != nil && g.Level() < agreed.DatabasesLevel {
		return kv.Refused("%s needs feature level %d and the cluster has %d: "+
			"when all nodes run the new program, end the upgrade (raftkv upgrade --finish). Databases also need a cluster with one group",
			subject, agreed.DatabasesLevel, g.Level())
	}
	return kv.Refused("%s%s", subject, errDivided)
}

// rewriteForDatabase returns a command with the prefix of database db on its keys, and its new encoding unless raw is
// nil. It does not modify its arguments.
func (c *conn) rewriteForDatabase(db int, spec *command.Spec, args [][]byte, raw []byte) (
	_ *command.Spec, _ [][]byte, _ []byte, err kv.ReplyError,
) {
	if spec == once && len(command.OwnerOf(args)) > 0 { // only a node may name the user: see conn.withSessionOwner
		return spec, args, raw, command.ErrOnceSeq
	}
	crosses := spec == moveKey || spec == copyKey && len(args) > 3
	if db == 0 && !crosses && !slices.ContainsFunc(args, database.IsReserved) { // nearly always
		return spec, args, raw, ""
	}
	switch databases := c.anyKeys(); {
	case !databases && db > 0 && (spec.Meant(args).OnKeys() || databaseWideCommands[spec.Name]):
		return spec, args, raw, noDatabases(c.server.node, "database "+strconv.Itoa(db))
	case !databases:
		crosses = false // refused where it is executed
	}
	out := slices.Clone(args)
	names := keyPrefixer{db: db}
	if crosses {
		spec, out, err = names.prefixCrossDatabase(spec, out)
	} else {
		out = names.prefixKeys(spec, out)
	}
	switch {
	case err != "":
		return spec, args, raw, err
	case names.reserved:
		return spec, args, raw, errReservedPrefix
	case raw != nil:
		raw = resp.AppendCommand(make([]byte, 0, len(raw)+64), out...)
	}
	return spec, out, raw, ""
}

// keyPrefixer turns the key names of a database into stored names.
type keyPrefixer struct {
	db       int
	reserved bool // a key of database 0 had a reserved prefix
}

func (n *keyPrefixer) prefixKey(name *[]byte) {
	if n.db == 0 {
		n.reserved = n.reserved || database.IsReserved(*name)
		return
	}
	*name = append([]byte(database.Prefix(n.db)), *name...)
}

// databaseWideCommands cover all keys of the selected database, or all with some prefix.
var databaseWideCommands = map[string]bool{"dbsize": true, "flushdb": true, "keys": true, "raftkv.list": true, "raftkv.watch": true, "randomkey": true, "scan": true}

// prefixKeys prefixes the keys of a command in place. DBSIZE, FLUSHDB and RANDOMKEY handle the database themselves.
func (n *keyPrefixer) prefixKeys(spec *command.Spec, args [][]byte) [][]byte {
	switch spec.Name {
	case command.Once:
		n.prefixKey(&args[1])
		if inner := command.Lookup(args[4]); inner != nil && inner.CheckArity(len(args)-4) == nil {
			n.prefixKeys(inner, args[4:])
		}
	case "keys", "raftkv.watch":
		n.prefixKey(&args[1])
	case "raftkv.list":
		n.prefixKey(&args[1])
		n.prefixOption(args[2:], "after")
	case "scan":
		if !n.prefixOption(args[2:], "match") && n.db > 0 && len(args)%2 == 0 {
			all := []byte("*")
			n.prefixKey(&all)
			args = append(args, []byte("MATCH"), all)
		}
	default:
		if at := spec.Meant(args); at.OnKeys() {
			at.EachKey(args, n.prefixKey)
			at.EachPattern(args, n.prefixKey)
		}
	}
	return args
}

// prefixOption prefixes the argument of an option, and reports whether the option was present.
func (n *keyPrefixer) prefixOption(args [][]byte, option string) (found bool) {
	for i := 0; i+1 < len(args); i++ {
		if command.Is(args[i], option) {
			i++
			n.prefixKey(&args[i])
			found = true
		}
	}
	return found
}

// prefixCrossDatabase prefixes the keys of COPY and MOVE, whose destination may be in another database.
func (n *keyPrefixer) prefixCrossDatabase(spec *command.Spec, args [][]byte) (*command.Spec, [][]byte, kv.ReplyError) {
	to := keyPrefixer{db: n.db}
	if spec == moveKey {
		db, err := parseDatabase(args[2])
		switch {
		case err != "":
			return spec, args, err
		case db == n.db:
			return spec, args, "ERR source and destination objects are the same"
		}
		to.db = db
		spec = command.Lookup([]byte("raftkv.move"))
		args = [][]byte{[]byte(spec.Name), args[1], args[1]}
	}
	args, databases := command.CutDatabases(args)
	for _, number := range databases {
		db, err := parseDatabase(number)
		if err != "" {
			return spec, args, err
		}
		to.db = db
	}
	n.prefixKey(&args[1])
	to.prefixKey(&args[2])
	n.reserved = n.reserved || to.reserved
	return spec, args, ""
}

func parseDatabase(arg []byte) (int, kv.ReplyError) {
	n, err := strconv.Atoi(string(arg))
	switch {
	case err != nil:
		return 0, command.ErrNotInteger
	case n < 0 || n >= database.Count:
		return 0, "ERR DB index is out of range"
	}
	return n, ""
}

// selectable parses the argument of SELECT and checks that the database is available.
func (c *conn) selectable(arg []byte) (db int, err kv.ReplyError) {
	if db, err = parseDatabase(arg); err == "" && db > 0 && !c.anyKeys() {
		err = noDatabases(c.node, "SELECT")
		c.closeIfLevelMayBeHigher()
	}
	return db, err
}

// stripPrefixes returns the keys without their database prefixes.
func stripPrefixes(keys [][]byte) [][]byte {
	out := make([][]byte, len(keys))
	for i, key := range keys {
		out[i] = database.Name(key)
	}
	return out
}
