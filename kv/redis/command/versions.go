package command

import (
	"strings"

	"raftkv/kv"
	"raftkv/shard/agreed"
)

// LacksVersions tells whether an error says that versions cannot be had yet: the upgrade to a program
// that knows them has not ended, or the leader's program is an older one.
func LacksVersions(err kv.ReplyError) bool {
	text := string(err)
	return strings.Contains(text, "feature level") || err == ErrSyntax || strings.HasPrefix(text, "ERR unknown command")
}

// LevelFor is Level for a command with these arguments.
func (s *Spec) LevelFor(args [][]byte) int {
	if s.Name == "set" && len(args) > 3 {
		for _, a := range args[3:] {
			if IsOption(a, "ifversion") || IsOption(a, "withversion") {
				return agreed.VersionsLevel
			}
		}
	}
	if s.OnStore {
		return s.Meant(args).Level // a subcommand may be newer than its container
	}
	return s.Level
}
