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
// # Incidents
//
// --why explains the five worst incidents, and the newest. An outage is listed under the incident that
// made the group lose its leader, and warnings that merely occur at the same time are marked
// "meanwhile". A `raftkv down` and `up`, or a laptop's sleep, is only counted; --json lists it. It is
// "unconfirmed" if a node's log does not reach back that far.
//
// Nodes warn about everything that hurts clients, at once and then each minute, and these warnings date
// a fault of a link or disk. Each failed link is an incident, and a node "was cut off" only while all of
// its links failed. "No majority was left" counts all nodes; a group with fewer copies may have kept its
// own. A loop of snapshots is an incident, too.
//
// Two leaders in one term rank above all faults. Both winners must have run in one cluster at the same
// time, because terms repeat after a recovery; if an excerpt does not show that, the headline names the
// condition. So simultaneous runs must be passed one by one. Of other planted bugs --why says only, in
// its last line, that a rule was off.
//
// In logs of other programs --why finds only the trouble that they report themselves, such as a lost
// majority. It always prints that, marked "as the log says"; in --json its kind is "symptom".
//
// # What logs cannot tell
//
//   - A pause below 0.7 s may leave no line, and a longer one leaves none until it ends. Until then a
//     frozen leader without a successor gives "no known leader", and a node that froze while it was cut
//     off only looks cut off.
//   - A cut of an idle link may go unnoticed for 10 s, and one that outlasts a restart or pause by less
//     than 5 s is not named. A follower's isolation is dated by its idle links, about 2 s late.
//   - A link that is too slow for a probe, which waits 1 s, or cut in one direction, looks like a failed
//     one. Cuts of one link that are less than 3 s apart look like one.
//   - A node that has written no line since it went silent "did not answer", even if only a link has failed.
//   - Releases up to 1.4.0 log no last contact, so most of their gaps are only bounds, which assume Raft's
//     shortest timeout.
//   - Under load the sampled trace may not show the fate of a write. kv/platform/eventlog describes the
//     sample, which --trace-sample or PUT /v1/log sets, and the lines that a node omits when they repeat:
//     "repeated" or "unsaid" counts them, and votes, victories and alerts are never omitted. Heartbeats are
//     sampled so that an idle cluster's trace lasts for days; the page and scenarios ask for more of them.
//   - Without a trace there are no messages to compare clocks by, but terms that appear out of order still
//     prove a minimum difference.
//
// # Reading and showing lines
//
// A flag keeps a line that lacks its field, but an expression of -q is strict and hides it. Each view says
// on standard error what it left out. An unreadable file is named, and the others are still read; for .xz,
// .lz4, .zip and archives the message says what to type. Times get a date if lines are of several days, or
// of an earlier day than the end of the logs.
//
// A pipe or a growing file is read like a finished one. Its first lines may be delayed by up to a second,
// until their form is clear. -f starts again at the beginning of a file that is truncated or overwritten.
// A view that reverses a log, as from `journalctl -r`, holds it in memory, and counts the line numbers of
// its tests from the end.
//
// For a write across groups, --trace shows the prepare, decide and resolve entries of all groups.
// `--session ID --topic session` shows the repetitions of a RAFTKV.ONCE that got the stored reply.
//
// Ambiguous lines are read like this:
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
// # Won elections
//
// A built-in wording counts only if the line clearly says that its server has won: "S1 got 2 votes, becomes
// leader" does, but "S1 waits until it becomes leader" does not. The timeline lists the wordings that it
// has counted, and similar ones that it has not. --leader replaces the built-in wordings. If a leader repeats
// an announcement without a term, that is a new election, unless the server logs its terms or candidacies
// and has logged no new one.
//
// If --timeline cannot draw a group, it gives the reason and the likely lines. If these are unambiguous, it
// also suggests a command, which it has tried on the log.
//
// # Logs of the MIT labs
//
// A line such as "000406 LEAD S1 became leader at T3" begins with its time in ticks of 100 µs. Ticks are
// recognized by the leading 0 in the first lines, and a warning says if the tester's duration suggests
// another unit. After an ordinary time, the server may be written as [1] or "Server 1" (also Node, Peer,
// Raft, Candidate). Terms are read from T3, "term 3", term=3 and the like, and groups from [gid 100].
//
// Such logs do not tell when the tester disconnects a server, or when a process is down. So a leader is
// shown until it logs another role or the next one is elected, and that duration is an upper bound. Without
// times, the timeline is ordered by line number, or by term for several files.
//
// --why shows each failure message of the tester and each race report whole, and the first stack of a
// panic. It finds them behind the prefixes of CI systems and in `go test -json`, too.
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
