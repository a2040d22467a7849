// Package replication is one Raft group: its log on disk (raftlog), the messages between its replicas (transport), the
// replicated state machine (fsm), and the replica that drives them (group). Beside them are old logs and snapshots for
// point-in-time recovery (archive), the change feed for watches (changelog), the detection of entries that crash a
// replica (poison), decoders for people (dump), and fault injection (faultinject).
//
// Begin with group: proposer.go for writes, readindex.go for reads. Package forward passes a follower's writes on to the leader.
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
// # Deviations
//
// "Guard rails" in docs/internals/replication.md has the rules for all deviations from the library's behaviour. Each row names the file
// that explains a deviation, and its tests. A scenario is a file in tests/simulator/testdata/replication, and a simulation is a bug planted
// in the simulator.
//
// For speed:
//
//	early write       group/durable.go       TestOneCommitIndex, TestNothingIsAppliedBeforeItIsOnDisk,
//	                                         TestOldEntryCommitsOnlyWithASyncedNoop, scenario early-noop
//	early replay      group/replay.go        TestRaftPassesTheReplay, TestLeaderTellsNoCommitDuringItsReplay
//	commit notices    transport/notices.go   TestOneUnansweredNotice, scenario snapshot-blocks-other-group
//	own pipeline      transport/pipeline.go  TestFollowerCatchesUpWithoutWrites, also for group/catchup.go
//	merged appends    transport/merge.go     merge_test.go
//	common instants   group/timeouts.go      timeouts_test.go
//	late heartbeats   transport/beats.go     beats_test.go
//	repeated calls    transport/repeat.go    repeat_test.go
//
// For safety and liveness:
//
//	read index        group/acks.go                 TestConfirmed, simulations stale-reads and left-votes, transfer in `make faults`
//	barrier           group/leadership.go           simulation no-barrier
//	handover          group/leadership.go           TestTransferNeedsCompleteLog
//	non-voters        group/elections.go            TestElectionAfterUnfinishedRemoval
//	candidates        transport/votes.go            TestStaleFollowerVotesForNewMember, group/votes_test.go
//	slow elections    group/backoff.go              backoff_test.go, scenario slow-votes
//	ended terms       transport/endedterm.go        TestAnswerToAnEndedTermIsDropped, scenario returning-follower
//	fast path         group/fastpath.go             simulation foreign-terms
//	term without log  group/founding.go             founding_test.go
//	resigning         group/fitness.go              TestLeaderWithSlowDisk, TestSickLeaderResigns
//	lagging follower  group/lag.go                  TestFollowerAppliesItsBacklogInBoundedSteps
//	full disk         group/space.go                TestChangeOfMembersOnFullDiskIsStored, TestFullDiskIsNotALogMismatch,
//	                                                scenario full-disk-truncation
//	diverged log      group/diverged.go             diverged_test.go, scenario false-divergence
//	old snapshot      group/install.go              TestOldSnapshotLeavesTheLog, TestCompactedEntriesAreKnown
//	two snapshots     group/snapshotlock.go         scenario own-snapshot-overtaken
//	hung transfer     transport/receivesnapshot.go  TestWhenATransferEnds, scenario snapshot-sender-hangs
//	message size      transport/split.go            TestProposerCutsEntries, TestFollowerCatchesUpBySnapshot
//	backoff           transport/group.go            TestAppendWaitsForThePeer
//	futures           group/future.go               TestOutcomes
//
// In the remaining deviations, each item says what Raft does, then what raftkv does about it, and then names the tests. Numbers are the
// library's issues.
//
//   - A replica that has lost its disk would vote again, and a removed one would disturb elections. Messages name the replica's id, and
//     candidates hold a pre-vote. TestReplacedWhileAway, TestDeadNodeIsReplacedAndComesBack.
//   - The term and the candidate of a vote are two writes, which a crash can separate (661). raftlog/stable.go stores both in one.
//     TestVoteIsOneWrite, simulations vote-twice and forgotten-votes.
//   - Raft panics if the term cannot be stored. In group/fastpath.go the failed write blocks until the node has stopped.
//   - It continues after a hung disk (503, 614) or a failed fsync. raftlog/guard.go refuses all later writes, and the node stops.
//     TestHungWriteIsReported, TestFirstFailureLatches, disk in `make faults`.
//   - A follower commits entries that it has not compared. raftkv lowers the commit index in the leader's messages.
//     TestNothingIsCommittedUnseen.
//   - Raft records a vote by the candidate's address. transport/votes.go changes that address.
//   - It refuses two members at one address. kv/cluster/membership/next.go sets the old one aside under its id.
//   - It panics on damage, and falls back to an older snapshot than the log needs. raftlog/check.go checks all files first, and
//     group/replay.go restores the newest snapshot itself. TestDamageIsFoundAtStart, TestDamagedStoreDoesNotOpen.
//   - It notes an entry as applied although the state machine has refused it. group/durable.go permits no snapshot and no entry afterwards.
//     Simulation hollow-snapshots.
//   - It compacts by bounds that may have changed. raftlog/raftlog.go changes bounds and files together.
//   - It reads entries at its start. raftlog/read.go gives them one buffer, whose gain was not measured alone. read_test.go.
//   - A candidate keeps the sender of a snapshot as its leader. In group/install.go only a follower accepts a snapshot; if the timeout
//     comes after that check, the request is repeated as a heartbeat. TestCandidateAndSnapshot, scenario candidate-keeps-leader.
//   - It applies nothing while it asks for a snapshot. So an image takes microseconds. TestSnapshotBesideApply.
//   - It may ask for a snapshot before it has handed over the entries that group/replay.go has applied. The state machine gives none until
//     then. Scenario snapshot-loop-after-restart.
//   - Its user Restore aborts writes in flight. raftkv never calls it.
//   - It waits for the answer to each append of 32 entries until a follower has caught up. extend in transport/split.go lengthens Raft's
//     own request, and relies on Raft reading it again afterwards. TestFarFollowerCatchesUpWithANewLeader,
//     TestAppendsGrowWithTheSpeedOfTheLink.
//   - Its shutdown waits for lost followers. group/open.go closes the transport meanwhile.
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
