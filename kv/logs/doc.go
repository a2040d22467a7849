// Package logs reads, filters and explains the logs of nodes, for logfilter and for the page. raftfile decodes Raft logs and snapshots.
//
// A line passes the packages in this order: source finds and opens files and cuts them into chunks
// of whole lines; format reads a line by the form that it fits; filter decides whether to keep it;
// scan does all that on all cores, and follows growing files; merge orders the events of several
// logs by time; show prints them. The views reign (--timeline), why (--why), way (--trace) and
// diagram (--diagram) explain events. message parses the trace of RPCs, and skew finds wrong clocks.
// leadership computes when a leader led, also for `raftkv status` and the page.
// gotest recognises the lines of `go test`, and suggest proposes a --leader.
//
// # Rules
//
//   - No line is lost. A line that logfilter does not understand is an event of its own, because it may be an error. Indented lines and
//     stacks belong to the line before them.
//   - A log keeps its order. merge compares only the first waiting line of each log. Only --timeline, --why and --diagram reverse a log
//     whose newest line comes first. They hold it in memory.
//   - The prefilter on raw bytes (filter/bytes.go) may have false positives, never false negatives.
//   - A view claims only what lines prove, and shows these lines. Nearness in time proves nothing, so an injected fault is never given as a
//     cause.
//   - Conditions choose the lines to show, not the lines to read: --timeline, --trace and --diagram need others, too.
//   - The views know nodes' log lines by their texts: kv/platform/logline has most of them, and way/way.go, diagram/collect.go and
//     skew/terms.go the others. If you change a text, let logfilter know the old one too: old logs stay.
//
// # What logs cannot tell
//
// docs/logfilter.md lists the cases. These are their times:
//
//   - A pause below 0.7 s may leave no line.
//   - A cut of an idle link may go unnoticed for 10 s, and one that outlasts a restart or pause by less than 5 s is not named. A follower's
//     isolation is dated by its idle links, about 2 s late.
//   - A link that is too slow for a probe, which waits 1 s, looks like a failed one. Cuts of one link that are less than 3 s apart look
//     like one.
//   - Without a trace there are no messages to compare clocks by, but terms that appear out of order still prove a minimum difference.
//
// # Ambiguous lines
//
//   - The file's first lines decide between two similar forms, and whether 05/06/2024 is in May or June.
//     If they do not tell, logfilter says what it assumes.
//   - A missing time zone is that of other lines in the file, or else the local one. A warning says if that
//     moves the times of two files apart.
//   - A missing year is that of a neighbouring line, or else of the file's date. A clock without a day gets
//     the file's date, counted back at each midnight, so its printed date is only a guess.
//   - The node is a name in the line, or else that of the file or folder. Several test runs with the same
//     servers need no flag, and get names such as run1/S1.
//   - A file whose lines name no node could be the log of a whole test cluster. So it counts as one node's
//     only on evidence, such as etcd's wording or a file name like n1 (reign/singlenode.go). The views say
//     when they leave out a leader whose node is unclear. Two numbers in front, as in [1][2], need a
//     pattern: '{time} [{node}][{term}] {msg}'.
//
// # A new form
//
// Add a line to format/forms.go: a name, a pattern with its parts in braces (format/part.go), and
// an example, which says that at 12:00:01 on 2024-05-06 a warning was "disk slow". TestForms reads
// it. If lines of other programs look alike, a share says how many lines of a file must have the
// form.
package logs
