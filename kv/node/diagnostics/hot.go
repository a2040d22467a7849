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
	out.Slots = out.Slots[:min(top, len(out.Slots))]
	out.FillServed()
	out.Keys = sumHotKeys(sr.askHotKeys(ctx, sr.hotKeysRequest(out.Nodes)))
	out.Keys = out.Keys[:min(top, len(out.Keys))]
	return out, nil
}

// Keys with equal load are hot only with hotPercent of all load each, or with hotNodePercent while one leader has hotNodeFactor times its
// share: then they explain that hot spot.
const (
	hotPercent     = 25
	hotNodePercent = 2
	hotNodeFactor  = 1.75
)

// hotKeysRequest returns the cluster's operations a second in 64 bits, and one byte with the percentage of them that makes a key hot.
func (sr *StatusReporter) hotKeysRequest(nodes []wire.HotNode) []byte {
	total, most := 0.0, 0.0
	for _, n := range nodes {
		total, most = total+n.Ops, max(most, n.Ops)
	}
	request := binary.BigEndian.AppendUint64(nil, uint64(total))
	if leaders := min(len(nodes), len(sr.cluster.Map().DataGroups())); most*float64(leaders) > hotNodeFactor*total {
		return append(request, hotNodePercent)
	}
	return append(request, hotPercent)
}

// sumHotKeys merges the lists of the nodes, hottest key first.
func sumHotKeys(all []wire.HotKey) []wire.HotKey {
	hotter := func(a, b wire.HotKey) int { return cmp.Compare(b.Ops, a.Ops) }
	slices.SortFunc(all, hotter)
	sums, index := []wire.HotKey{}, make(map[string]int)
	for _, k := range all {
		if i, seen := index[k.Key]; seen {
			sums[i].Ops += k.Ops
		} else {
			index[k.Key], sums = len(sums), append(sums, k)
		}
	}
	slices.SortFunc(sums, hotter)
	return sums
}

// askHotKeys asks all nodes for their hottest keys. One that does not answer is left
// out.
func (sr *StatusReporter) askHotKeys(ctx context.Context, request []byte) []wire.HotKey {
	ctx, cancel := context.WithTimeout(ctx, reports.AnswersWithin)
	defer cancel()
	own := sr.HotKeys(request)
	others := calls.FanOut(sr.cluster.OtherNodes(sr.cluster.Map()), func(info shard.Node) (keys []wire.HotKey) {
		answer, err := sr.cluster.Transport.Call(ctx, info.Peer, calls.HotKeys, request)
		if err != nil || json.Unmarshal(answer, &keys) != nil {
			return nil
		}
		return keys
	})
	return append(own, slices.Concat(others...)...)
}

// HotKeys serves calls.HotKeys: it lists the hot keys of this node's clients.
func (sr *StatusReporter) HotKeys(request []byte) []wire.HotKey {
	out := []wire.HotKey{} // in JSON a list, though an empty one
	if sr.clients.Load() == nil {
		return out
	}
	meter := sr.clients.Load().Load
	total, percent := meter.Leader.Total().Ops()+meter.Local.Total().Ops(), byte(hotNodePercent)
	if len(request) == 9 { // releases up to 1.1 send nothing
		total, percent = max(total, float64(binary.BigEndian.Uint64(request))), request[8]
	}
	meter.Keys.Fold(time.Now())
	keys := meter.Keys.Hot(total * float64(percent) / 100)
	for _, k := range keys[:min(len(keys), hotKeys)] {
		out = append(out, wire.HotKey{Key: database.DisplayName(k.Key), Slot: shard.Slot([]byte(k.Key)), Node: sr.cluster.Self, Ops: k.Rate})
	}
	return out
}
