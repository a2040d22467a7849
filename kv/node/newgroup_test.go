package node

import (
	"fmt"
	"testing"
	"time"

	"raftkv/kv/redis/database"
	"raftkv/shard/controller"
)

// A new group starts at feature level 0, where the keys of other databases count as reserved names that a raise renames.
func TestSlotMovesToGroupThatIsNotRaisedYet(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c, slot := s.dial(s.list[0]), database.Slot(1)
		c.want("SELECT 1", "+OK")
		c.want("HSET h field value", ":1")
		s.busy.Store(true)
		var added controller.Reply
		if err := s.request("POST", "/v1/groups", "", &added); err != nil {
			t.Fatal(err)
		}
		s.order("POST", "/v1/migrations", fmt.Sprintf(`{"slots":[[%d,%d]],"to":%d}`, slot, slot, added.Group))
		s.migrationsEnd("n1")
		s.busy.Store(false)
		time.Sleep(3 * time.Second) // the tenders catch up
		if owner := s.list[0].routes.Owner(slot); owner != added.Group {
			t.Fatalf("the slot is in group %d", owner)
		}
		c.want("HGET h field", "$5 value")
	})
}
