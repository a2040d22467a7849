package fsm

import (
	"testing"

	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// A repeated command is answered as at first, in both protocols, also by a replica that has read a snapshot since.
func TestRepeatedAfterASnapshot(t *testing.T) {
	for _, pop := range [][]string{{"ZPOPMIN", "z", "2"}, {"zpopmax", "z", "1"}, {"ZPOPMIN", "z", "0"}, {"ZPOPMIN", "z"}, {"ZMPOP", "1", "z", "MIN", "COUNT", "2"}, {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "{z}s", ">"}} {
		m := newMachine()
		m.apply(Raise, 1, RaiseLevel(agreed.NewestLevel))
		m.do(1, "ZADD", "z", "1", "a", "2", "b", "3", "c")
		m.do(1, "XADD", "{z}s", "*", "f", "v")
		m.do(1, "XGROUP", "CREATE", "{z}s", "g", "0")
		once := append([]string{"RAFTKV.ONCE", "z", "client", "1"}, pop...)
		first := m.do(1, once...)
		again := restored(t, m.snapshot(t), m.index).do(1, once...)
		for _, version := range []int{2, 3} {
			if got, want := resp.AppendReply(nil, &again, version), resp.AppendReply(nil, &first, version); string(got) != string(want) {
				t.Errorf("%v in RESP%d: %q, at first %q", pop, version, got, want)
			}
		}
	}
}
