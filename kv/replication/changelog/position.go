// Package changelog implements watches: it delivers every change of the watched keys exactly once, in order for each
// key, through any node.
//
// Each replica keeps its newest changes in an in-memory Log, but only while a watch is active. The node that serves a
// watch sends all other nodes a keep-alive once a second. A newly opened replica keeps changes for its first five
// seconds in any case. All replicas apply the same entries, so an Offset means the same in each of their Logs.
//
// A Watch reads the Logs of all groups, and its position is one Offset for each group. When a slot has migrated, the
// Watch first reads the source group's Log up to the handover, which both Logs mark with the migration's number and
// attempt. Such a dependency always points back in time, so two groups never wait for each other.
//
// A new Watch waits until exactly one group serves each slot. Then it takes its position, and a snapshot of the keys if
// the client wants one. If a Watch resumes on a node whose Log starts too late, the node backfills the Log from other
// replicas. If none has the missing changes, or the position is from another cluster or from the future, the client
// receives a reset.
//
// The node keeps only a position for each client, so slow readers cost nothing. TestOrderOverMoves runs replicas with
// random lag; tests/watches kills nodes.
package changelog

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Offset is the point just after one change of a group: the index of its entry, and its ordinal within that entry.
type Offset struct {
	Index uint64
	Nth   uint32
}

// EndOf returns the offset after all changes of an entry.
func EndOf(index uint64) Offset { return Offset{index, math.MaxUint32} }

// Before reports whether p precedes q.
func (p Offset) Before(q Offset) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Nth < q.Nth
}

func (p Offset) String() string {
	if p.Nth == math.MaxUint32 {
		return strconv.FormatUint(p.Index, 10)
	}
	return fmt.Sprintf("%d.%d", p.Index, p.Nth)
}

func parseOffset(text string) (p Offset, err error) {
	index, nth, exact := strings.Cut(text, ".")
	p.Nth = math.MaxUint32
	if exact {
		n, err := strconv.ParseUint(nth, 10, 32)
		if err != nil {
			return p, err
		}
		p.Nth = uint32(n)
	}
	p.Index, err = strconv.ParseUint(index, 10, 64)
	return p, err
}

// position is a watch's cursor: one offset for each group.
type position struct {
	cluster string
	at      map[uint32]Offset
}

func (p position) String() string {
	var b strings.Builder
	b.WriteString(p.cluster)
	for _, group := range slices.Sorted(maps.Keys(p.at)) {
		fmt.Fprintf(&b, ",%d:%v", group, p.at[group])
	}
	return b.String()
}

// ErrPosition means that Options.Since is malformed.
var ErrPosition = errors.New("not a valid watch position")

// maxGroups bounds the number of groups in a position.
const maxGroups = 4096

func parsePosition(text string) (p position, err error) {
	wrong := fmt.Errorf("%.100q is %w: use the position returned with an earlier watch event", text, ErrPosition)
	words := strings.Split(text, ",")
	if len(words) < 2 || len(words) > maxGroups {
		return p, wrong
	}
	p = position{words[0], make(map[uint32]Offset)}
	for _, word := range words[1:] {
		group, place, _ := strings.Cut(word, ":")
		id, err := strconv.ParseUint(group, 10, 32)
		if err != nil {
			return p, wrong
		}
		if p.at[uint32(id)], err = parseOffset(place); err != nil {
			return p, wrong
		}
	}
	return p, nil
}
