// Package poison finds and replaces a committed log entry that kills the process which applies it.
//
// A Tracker notices that starts of a replica keep dying in the same entry. Placeholder makes the
// entry that `raftkv recover --skip-entry` puts in its place (kv/admin/recovery/skip.go).
package poison

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
)

// ID names a log entry on all replicas, as GROUP:INDEX:CHECKSUM. The checksum of the data stands in
// for the term, which changes when an earlier entry is skipped, and it catches typing errors.
type ID struct {
	Group    uint32
	Index    uint64
	Checksum uint32
}

// IDOf returns the ID of an entry of a group.
func IDOf(group uint32, log *raft.Log) ID {
	return ID{group, log.Index, crc32.ChecksumIEEE(fsm.WithTerm(log.Data, 0))}
}

func (id ID) String() string { return fmt.Sprintf("%d:%d:%08x", id.Group, id.Index, id.Checksum) }

// ParseID is the inverse of ID.String.
func ParseID(text string) (ID, error) {
	if parts := strings.Split(text, ":"); len(parts) == 3 {
		group, err1 := strconv.ParseUint(parts[0], 10, 32)
		index, err2 := strconv.ParseUint(parts[1], 10, 64)
		sum, err3 := strconv.ParseUint(parts[2], 16, 32)
		if err1 == nil && err2 == nil && err3 == nil && index > 0 {
			return ID{uint32(group), index, uint32(sum)}, nil
		}
	}
	return ID{}, fmt.Errorf("invalid entry id %q: expected GROUP:INDEX:CHECKSUM, such as 1:4711:0a1b2c3d, "+
		"as printed by the node at startup", text)
}

// Skippable reports whether an entry holds clients' commands. All other entries change members,
// slots or the feature level, and other groups depend on them.
func Skippable(log *raft.Log) bool {
	entry, err := fsm.DecodeLog(log)
	return log.Type == raft.LogCommand && err == nil && entry.Kind == fsm.Commands
}

// Placeholder returns the data that replaces a skippable entry. Its payload names the replaced entry, in a command that no
// release executes, and has the entry's RestoreDrops.
func Placeholder(group uint32, log *raft.Log) []byte {
	entry, _ := fsm.DecodeLog(log) // Skippable has decoded it
	kind, drops := fsm.Barrier, RestoreDrops(log)
	if len(drops) > 0 {
		kind = fsm.Commands
	}
	return slices.Concat(fsm.AppendHeader(nil, kind, entry.Clock), placeholderPayload(IDOf(group, log)), drops)
}

// RestoreDrops returns commands that drop the keys of a restore which an entry makes visible. Without them the next
// leader would finish the restore, and commit the same entry again.
func RestoreDrops(log *raft.Log) (commands []byte) {
	entry, _ := fsm.DecodeLog(log)
	_ = fsm.EachCommand(entry.Payload, func(args [][]byte) { // a malformed rest is not executed either
		if len(args) == 4 && command.Is(args[0], "raftkv.show") && (command.Is(args[3], "skip") || command.Is(args[3], "replace")) {
			commands = resp.AppendCommand(commands, args[0], args[1], args[2], []byte("drop"))
		}
	})
	return commands
}

// IsPlaceholder reports whether log has replaced the entry id.
func IsPlaceholder(id ID, log *raft.Log) bool {
	entry, err := fsm.DecodeLog(log)
	return err == nil && bytes.HasPrefix(entry.Payload, placeholderPayload(id))
}

func placeholderPayload(id ID) []byte { return resp.AppendCommand(nil, "RAFTKV.SKIPPED", id.String()) }
