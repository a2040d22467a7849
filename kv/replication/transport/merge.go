package transport

import (
	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// This file is a follower's group commit. hashicorp/raft syncs each append alone, so a pipeline of n appends would wait for n fsyncs.
//
// Invariant: a merged append is one that the leader could have sent. The queued appends are still executed and answered in their order,
// and find their entries stored.

// mergeQueued extends an append by the entries of queued appends that continue it in the same term.
func (g *Group) mergeQueued(args *raft.AppendEntriesRequest, queued []frame) {
	for i := range queued {
		f := &queued[i]
		if len(args.Entries) == 0 || f.merged || dataSize(args.Entries)+len(f.payload) > maxAppendBytes {
			return
		}
		target, command, _, err := decodeRequest(f.method, f.payload)
		next, isAppend := command.(*raft.AppendEntriesRequest)
		if err != nil || !isAppend || target != g.replica || next.Term != args.Term {
			return
		}
		if len(next.Entries) == 0 { // a commit notice
			continue
		}
		if last := args.Entries[len(args.Entries)-1]; next.PrevLogEntry != last.Index || next.PrevLogTerm != last.Term {
			return
		}
		args.Entries, f.merged = append(args.Entries, next.Entries...), true
		g.merged.Add(1)
		probe.Reached(probe.AppendsMerged)
	}
}

// MergedAppends returns the number of appends whose entries were stored with those of an earlier one.
func (g *Group) MergedAppends() uint64 { return g.merged.Load() }
