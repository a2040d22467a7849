package agreed_test

import (
	"bytes"
	"slices"
	"testing"

	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

func TestSnapshotFormatsFollowLevels(t *testing.T) {
	var changes []int
	previous := 0
	for level := range agreed.NewestLevel + 1 {
		var file bytes.Buffer
		if _, err := snapshot.NewWriter(&file, snapshot.Header{Level: level}, []byte("{}"), nil).Close(); err != nil {
			t.Fatal(err)
		}
		header, _, err := snapshot.ReadHeader(&file)
		if err != nil {
			t.Fatal(err)
		}
		if level > 1 && header.Format != previous {
			changes = append(changes, level)
		}
		previous = header.Format
	}
	if want := []int{agreed.VersionsLevel, agreed.CollectionsLevel, agreed.StreamsLevel, agreed.BoundsLevel}; !slices.Equal(changes, want) {
		t.Errorf("the format of snapshots changes at the levels %v, want %v", changes, want)
	}
}
