package reports

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"

	"raftkv/shard"
	"raftkv/shard/heat"
)

// ClientLoad is the state of a node's heat.Meter. It is not changed once it is made.
type ClientLoad struct {
	Writes      slotRates `json:"writes,omitzero"`
	LeaderReads slotRates `json:"leader_reads,omitzero"`
	LocalReads  slotRates `json:"local_reads,omitzero"`
	// Together is the part of Writes and LeaderReads in heat.Meter.Together.
	Together slotRates `json:"together,omitzero"`
	// Span is the time for which the node has measured.
	Span time.Duration `json:"span"`
	// Restarted says that the node may have had clients before that.
	Restarted bool `json:"restarted,omitempty"`
}

// slotRates is the load of one kind, in about a byte for each slot in use. Heartbeats wait behind a report, so it must be small.
type slotRates struct {
	Ops float32 `json:"ops"` // a second, of all slots
	// Shares has a uvarint for each slot with load: twice its share of Ops in units of 1/shareUnits, plus 1 if slots without load are
	// before it. Their number then follows as another uvarint.
	Shares []byte `json:"shares"`
}

const shareUnits = 16 * shard.Slots

func packRates(rates *[shard.Slots]float32) (out slotRates) {
	total := 0.0
	for _, rate := range rates {
		total += float64(rate)
	}
	out.Ops = float32(total)
	sum, packed, next := 0.0, uint64(0), 0
	for slot, rate := range rates {
		if rate == 0 {
			continue
		}
		sum += float64(rate)
		share := uint64(math.Round(sum/total*shareUnits)) - packed // so rounding errors do not add up
		switch {
		case share == 0:
			continue
		case slot == next:
			out.Shares = binary.AppendUvarint(out.Shares, 2*share)
		default:
			out.Shares = binary.AppendUvarint(binary.AppendUvarint(out.Shares, 2*share+1), uint64(slot-next))
		}
		packed, next = packed+share, slot+1
	}
	return out
}

// each calls use with the rates up to the first invalid one.
func (r slotRates) each(use func(slot uint16, ops float64)) {
	shares := bytes.NewReader(r.Shares)
	for slot := uint64(0); r.Ops > 0; slot++ {
		value, err := binary.ReadUvarint(shares)
		var gap uint64
		if err == nil && value%2 == 1 {
			gap, err = binary.ReadUvarint(shares)
		}
		if err != nil || gap >= shard.Slots-slot || value/2 > shareUnits {
			return
		}
		slot += gap
		use(uint16(slot), float64(r.Ops)*float64(value/2)/shareUnits)
	}
}

// clientRates are a slot's operations a second, for each heat.Kind.
type clientRates struct{ writes, leaderReads, localReads float64 }

// Clients folds a meter, and returns its state.
func (l *Gauge) Clients(m *heat.Meter, restarted bool) *ClientLoad {
	m.Fold(time.Now())
	clear(l.reads[:])
	clear(l.writes[:])
	clear(l.local[:])
	m.Leader.Each(func(h heat.SlotHeat) { l.reads[h.Slot], l.writes[h.Slot] = float32(h.Reads), float32(h.Writes) })
	m.Local.Each(func(h heat.SlotHeat) { l.local[h.Slot] = float32(h.Reads) })
	out := &ClientLoad{
		Writes: packRates(&l.writes), LeaderReads: packRates(&l.reads), LocalReads: packRates(&l.local),
		Span: m.Leader.Span(), Restarted: restarted,
	}
	clear(l.writes[:])
	m.Together.Each(func(h heat.SlotHeat) { l.writes[h.Slot] = float32(h.Writes) })
	out.Together = packRates(&l.writes)
	return out
}

// movable returns the operations a second that leaders serve. c may be nil.
func (c *ClientLoad) movable() (ops float64) {
	if c == nil {
		return 0
	}
	return float64(c.Writes.Ops) + float64(c.LeaderReads.Ops)
}
