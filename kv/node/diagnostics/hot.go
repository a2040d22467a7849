package diagnostics

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/redis/database"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// hotKeys is how many keys a node tells of itself.
const hotKeys = 50

// A key with typical load is hot only with dominantShare of all load, or while a leader has hotLeaderFactor times its share.
const (
	dominantShare   = 0.25
	hotLeaderFactor = 1.75
)

// HotCandidate is a key that may be hot, as one node sees it.
type HotCandidate struct {
	wire.HotKey
	Typical bool `json:"typical,omitempty"` // see heat.KeyHeat
}

// Hot tells where the load is: by node, the hottest slots and the hottest keys, top
// of each at most. Any node may be asked.
func (sr *StatusReporter) Hot(ctx context.Context, top int) (out wire.HotStatus, err error) {
	answer, err := sr.cluster.CallController(ctx, calls.HotSlots, nil, sr.o.Control.ServeHotSlots)
	if err == nil {
		err = json.Unmarshal(answer, &out)
	}
	if err != nil {
		return out, err
	}
	total, most := 0.0, 0.0
	for _, n := range out.Nodes {
		total, most = total+n.Ops, max(most, n.Ops)
	}
	leaders := min(len(out.Nodes), len(sr.cluster.Map().DataGroups()))
	hotLeader := most*float64(leaders) > hotLeaderFactor*total
	out.Keys = []wire.HotKey{}
	for _, k := range sumHotKeys(sr.askHotKeys(ctx, binary.BigEndian.AppendUint64(nil, uint64(total)))) {
		if len(out.Keys) < top && (!k.Typical || hotLeader || k.Ops >= dominantShare*total) {
			out.Keys = append(out.Keys, k.HotKey)
		}
	}
	out.Fill()
	out.Slots = out.Slots[:min(top, len(out.Slots))]
	return out, nil
}

// sumHotKeys merges the lists of the nodes, hottest key first.
func sumHotKeys(all []HotCandidate) []HotCandidate {
	hotter := func(a, b HotCandidate) int { return cmp.Compare(b.Ops, a.Ops) }
	slices.SortFunc(all, hotter)
	sums, index := []HotCandidate{}, make(map[string]int)
	for _, k := range all {
		if i, seen := index[k.Key]; seen {
			sums[i].Ops += k.Ops
			sums[i].Typical = sums[i].Typical && k.Typical
		} else {
			index[k.Key], sums = len(sums), append(sums, k)
		}
	}
	slices.SortFunc(sums, hotter)
	return sums
}

// askHotKeys asks all nodes for their hottest keys. One that does not answer is left
// out.
func (sr *StatusReporter) askHotKeys(ctx context.Context, request []byte) []HotCandidate {
	ctx, cancel := context.WithTimeout(ctx, reports.AnswersWithin)
	defer cancel()
	own := sr.HotKeys(request)
	others := calls.FanOut(sr.cluster.OtherNodes(sr.cluster.Map()), func(info shard.Node) (keys []HotCandidate) {
		answer, err := sr.cluster.Transport.Call(ctx, info.Peer, calls.HotKeys, request)
		if err != nil || json.Unmarshal(answer, &keys) != nil {
			return nil
		}
		return keys
	})
	return append(own, slices.Concat(others...)...)
}

// HotKeys serves calls.HotKeys: it lists the hot keys of this node's clients.
func (sr *StatusReporter) HotKeys(request []byte) []HotCandidate {
	out := []HotCandidate{} // in JSON a list, though an empty one
	if sr.clients.Load() == nil {
		return out
	}
	meter := sr.clients.Load().Load
	total := meter.Leader.Total().Ops() + meter.Local.Total().Ops()
	if len(request) == 8 {
		total = max(total, float64(binary.BigEndian.Uint64(request)))
	}
	meter.Keys.Fold(time.Now())
	keys := meter.Keys.Hot(total)
	for _, k := range keys[:min(len(keys), hotKeys)] {
		key := wire.HotKey{Key: database.DisplayName(k.Key), Slot: shard.Slot([]byte(k.Key)), Node: sr.cluster.Self, Ops: k.Rate}
		out = append(out, HotCandidate{key, k.Typical})
	}
	return out
}
