// Package admin holds the operations that run on a cluster from outside, and the views of its state. The commands of
// cmd/raftkv, the prompt and the page share them.
//
//	operate          kills and starts nodes, injects faults, moves slots, reads the status
//	nodeclient       one request to one node
//	localcluster     the processes of `raftkv up`
//	backup, restore  copy the data into a file, and load files
//	compare          compares two servers' keys
//	recovery         continues after the permanent loss of a quorum
//	doctor, report   checks of machine and cluster; the support bundle
//	summary          a cluster's state in one sentence
//	slowmotion       the page's replays of Raft messages
//	logreport        logfilter's output for the page
//
// Its packages reach nodes only over the network. Begin with operate.
package admin
