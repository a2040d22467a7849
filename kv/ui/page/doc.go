// Package page has the cluster's web page, which is described here view by view. docs/laptop.md introduces it, docs/reference/behavior.md
// has its permissions and limits, and web/README.md maps its modules.
//
// # The overview
//
// The sentence on top says what clients notice, the worst trouble first. The time without a leader appears once the nodes have reported
// it; clients may wait longer, until they retry. The sentence adds "Nothing was lost" only if the test clients ran before the failure, have
// read their keys again and got no wrong answer, and no safety rule was off. While a rule is off, "Planted bug" stands at the top of every
// view, also in a saved run.
//
// `raftkv status`, `raftkv doctor` and the lists give the same account, without test clients. A copy is "catching up" if it lacks an entry
// that was committed 3 s ago. For a node that cannot be reached from here, as behind a tunnel, they show what the other nodes report.
//
// The test clients check the answers to some hundred requests a second, and process a queue of jobs. With `raftkv up` and the demo they
// start with the first open page; elsewhere the user switches them on. Pointing at a gap or mark on the time axis shows its cause.
//
// On a node's own page the buttons avoid breaking that node if they can. If it dies, the page continues with another node. The page must
// be opened by a name that the node knows (--http-names).
//
// The experiments in the tabs Snapshots and Load race two restarts, keep a node away, make a hot spot or a hot key, or add a node. They run
// one at a time. Afterwards the test clients take new keys, equally many in each group, because the balancer may have gathered their old
// keys in one group.
//
// # Latency
//
// The test clients measure each SET and GET, and the percentiles cover the last 2 s. The p99 of fewer than 100 commands is the slowest one.
// Timeouts count, but commands that are refused during an election appear as a red bar instead. The chart and the buttons use group 1, or
// the next group if moves have left it without a test key.
//
// With two slow followers a write takes 100 ms or more, because it may also wait for the fsync before its own. With distance, writes and
// reads take 40 ms or more. Reads wait for no disk, but they share rounds of confirmation, and may wait for the next one to begin.
//
// # The Raft view
//
// The view shows each replica's role, term, vote, commit index and newest entries, and a term has its leader's colour. A click on an entry
// shows its content. A click on a node or link kills, pauses or cuts it until the user undoes that. The test clients pause while the view
// is open, so that a typed entry stays in sight.
//
// A typed command switches the view to the group of its key. `at n2: GET x` goes to that node's standalone port, as in a scenario, so the
// node forwards it to the leader. A write can be committed and then fail, as INCR of a word does. If it was typed without naming a node,
// its entry is marked "refused".
//
// Messages travel along the links in their true order, but slowed down. In the playground's tour the logs wait for them. A real cluster
// shows only messages from its traces: in the tour's first stop, and in "Follow my write". They do not move if the system asks for reduced
// motion.
//
// During a failure:
//
//   - Each replica has the role that it reports. So a leader that is cut off is shown as a leader until it steps down.
//   - A pre-candidate is a node that holds a pre-vote.
//   - A real cluster is polled three times a second. A node that does not answer keeps its last known state, and its later entries are
//     "not known".
//   - Unlike in the Raft paper, a node that loses a forced campaign stays a candidate until its next timeout, because hashicorp/raft works
//     that way.
//
// # Scenarios and the tour
//
// Each comment of a scenario is the caption of a step, and $name in it shows that variable. A real cluster keeps running between two steps,
// so a command in the background may time out while the user reads; the playground waits. Typed commands can make the scenario fail.
//
// A link into the tour needs up to 20 s to reach its step, and longer in the playground. Going back shows a recording. The steps of a slot
// move from the copy to the activation are a recording too, because a cluster may freeze a slot for only 500 ms. An action off the script
// ("Try it yourself") takes effect at the moment shown in the playground, and at once on a real cluster.
//
// Traces only sample heartbeats, so the first stop draws them at their regular interval. Only the fifth stop runs with a bug, --unsafe
// vote-twice. In a terminal, `raftkv run kv/ui/tour/split-brain.scenario` repeats it, fails, and prints the logfilter command.
//
// # The playground
//
// The playground is one file of less than 14.5 MB, which works from a disk or any static host. Its loads are lighter than a real cluster's.
// All its times are simulated, and computing takes none, so the race of two restarts counts only entries.
//
//   - "Next event" goes to the next change of the shown group, also for a command that was typed during a pause. A click on a message shows
//     its fields and the reason for its answer. Heartbeats and retries that change nothing are left out.
//   - Kill, pause and cut take effect at the instant shown. A paused run draws the entries and votes in flight. They still arrive if their
//     sender dies, unless a fault delays them or cuts their link. So a write survives the leader's death if its entry is on a link.
//   - The steps of the tour begin at the same simulated times, however long the user waits.
//   - The slider looks back. After an action in the past, the run is computed again from its seed and its inputs, which is why the length
//     of a run is limited.
//   - A shared run repeats with the same hash of its history. Another build warns that the run may differ. The same dialog begins a run
//     with another seed, or with five nodes.
//
// # The prompt
//
// The tab Console and the terminal of `raftkv up` take the same lines (kv/ui/console). `make up &` works too, without the prompt.
//
//   - A command on keys of several slots goes to a standalone port, if there is one, so MSET works across groups. KEYS and DBSIZE cover all
//     nodes. MULTI and the like need redis-cli.
//   - If a write's outcome is unknown, the prompt repeats it and says so. A session keeps it from counting twice.
//   - `n2 GET a`, or `at n2: GET a`, asks only that node, without retries or redirects.
//   - Every fault line works. `add` adds a node, and `snapshot n2` takes snapshots.
//   - In the terminal, Tab completes, and the arrow keys show earlier lines. The file prompt-history in the cluster's folder keeps them,
//     except for lines that may contain a password.
//   - Ctrl-C stops a waiting command or clears the line. On an empty line it stops the cluster.
//
// # The demo
//
// `raftkv demo` shows its chapters on this page too. Enter heals the cluster and continues. Ctrl-C, and even kill -9, deletes the cluster.
// If a check fails, the logs stay, and the last line is a command that finds the cause.
package page
