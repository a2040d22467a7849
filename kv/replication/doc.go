// Package replication is one Raft group: its log on disk (raftlog), the messages between its replicas (transport), the
// replicated state machine (fsm), and the replica that drives them (group). Beside them are old logs and snapshots for
// point-in-time recovery (archive), the change feed for watches (changelog), the detection of entries that crash a
// replica (poison), decoders for people (dump), and fault injection (faultinject).
//
// Its packages import kv, kv/wire, shard, snapshot, kv/platform, kv/security and kv/redis. Begin with group:
// proposer.go for writes, readindex.go for reads. Package forward passes a follower's writes on to the leader.
//
// # What hashicorp/raft 1.7.3 assumes
//
//   - LogStore: stored entries are durable. After a failed write Raft's memory may differ from the log.
//   - StableStore: each write is durable at once; otherwise Raft panics.
//   - SnapshotStore: each listed snapshot can be opened, sent, and continued from the log. Snapshots end in the order of their
//     indexes.
//   - Transport: requests arrive unchanged, and answers are the peer's. Messages may be lost, late or repeated.
//   - FSM: each entry that Raft hands over is applied, and Snapshot is the state at the last of them.
//
// # Deviations for speed
//
// "Guard rails" in docs/internals/replication.md has the rules for all deviations from the library's behaviour.
//
//   - The leader sends an entry while it writes it, so a write waits for one fsync instead of two in a row (group/durable.go).
//     TestOneCommitIndex checks that all code uses the commit index that includes the leader's disk.
//   - A replica replays its log during the election, and the leader goes first, which shortens a restart (group/replay.go).
//   - Followers learn of a commit at once, which speeds up their reads (transport/notices.go).
//   - The transport has its own pipeline, so that a distant follower keeps up (transport/pipeline.go).
//   - Heartbeats and timeouts happen at common instants, so that idle groups take less processor time. VerifyLeader only triggers the
//     next heartbeat, so that Raft sets no timer (group/beats.go).
//
// # Main deviations for safety and liveness
//
// Each item says what Raft does, and then what raftkv does about it. Numbers are the library's issues.
//
//   - Its VerifyLeader accepts old heartbeats and non-voters, also during a handover or after a vote for another. group/acks.go and
//     group/readindex.go implement a read index instead.
//   - A new leader's commit index is too low (603, 621). In group/leadership.go it serves only after it has applied an entry of its term.
//   - A leadership transfer blocks new entries until the target answers, and perhaps for ever if the target's log is behind (696). In
//     group/leadership.go the target must answer and have the whole log, the message gets 500 ms, and a stuck leader stops its node.
//   - A non-voter with the newest log blocks an election. group/elections.go delays appends to it until they are committed.
//   - A replica that has lost its disk would vote again, and a removed one would disturb elections. Messages name the replica's id, and
//     candidates hold a pre-vote.
//   - The term and the candidate of a vote are two writes, which a crash can separate (661). raftlog/stable.go stores both in one.
//   - Its fast path for heartbeats changes the term concurrently with the main loop (695). In group/fastpath.go only a follower takes
//     that path, and only in its current term.
//   - It panics if the term cannot be stored. In group/fastpath.go the failed write blocks until the node has stopped.
//   - It keeps a leader that cannot commit. transport/fitness.go drops that leader's messages, and tests links with appends of term 0.
//   - It continues after a hung disk (503, 614) or a failed fsync. raftlog/guard.go refuses all later writes, and the node stops.
//   - After it installs a snapshot that is older than its log, it still acknowledges the entries that it has dropped (697). It also
//     cannot match entries before the log's start. group/install.go acknowledges a snapshot that adds nothing without installing it,
//     and removes such entries from an append.
//   - A follower commits entries that it has not compared, reads all committed ones at once, and blocks on a slow state machine.
//     group/lag.go lowers the commit index in the leader's messages, to at most 100 entries or 16 MiB beyond the applied index.
//     A new leader has no such bound.
//
// # Tests of the main deviations
//
// A scenario is a file in tests/simulator/testdata/replication, a simulation is a bug planted in the simulator, and the matrix is
// `make faults`.
//
//	early write                      TestNothingIsAppliedBeforeItIsOnDisk, TestOldEntryCommitsOnlyWithASyncedNoop,
//	                                 scenario early-noop
//	replay during the election       TestRaftPassesTheReplay
//	no commit index during a replay  TestLeaderTellsNoCommitDuringItsReplay
//	commit notices                   TestOneUnansweredNotice, scenario snapshot-blocks-other-group
//	own pipeline                     TestFollowerCatchesUpWithoutWrites
//	heartbeats and timeouts          transport/beats_test.go, group/timeouts_test.go
//	read index                       TestConfirmed, simulations stale-reads and left-votes, transfer in the matrix
//	barrier                          simulation no-barrier
//	transfer of leadership           TestTransferNeedsCompleteLog
//	appends to non-voters            TestElectionAfterUnfinishedRemoval
//	replica ids and pre-votes        TestReplacedWhileAway, TestDeadNodeIsReplacedAndComesBack
//	a vote is one write              TestVoteIsOneWrite, simulations vote-twice and forgotten-votes
//	heartbeat fast path              simulation foreign-terms
//	leaders that resign              TestLeaderWithSlowDisk, TestSickLeaderResigns
//	hung disks and failed fsyncs     TestHungWriteIsReported, TestFirstFailureLatches, disk in the matrix
//	snapshots older than the log     TestOldSnapshotLeavesTheLog, TestCompactedEntriesAreKnown
//	a follower's commit index        TestNothingIsCommittedUnseen, TestFollowerAppliesItsBacklogInBoundedSteps
//
// # Other deviations
//
// Each item says what Raft does, then what raftkv does about it, and then names the tests.
//
// Elections and members:
//
//   - It counts a term without a log as founded. group/founding.go hides the term. founding_test.go.
//   - It refuses candidates that it does not know, and records a vote by the address. transport/votes.go changes the
//     candidate's id and address. TestStaleFollowerVotesForNewMember.
//   - A follower refuses candidates until its own random timeout has expired. transport/votes.go waives that after the shortest
//     timeout, and in group/timeouts.go a granted pre-vote restarts the voter's timeout once. group/votes_test.go.
//   - Its election timeout is fixed. group/backoff.go lets it grow on slow disks. backoff_test.go, scenario slow-votes.
//   - An answer to an ended term fails that term's VerifyLeader, which deposes the replica if it leads again. transport/endedterm.go
//     drops such answers. TestAnswerToAnEndedTermIsDropped, scenario returning-follower.
//   - It refuses two members at one address. kv/cluster/membership/next.go sets the old one aside under its id.
//   - It steps down when heartbeats are late on a busy machine. In transport/beats.go a recent answer stands for a late
//     one, but never for reads. transport/beats_test.go.
//
// The log:
//
//   - It goes on as if a failed append had happened, and the leader takes the failure for a log mismatch. group/space.go
//     checks space first. TestChangeOfMembersOnFullDiskIsStored, TestFullDiskIsNotALogMismatch, scenario full-disk-truncation.
//   - It panics on damage, and falls back to an older snapshot than the log needs. raftlog/check.go checks all files first,
//     and group/replay.go restores the newest snapshot itself. TestDamageIsFoundAtStart, TestDamagedStoreDoesNotOpen.
//   - It takes entries of equal index and term for identical, also in folders of different times. group/diverged.go sends
//     and compares their times. diverged_test.go, scenario false-divergence.
//   - It notes an entry as applied although the state machine has refused it. group/durable.go permits no snapshot and no
//     entry afterwards. Simulation hollow-snapshots.
//   - It compacts by bounds that may have changed. raftlog/raftlog.go changes bounds and files together.
//   - It reads entries at its start. raftlog/read.go gives them one buffer, whose gain was not measured alone. read_test.go.
//
// Snapshots:
//
//   - It takes the snapshot that ends last for the newest (issue 248). group/snapshotlock.go permits one at a time.
//     Scenario own-snapshot-overtaken.
//   - A candidate keeps the sender of a snapshot as its leader. In group/install.go only a follower accepts a snapshot; if
//     the timeout comes after that check, the request is repeated as a heartbeat. TestCandidateAndSnapshot, scenario
//     candidate-keeps-leader.
//   - It answers no candidate while it receives a snapshot. transport/receivesnapshot.go ends the transfer of a silent leader.
//     TestWhenATransferEnds, scenario snapshot-sender-hangs.
//   - It applies nothing while it asks for a snapshot. So an image takes microseconds. TestSnapshotBesideApply.
//   - It may ask for a snapshot before it has handed over the entries that group/replay.go has applied. The state machine
//     gives none until then. Scenario snapshot-loop-after-restart.
//   - Its user Restore aborts writes in flight. raftkv never calls it.
//
// Messages and waits:
//
//   - It sends only one batch into a pipeline for each new entry or commit timeout. group/catchup.go adds the rest of the
//     log. TestFollowerCatchesUpWithoutWrites.
//   - It waits for the answer to each append of 32 entries until a follower has caught up. extend in transport/split.go lengthens
//     Raft's own request, and relies on Raft reading it again afterwards. TestFarFollowerCatchesUpWithANewLeader,
//     TestAppendsGrowWithTheSpeedOfTheLink.
//   - A follower syncs each append alone. mergeQueued in transport/merge.go adds the entries of the appends that wait behind it.
//     transport/merge_test.go.
//   - It bounds messages, and the log after a snapshot, by entries. transport/split.go (4 MiB each, 8 MiB under way) and
//     group/snapshots.go bound them by bytes. TestProposerCutsEntries, TestFollowerCatchesUpBySnapshot.
//   - It backs off for up to 10 s after failures. In transport/group.go an append waits for the connection.
//     TestAppendWaitsForThePeer.
//   - It repeats a request only after a timeout. transport/repeat.go repeats it at once if its connection breaks.
//     transport/repeat_test.go.
//   - Some futures never end (issue 498), and a shutdown waits for lost followers. group/future.go sets their private
//     channel, and group/open.go closes the transport meanwhile. TestOutcomes.
//   - It blocks on its notify channel. group/leadership.go always drains that.
//
// # Tests for the bugs of other systems
//
//	RedisRaft: writes lost on failover (Jepsen)              scenario kill-all, on both log stores
//	RedisRaft: a forwarded command applied twice             scenario lost-reply
//	RedisRaft: split brain, a snapshot's members not loaded  TestReplacedWhileAway
//	RedisRaft: a gap between snapshot and log                TestHoleBehindSnapshot
//	RedisRaft: empty reads after a restart                   scenarios snapshot-install and crash-during-snapshot
//	RedisRaft and etcd: stale reads after a pause            scenario paused-leader
//	etcd: unsynced writes lost                               TestFaultsOfDisks
//	etcd: replicas differ after old folders return           TestFoldersOfDifferentTimes
//	etcd: a slow log blocks the data path                    TestStuckWriterNeverBlocksTheCaller
//
// The scenarios of this table are built in: see `raftkv run --list`.
//
// # Workarounds for raft-wal 0.4.0 and bbolt
//
// Later releases of raft-wal add methods to the interface of segments, so raftlog/tailwriter.go does not build with them.
// After an upgrade, remove the workarounds that it makes unnecessary. The comments in these files of raftlog explain them:
//
//   - Traps that endanger the log: codec.go, walmeta.go, fullsegment.go, tailcheck.go and newestfile.go; Close and settle
//     in wal.go; create in segments.go and tail.go.
//   - Traps that slow it down: tail.go, tailwriter.go, segments.go and readahead.go.
//
// bbolt would write its growing list of free pages with each commit (boltOptions in stablefile.go), and it panics on damage
// (boltcheck.go). flusher_linux.go and kv/platform/rawio explain how system calls and Go's scheduler interact.
package replication
