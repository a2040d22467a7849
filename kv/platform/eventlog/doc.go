// Package eventlog is the structured log of a node: what it writes, how it is
// written, and how a line is read back.
//
// # A line
//
// A log file holds one JSON object a line. Its fields come in this order:
//
//	t       time, RFC 3339 with exactly nine fractional digits, UTC: as text it sorts as in time
//	level   debug, info, warn or error
//	node    id of the node that wrote the line
//	topic   one of the Topic constants; "node" if the caller named none
//	group   number of the Raft group          (only where there is one)
//	term    the group's term                  (only where there is one)
//	index   index of a raft entry             (only where there is one)
//	msg     what happened, a constant text: what varies goes into attributes
//	...     all other attributes, in the order they were given
//
// Attributes are flat scalars: string, number, true, false, null. A slog group
// becomes a prefix ("peer" holding "id" is "peer.id"). Errors, durations, times,
// []byte and all composite values are strings. A byte that is not valid UTF-8 is
// shown as \xNN, and a string longer than 8 KiB is cut and says so.
//
// topic, group, term and index are taken from top-level attributes of these
// names. An attribute whose name belongs to the line but whose value does not
// fit (a term that is not a number, or anybody's "node", "msg", "t", "level") is
// kept as "attr.<name>". If a name is given twice both are written, and readers
// see the last.
//
// # How it is written
//
// A call formats its line and puts it into a bounded queue; a goroutine of the
// [Log] writes. A slow or hung disk therefore never holds up a caller (a log
// sink that blocks has frozen data paths elsewhere): when the queue is full the
// line is dropped, counted, and the count is logged as soon as lines flow again.
// Lines are not fsynced before Close, and what is queued when a process is
// killed is lost: the log explains a cluster, it is no part of its durability.
//
// # The log and the trace
//
// A node writes two kinds of files. The log (log/node.jsonl, 6 files of 64 MiB) has rare
// events: leaders and reasons, members, migrations, faults, damage. The trace
// (log/trace.jsonl, 4 files of 64 MiB) has single messages and entries. Frequent lines have
// files of their own, because they would push the rare ones out.
//
// An adapter (hclog.go) finds the topic of library lines by their words. Lines that Raft
// repeats about the same peer back off to one a minute, with the number of omitted ones
// (limit.go). A new term, a new role or renewed contact resets that.
//
// Under load the trace is a sample (sample.go):
//
//   - In each second 256 lines are free, so the trace of a quiet cluster has every entry.
//   - Beyond that, all nodes choose the same entries by their Raft index: one in --trace-sample.
//   - All nodes follow a write of a client that has written nothing for a second, up to 16 a
//     second, because people look for what they have just typed. The entry itself carries
//     that mark (kv/replication/raftlog/committed.go).
//   - The trace always has entries and messages that failed, were refused or took 100 ms. A
//     node knows that only afterwards, so it writes the first line late, with the earlier
//     time. The other end may have no line.
//   - The trace names the keys of 256 commands a second, and of all commands of failed
//     entries; "more" counts the others. Reading the keys of all commands costs the leader most.
//
// Heartbeats and appends without entries never stop, so both ends choose one in 256 by its
// number, unless somebody watches the node or the sample is 1 (idle.go).
//
// A message has a number that its sender never uses again, and four lines: "sent" and
// "returned" by the node that asks, "received" and "answered" by the other node. An entry has
// the number of its proposal until it has an index. The line "appended" has both.
//
// Five times a second a node checks whether it is more than half a second late, and logs that.
// So the log proves that a process was stopped, or that somebody set the clock.
package eventlog
