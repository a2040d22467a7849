package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/faultinject"
)

// listedHits is how many of the last hits exec lists after a failed command.
const listedHits = 10

// failureEvidence is what exec knows about the cause if its command has failed.
type failureEvidence struct {
	failed bool
	usage  []faultinject.Usage
}

// write lists the last requests that faults have hit, and says how to go on. kept says that the cluster's folder stays.
func (e failureEvidence) write(out io.Writer, local *localCluster, begun time.Time, kept bool) {
	lastKey := e.writeHits(out)
	hit := lastKey != ""
	switch {
	case !kept && hit:
		fmt.Fprintln(out, "raftkv: run again with --keep to see in the Raft log what was written to these keys")
	case !kept:
	case !e.failed:
		fmt.Fprintf(out, "raftkv: the data and logs are kept; see `%s`\n", local.why(begun))
	case hit:
		fmt.Fprintf(out, "raftkv: the data and logs are kept; for the writes of a key, see `%s`\n", local.writesOf(lastKey))
	default:
		fmt.Fprintf(out, "raftkv: the data and logs are kept; for the writes of a key, see `%s`, and for failures of nodes `%s`\n",
			local.writesOf(""), local.why(begun))
	}
}

// writeHits returns the key of the last hit that has one, or "".
func (e failureEvidence) writeHits(out io.Writer) (lastKey string) {
	type row struct {
		faultinject.LoggedHit
		kind faultinject.Kind
	}
	var rows []row
	for _, u := range e.usage {
		for _, hit := range u.Hits {
			rows = append(rows, row{hit, u.Fault.Kind})
		}
	}
	if len(rows) == 0 {
		return ""
	}
	slices.SortStableFunc(rows, func(a, b row) int { return a.At.Compare(b.At) })
	fmt.Fprintln(out, "raftkv: the last requests that faults have hit:")
	for _, r := range rows[max(len(rows)-listedHits, 0):] {
		request := r.Command
		if r.Key != "" {
			request, lastKey = fmt.Sprintf("%s %q", r.Command, database.Name(r.Key)), r.Key
		}
		fmt.Fprintf(out, "raftkv:   %s  %s: %s from %q\n", r.At.Local().Format("15:04:05.000"), r.kind, request, r.Client)
	}
	return lastKey
}

// writesOf is a command line that shows the log entries of a key. It has a placeholder if the key is empty, or cannot be typed.
func (l *localCluster) writesOf(key string) string {
	word := "KEY"
	whole := key != "" && len(key) < faultinject.MaxLoggedName
	if whole && !strings.ContainsAny(key, ",`\uFFFD") && strconv.Quote(key) == `"`+key+`"` {
		word = localcluster.ShellQuote(key)
	}
	return logfilterProgram() + " raft --key " + word + " " + l.quotedDir()
}
