package reports

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"time"

	"raftkv/shard"
	"raftkv/shard/heat"
)

// ClientLoad is the state of a node's heat.Meter. It is not changed once it is made.
type ClientLoad struct {
	// Slots has a record for each slot with load: the slot in 16 bits, then the rates of clientRates as 32-bit floats, big endian.
	Slots []byte `json:"slots,omitempty"`
	// Span is the time for which the node has measured.
	Span time.Duration `json:"span"`
	// Restarted says that the node may have had clients before that.
	Restarted bool `json:"restarted,omitempty"`
}

const clientRecordSize = 14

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
	from := len(l.packed)
	for slot := range uint16(shard.Slots) {
		if rates := [...]float32{l.writes[slot], l.reads[slot], l.local[slot]}; rates != [3]float32{} {
			l.packed = binary.BigEndian.AppendUint16(l.packed, slot)
			for _, rate := range rates {
				l.packed = binary.BigEndian.AppendUint32(l.packed, math.Float32bits(rate))
			}
		}
	}
	return &ClientLoad{Slots: slices.Clone(l.packed[from:]), Span: m.Leader.Span(), Restarted: restarted}
}

// rates yields the valid records, multiplied by scale.
func (c *ClientLoad) rates(scale float64) iter.Seq2[uint16, clientRates] {
	rate := func(b []byte) float64 { return scale * float64(math.Float32frombits(binary.BigEndian.Uint32(b))) }
	return func(yield func(uint16, clientRates) bool) {
		for b := c.Slots; len(b) >= clientRecordSize; b = b[clientRecordSize:] {
			slot, r := binary.BigEndian.Uint16(b), clientRates{rate(b[2:]), rate(b[6:]), rate(b[10:])}
			valid := min(r.writes, r.leaderReads, r.localReads) >= 0 && !math.IsInf(r.writes+r.leaderReads+r.localReads, 1)
			if valid && slot < shard.Slots && !yield(slot, r) {
				return
			}
		}
	}
}
