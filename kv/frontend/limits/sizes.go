// Package limits is admission control for a single client: size limits and cost estimates that keep one command from
// stalling a group.
package limits

import (
	"cmp"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/rdb"
	"raftkv/shard/agreed"
)

// Default limits, in bytes. The state machine learns the largest value from the log, and uses agreed.DefaultMaxValue
// until then.
const (
	DefaultMaxValue = 8 << 20
	// DefaultMaxCommand has room for 32 MiB of values or 250,000 small keys, with their overhead.
	DefaultMaxCommand = 48 << 20
)

// The size of a command is the length of its arguments plus these overheads, in bytes. They exceed the framing in the
// log, and make the limit on bytes also bound the time for which one entry occupies a group.
const (
	ArgOverhead = 16
	KeyOverhead = 48
)

// Size returns the size of a command with so many keys.
func Size(args [][]byte, keys int) int {
	n := len(args)*ArgOverhead + keys*KeyOverhead
	for _, a := range args {
		n += len(a)
	}
	return n
}

// MaxKeys bounds the keys that a command waits for or subscribes to.
const MaxKeys = 16 << 10

// CheckKeyCount returns an error if n keys exceed MaxKeys.
func CheckKeyCount(name string, n int) kv.ReplyError {
	if n <= MaxKeys {
		return ""
	}
	return kv.ReplyError(fmt.Sprintf("ERR '%s' has %d keys, the limit is %d: split it", name, n, MaxKeys))
}

// MaxBitfield bounds the arguments of BITFIELD: each operation has up to four.
const MaxBitfield = 4 * MaxKeys

// checkBitfieldArgs returns an error if a BITFIELD with n arguments exceeds MaxBitfield.
func checkBitfieldArgs(name string, n int) kv.ReplyError {
	if n <= MaxBitfield || name != "bitfield" && name != "bitfield_ro" {
		return ""
	}
	return kv.ReplyError(fmt.Sprintf("ERR '%s' has %d arguments, the limit is %d: split it", name, n, MaxBitfield))
}

// recordOverhead is what a record of a backup has beside its key and its values, with room to spare.
const recordOverhead = 4 << 10

// Sizes holds the configurable size limits.
type Sizes struct {
	MaxKey, MaxValue int // bytes
	MaxCommand       int // see CommandLimit
}

// CommandLimit returns the largest Size of a command, of a transaction, or of the keys and writes of a script. Without
// MaxCommand it has room for a field and a value of the largest size.
func (s Sizes) CommandLimit() int {
	return cmp.Or(s.MaxCommand, max(DefaultMaxCommand, 2*s.MaxValue+1<<20))
}

// Check refuses a command whose keys or values are over the limits, or returns "".
func (s Sizes) Check(cmd command.Parsed) kv.ReplyError {
	spec, args := cmd.Spec, cmd.Args
	if len(cmd.Keys) > MaxKeys && spec.Waits(args) {
		return CheckKeyCount(spec.Name, len(cmd.Keys))
	}
	if err := checkBitfieldArgs(spec.Name, len(args)); err != "" {
		return err
	}
	total, most := 0, s.MaxValue
	switch spec.Name {
	case "restore", "restore-asking", command.Once:
		most += rdb.Overhead // the value itself is looked at when it is restored
	case "raftkv.bring":
		// A record of a backup: a key with a field and its value, or a session. The state machine checks its parts.
		most = max(2*s.MaxValue+s.MaxKey, agreed.KeptReplyLimit(s.MaxValue)) + recordOverhead
	}
	for _, a := range args {
		total += len(a)
		if len(a) > most {
			return kv.ReplyError(fmt.Sprintf("ERR an argument of '%s' has %d bytes, the limit is %d (flag --max-value)", spec.Name, len(a), most))
		}
	}
	size := total + len(args)*ArgOverhead + len(cmd.Unwrap().Keys)*KeyOverhead
	if size <= s.MaxKey {
		return "" // no key can be too long
	}
	named := cmd.KeyRange
	if spec.Write() && len(cmd.Keys) > len(named) { // the destination of SORT ... STORE is outside the range
		named = cmd.Keys
	}
	for _, key := range named {
		if len(key) > s.MaxKey {
			name := database.Name(key) // the prefix of its database takes a part of the limit
			limit := s.MaxKey - len(key) + len(name)
			return kv.ReplyError(fmt.Sprintf("ERR a key of '%s' has %d bytes, the limit is %d", spec.Name, len(name), limit))
		}
	}
	if spec.Name == "raftkv.bring" && total <= most+s.MaxKey {
		return ""
	}
	return s.CheckBytes(spec.Name, size)
}

// CheckBytes returns an error if a command or transaction of Size n is too large for the log.
func (s Sizes) CheckBytes(name string, n int) kv.ReplyError {
	limit := s.CommandLimit()
	if n <= limit {
		return ""
	}
	return kv.ReplyError(fmt.Sprintf("ERR '%s' has %d bytes with the overhead of its keys and arguments, "+
		"the limit is %d (flag --max-command): split it", name, n, limit))
}

// CheckLoggedArgs refuses a transaction that the replicas of a feature level could not decode (command.AppendExec).
func CheckLoggedArgs(level int, watches []command.Watch, commands [][][]byte) kv.ReplyError {
	n := 2 + 2*len(watches)
	for _, c := range commands {
		n += 1 + len(c)
	}
	if limit := agreed.LoggedArgs(level); n > limit {
		return kv.ReplyError(fmt.Sprintf("ERR the script or transaction has %d arguments in the log, the limit is %d until the upgrade is "+
			"ended (raftkv upgrade --finish); nothing of it was done", n, limit))
	}
	return ""
}
