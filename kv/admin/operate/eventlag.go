package operate

import (
	"context"
	"errors"
	"strings"
	"time"

	"raftkv/kv/wire"
)

// errLagging means that a node's event stream has stalled while others advance: the node is partitioned and has not
// noticed.
var errLagging = errors.New("the node has stopped receiving cluster events: it may be partitioned from the other nodes")

// lagTimeout bounds the question how far another node is.
const lagTimeout = time.Second

// isLagging reports, at each heartbeat of the stream, whether another node had events one heartbeat ago that this node
// has still not sent.
func (r *eventReader) isLagging(ctx context.Context, others []string) bool {
	at, err := wire.ParseEventPosition(r.at)
	behind := err == nil && (at.Epoch < r.ahead.Epoch || at.Seq < r.ahead.Seq)
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	for _, addr := range others {
		answer, err := r.get(ctx, addr, "/v1/events?since=now&follow=false&format=sse")
		if err != nil {
			continue
		}
		id, _, _ := strings.Cut(strings.TrimPrefix(string(answer), "id: "), "\n")
		if end, err := wire.ParseEventPosition(id); err == nil {
			r.ahead = wire.EventPosition{Epoch: max(r.ahead.Epoch, end.Epoch), Seq: max(r.ahead.Seq, end.Seq)}
		}
	}
	return behind
}
