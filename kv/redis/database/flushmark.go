package database

import "fmt"

// FlushMark ties the log entries of one client's FLUSHDB or FLUSHALL together, so that a backup can undo exactly that command. A group
// gets a mark before each attempt to empty it.
//
// A mark is a FLUSHDB with invalid arguments. All releases answer it with a syntax error and change nothing, so it needs no feature
// level.
type FlushMark struct {
	ID       string `json:"id,omitempty"`    // of the client's command
	Database int    `json:"db,omitempty"`    // 0 for FLUSHALL
	First    bool   `json:"first,omitempty"` // the command has removed no key yet
	AllSlots bool   `json:"all,omitempty"`   // the command covers the cluster, and not only the groups of one node
}

const (
	flushMarkWord   = "mark"
	flushMarkFormat = "%s db=%d first=%t all=%t"
)

// Command returns the mark as a command for the log.
func (m FlushMark) Command() [][]byte {
	return [][]byte{[]byte("FLUSHDB"), []byte(flushMarkWord), fmt.Appendf(nil, flushMarkFormat, m.ID, m.Database, m.First, m.AllSlots)}
}

// ParseFlushMark is the inverse of Command.
func ParseFlushMark(args [][]byte) (m FlushMark, ok bool) {
	if len(args) != 3 || string(args[0]) != "FLUSHDB" || string(args[1]) != flushMarkWord {
		return m, false
	}
	_, err := fmt.Sscanf(string(args[2]), flushMarkFormat, &m.ID, &m.Database, &m.First, &m.AllSlots)
	return m, err == nil && m.Database >= 0 && m.Database < Count
}
