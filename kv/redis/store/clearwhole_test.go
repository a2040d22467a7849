package store

import (
	"fmt"
	"testing"

	"raftkv/kv/redis/database"
)

func TestClearWholeDatabaseKeepsTheOthers(t *testing.T) {
	const keys = 50_000 // so database 0 has keys in the slots of the others
	for _, db := range []int{0, 1, 3} {
		s := New()
		for i := range keys {
			for each := range 3 {
				s.Set(fmt.Append(nil, database.Prefix(each), i), []byte("v"), 0)
			}
		}
		s.ClearWholeDatabase(db)
		for each := range 3 {
			if got, _ := s.Database(each); each == db && got != 0 || each != db && got != keys {
				t.Errorf("database %d has %d keys after %d was cleared", each, got, db)
			}
		}
	}
}
