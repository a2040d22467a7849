package pubsub

import (
	"testing"

	"raftkv/kv/redis/command"
)

// Without an entry, subscribers would receive the event set. The events of collections are named after their commands.
func TestEveryCommandHasItsEvent(t *testing.T) {
	for _, spec := range command.All() {
		ownCase := spec.Name == "getex" || spec.Name == "sort" // in KeyChange.events
		if spec.OnStore && spec.Write() && spec.OnKeys() && lettersOf[spec.Group] == "" && !ownCase && eventNames[spec.Name] == "" {
			t.Errorf("%s has no keyspace event: add it to eventNames (kv/frontend/pubsub/keyevents.go)", spec.Name)
		}
	}
}
