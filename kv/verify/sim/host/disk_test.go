package host

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// outcomes returns the distinct results of a loss of power after some changes.
func outcomes(change func(*disk), look func(*disk) string) []string {
	seen := make(map[string]bool)
	for seed := range uint64(300) {
		d := newDisk()
		change(d)
		d.losePower(rand.New(rand.NewPCG(seed, 0)))
		seen[look(d)] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

func createFile(d *disk, name, content string) *inode {
	file := d.newInode(false)
	d.bind(binding{name, file})
	d.writeAt(file, []byte(content), 0)
	return file
}

func contentOf(name string) func(*disk) string {
	return func(d *disk) string {
		if file := d.find(name); file != nil {
			return string(file.data)
		}
		return "missing"
	}
}

func TestPowerLossKeepsAPrefixOfUnsyncedWrites(t *testing.T) {
	got := outcomes(func(d *disk) {
		file := createFile(d, "/log", "ab")
		d.sync(file)
		d.sync(d.root)
		d.writeAt(file, []byte("cd"), 2)
		d.writeAt(file, []byte("XY"), 0)
	}, contentOf("/log"))
	if want := []string{"XYcd", "Xbcd", "ab", "abc", "abcd"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplacingAFileNeedsBothSyncs(t *testing.T) {
	for steps, want := range map[string][]string{
		"file folder": {"new"},
		"file":        {"new", "old"},
		"folder":      {"", "n", "ne", "new"},
	} {
		got := outcomes(func(d *disk) {
			d.sync(createFile(d, "/config", "old"))
			d.sync(d.root)
			file := createFile(d, "/config.new", "new")
			if strings.Contains(steps, "file") {
				d.sync(file)
			}
			d.bind(binding{"/config.new", nil}, binding{"/config", file})
			if strings.Contains(steps, "folder") {
				d.sync(d.root)
			}
		}, contentOf("/config"))
		if !slices.Equal(got, want) {
			t.Errorf("with fsync of %s: got %q, want %q", steps, got, want)
		}
	}
}

// Random writes and truncations beyond the synced bytes never damage these.
func TestPowerLossSparesSyncedBytes(t *testing.T) {
	synced := []byte("synced")
	for seed := range uint64(2000) {
		chance, d := rand.New(rand.NewPCG(seed, 1)), newDisk()
		file := createFile(d, "/log", string(synced))
		d.sync(file)
		for range chance.IntN(6) {
			if at := len(synced) + chance.IntN(10); chance.IntN(3) == 0 {
				d.truncate(file, at)
			} else {
				d.writeAt(file, bytes.Repeat([]byte("x"), chance.IntN(8)), at)
			}
		}
		d.losePower(chance)
		if !bytes.HasPrefix(file.data, synced) {
			t.Fatalf("seed %d: the file holds %q", seed, file.data)
		}
	}
}

func TestDurableNeedsContentsAndName(t *testing.T) {
	d := newDisk()
	file := createFile(d, "/log", "ab")
	for i, step := range []struct {
		change  func()
		durable bool
	}{
		{func() { d.sync(file) }, false},
		{func() { d.sync(d.root) }, true},
		{func() { d.writeAt(file, []byte("c"), 2) }, false},
		{func() { d.sync(file) }, true},
	} {
		if step.change(); (d.durable("/log") != nil) != step.durable {
			t.Errorf("after step %d durable is not %v", i, step.durable)
		}
	}
}
