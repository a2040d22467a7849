package command

import (
	"strings"

	"raftkv/shard/agreed"
)

// levelOf has the feature levels of commands on data. Each new command needs an entry. So does a read: in a transaction it is
// in the log, and a replica refuses a whole transaction with an unknown command.
var levelOf = map[string]int{
	"bitcount":            agreed.BinaryValuesLevel,
	"bitfield":            agreed.BinaryValuesLevel,
	"bitfield_ro":         agreed.BinaryValuesLevel,
	"bitop":               agreed.BinaryValuesLevel,
	"bitpos":              agreed.BinaryValuesLevel,
	"dump":                agreed.BinaryValuesLevel,
	"getbit":              agreed.BinaryValuesLevel,
	"pfadd":               agreed.BinaryValuesLevel,
	"pfcount":             agreed.BinaryValuesLevel,
	"pfmerge":             agreed.BinaryValuesLevel,
	"raftkv.bring":        agreed.PendingLevel,
	"raftkv.delifversion": agreed.VersionsLevel,
	"raftkv.move":         agreed.DatabasesLevel,
	"raftkv.put":          agreed.StreamsLevel,
	"raftkv.spop":         agreed.StreamsLevel,
	"raftkv.show":         agreed.PendingLevel,
	"raftkv.version":      agreed.VersionsLevel,
	"restore":             agreed.BinaryValuesLevel,
	"restore-asking":      agreed.BinaryValuesLevel,
	"setbit":              agreed.BinaryValuesLevel,
}

// level returns the entry of levelOf, or else the level at which a released command came with its whole family.
// testdata/levels.txt freezes the results.
func (r row) level() int {
	if level, listed := levelOf[r.name]; listed {
		return level
	}
	collection := r.group == "hash" || r.group == "list" || r.group == "set" || r.group == "sorted-set"
	switch {
	case strings.HasPrefix(r.since, "8."):
		return agreed.Redis8Level
	case r.group == "geo", r.group == "stream", r.group == "hash" && r.since == "7.4.0":
		return agreed.StreamsLevel
	case r.onStore && (collection || strings.HasPrefix(r.name, "sort")):
		return agreed.CollectionsLevel
	}
	return 0
}
