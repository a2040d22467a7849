package fsm

import (
	"strconv"
	"testing"

	"raftkv/shard/agreed"
)

// Writers that give many more fields deadlines than an entry removes by itself leave no more and more behind.
func TestRemovalOfFieldsKeepsUp(t *testing.T) {
	const each = 3 * agreed.MaxExpiredFields
	m := newMachine()
	m.apply(Raise, 1, RaiseLevel(agreed.StreamsLevel))
	m.do(1, "HSET", "h", "stays", "")
	for clock := range int64(6) {
		set, expire := []string{"HSET", "h"}, []string{"HPEXPIRE", "h", "1", "FIELDS", strconv.Itoa(each)}
		for i := range int64(each) {
			name := strconv.FormatInt(clock*each+i, 10)
			set, expire = append(set, name, ""), append(expire, name)
		}
		m.apply(Commands, 10+clock, cmd(set...), cmd(expire...))
		if m.state.store.HasExpiredFields() {
			t.Fatalf("fields are left behind entry %d", clock)
		}
	}
}
