// Package datadir owns a node's data folder. One process uses a folder at a time (Lock): kv/node while it runs, or `raftkv recover`. The
// folder has these files:
//
//	lock                    held by the process that uses the folder
//	node.json               the node's identity, cluster and replicas
//	secret.json             the cluster's secret (kv/security/clustersecret)
//	restore.json            exists while a new cluster loads a backup (cmd/raftkv/restore.go)
//	refused-INCARNATION     exists if the node has met another process with its identity, and must not run again (refusal.go)
//	log/                    the log and the trace (kv/platform/eventlog)
//	groups/N/               the replica of group N:
//	    replica.json        its Raft id
//	    raft.db             term and vote, and the name of the log's newest file (kv/replication/raftlog/stable.go)
//	    wal/                log entries (kv/replication/raftlog/codec.go); log.db with --log-store=boltdb
//	    snapshots/          snapshots (package snapshot)
//	    applying            the index of the entry that is being replayed (kv/replication/poison)
//	    history/            older logs and snapshots, which may be deleted (kv/replication/archive)
//	groups/N.damaged-TIME/  damaged files that were set aside
//	groups/N.deleted/       files that are being deleted
//	before-recovery-TIME/   files that `raftkv recover` has replaced
//
// The folder of `raftkv up` has one data folder for each node, and the files of kv/admin/localcluster:
//
//	cluster.json      the description of the cluster (file.go)
//	cluster.json.tmp  reserves space for its next change, so that nodes can be stopped and started on a full disk
//	.NODE.PID.lock    an empty file that a node's process keeps locked, which shows that it runs (processlock.go)
//
// There each data folder also has the node's output in console.log. The files process-ended, process-paused and process-resumed record
// the signals that its latest process got (deaths.go).
//
// Each file has a format number, and a file without one is in the first format. A program that finds a higher number than it knows
// stops without touching the file. A new field that earlier programs may ignore needs no new number.
package datadir
