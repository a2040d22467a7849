package command

import (
	"strings"

	"raftkv/kv"
)

// levelOfVersions is the feature level from which on keys have versions (fsm.VersionsLevel).
const levelOfVersions = 4

// levelOfCollections is the feature level from which on keys may hold something else than strings (fsm.CollectionsLevel).
const levelOfCollections = 6

// levelOfStreams is the feature level of streams, geo commands and deadlines of fields (fsm.StreamsLevel).
const levelOfStreams = 7

// levelOfRedis8 is the feature level of the commands that came with Redis 8 (agreed.BoundsLevel).
const levelOfRedis8 = 8

// levelOfDatabases is the feature level from which on undivided clusters have several (fsm.UndividedLevel).
const levelOfDatabases = 6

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
				return levelOfVersions
			}
		}
	}
	return s.Level
}
