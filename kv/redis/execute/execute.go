// Package execute executes commands on a store, by the table of kv/redis/command. It is
// deterministic: every replica that applies a command to the same state gets the
// same state and the same reply.
package execute

import (
	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Ctx is the execution context of a command.
type Ctx struct {
	Store *store.Store
	// MaxValue bounds, in bytes, values that commands build up.
	MaxValue int
	// Now is the wall clock in ms for the replies of TTL and PTTL, which must keep falling while no entry advances the
	// log's clock. 0 selects the log's clock, as state machines must.
	Now int64
	// Latest is the time in ms to which the group's time may jump, or 0. See LeaseStart.
	Latest int64
	// MinDeadline, in ms, replaces earlier positive deadlines of PEXPIREAT, PXAT and the like, so that nothing expires while an
	// append-only file is executed. It is 0 in a state machine.
	MinDeadline int64
	// AnyVersion disables the version checks of conditional writes, for mutation tests: see fsm.Rules.
	AnyVersion bool
	// Level is the feature level of the group. Commands that only read do not depend on it.
	Level int
	// Tentative marks speculative execution, as in a script: the writes are repeated at commit, and have no version
	// yet.
	Tentative bool
	// Rewritten is set by a tentative command that read the clock. It is an equivalent command that does not depend on
	// the time.
	Rewritten [][]byte
	// ValidUntil is set by commands to the earliest deadline, in ms, of the hash fields that they read. From then on
	// their result may differ. 0 means no limit.
	ValidUntil int64
	// OnExpiredField, if set, is called for each field that a command names and finds expired.
	OnExpiredField func(key, field []byte, at int64)
	// Deadlines counts the field deadlines that commands have set.
	Deadlines int
	// Fetch, if set, loads a key into the store that is not among the command's arguments, as for the patterns of SORT.
	Fetch func(key []byte)
	// Slots restricts SCAN and KEYS to these sorted slots; nil means all.
	Slots []shard.Range
	// Hint is the result of store.Prefetch for the key of a read-only command. It saves the index search.
	Hint store.Hint

	// Limit bounds what the next command uses; a field that is 0 has its default. See budget.go.
	Limit Usage
	// KeepsReply says that a session keeps the reply of the next command.
	KeepsReply bool
	// Used is set by Run: what the command has used.
	Used Usage
	// Refusal is set by Run: the reply of a command that would have exceeded a limit, and had no effect.
	Refusal kv.ReplyError
	// legacy is set by Run for a write below agreed.BoundsLevel, which must do what older releases did.
	legacy bool
	run    addRun
}

func (c *Ctx) now() int64 { return max(c.Now, c.Store.Clock()) }

// LeaseStart returns the time in ms from which a duration counts that must not end early, such as a time to live or the life
// of a session.
func (c *Ctx) LeaseStart() int64 { return max(c.now(), c.Latest) }

// Run executes a command that runs on a store (Spec.OnStore) and whose arity has been checked.
func Run(c *Ctx, spec *command.Spec, args [][]byte) kv.Reply {
	c.Used, c.Refusal, c.legacy = Usage{}, "", c.Level < agreed.BoundsLevel && spec.Write()
	if c.Store.Collections() > 0 && firstStringKey[spec.Number] > 0 {
		if r, refused := c.refuseCollections(spec, args); refused {
			return r
		}
	}
	r := byNumber[spec.Number](c, args)
	if c.Refusal != "" {
		c.Used = Usage{}
		return c.Refusal.Reply()
	}
	if c.Used.Data <= agreed.FreeData {
		c.Used.Data = 0
	}
	return r
}

// WithoutKeys executes a data command whose arguments contain no key, because they are invalid or ask for help.
func WithoutKeys(spec *command.Spec, args [][]byte) kv.Reply {
	return Run(&Ctx{Store: store.New()}, spec, args)
}

// refuseCollections returns WRONGTYPE for a string command that reads a key of another type. As in Redis, argument
// errors take precedence; they are found by running the command on an empty store.
func (c *Ctx) refuseCollections(spec *command.Spec, args [][]byte) (r kv.Reply, refused bool) {
	var few [2][]byte
	for _, key := range spec.AppendKeys(few[:0], args)[firstStringKey[spec.Number]-1:] {
		if it, found := c.Store.GetWithHint(key, c.Hint); !found || it.Kind == store.String {
			continue
		}
		without := *c
		without.Store, without.Hint = store.New(), store.Hint{}
		if r = byNumber[spec.Number](&without, args); r.Kind != kv.Error || kv.ReplyError(r.Str) == c.tooLong() {
			r = ErrWrongType.Reply()
		}
		return r, true
	}
	return r, false
}
