// Package logs reads, filters and explains the logs of nodes, for logfilter and for the page. raftfile
// decodes Raft logs and snapshots. Its packages import kv/wire, shard, kv/platform and kv/replication.
//
// A line passes the packages in this order: source finds and opens files and cuts them into chunks
// of whole lines; format reads a line by the form that it fits; filter decides whether to keep it;
// scan does all that on all cores, and follows growing files; merge orders the events of several
// logs by time; show prints them. The views reign (--timeline), why (--why), way (--trace) and
// diagram (--diagram) explain events. message parses the trace of RPCs, and skew finds wrong clocks.
// gotest recognises the lines of `go test`, and suggest proposes a --leader.
//
// # Rules
//
//   - No line is lost. A line that logfilter does not understand is an event of its own, because
//     it may be an error. Indented lines and stacks belong to the line before them. A line above
//     4 MiB is cut.
//   - If you filter by level or time and a line has none, logfilter shows the line and marks it.
//   - A log keeps its order. merge compares only the first waiting line of each log. Only --timeline,
//     --why and --diagram reverse a log whose newest line comes first.
//   - The prefilter on raw bytes (filter/bytes.go) may have false positives, never false negatives.
//   - A view claims only what lines prove, and shows these lines. Nearness in time proves
//     nothing, so an injected fault is never given as a cause.
//   - A figure is the difference of two logged times. Silence gives only a bound, or "not known".
//   - Conditions choose the lines to show, not the lines to read: --timeline, --trace and --diagram
//     need others, too.
//
// # Speed and memory
//
// A chunk of 512 KiB stays in the processor's cache, and most lines are never parsed: a required
// text is searched in the whole chunk; raftkv's own lines have their level at a fixed place; of
// other lines only the head is read first. All chunks together use at most 24 MiB. Files are read,
// not mapped, because mapped pages would count as memory of the process. In a sorted file above
// 256 MiB, --since and --until find their place by bisection (source/seek.go).
//
// With -f, logfilter looks at the files every 50 ms, and holds an event for 150 ms so that earlier
// events of other logs can arrive.
//
// # Texts of nodes
//
// The views know nodes' log lines by their texts: kv/platform/logline has most of them, and
// way/way.go, diagram/collect.go and skew/terms.go the others. If you change a text, let logfilter
// know the old one too: old logs stay.
//
// # A new form
//
// Add a line to format/forms.go: a name, a pattern with its parts in braces (format/part.go), and
// an example, which says that at 12:00:01 on 2024-05-06 a warning was "disk slow". TestForms reads
// it. If lines of other programs look alike, a share says how many lines of a file must have the
// form.
package logs
