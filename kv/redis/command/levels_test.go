package command

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"raftkv/shard/agreed"
)

var freeze = flag.Bool("freeze", false, "for a release: add the new commands to "+releasedFile)

const (
	releasedFile   = "testdata/levels.txt"
	releasedHeader = "# The feature levels of all released commands; * is the newest released level. Only a release changes this file.\n"
)

func releasedLevels(t *testing.T) (levels map[string]int, newest int) {
	text, err := os.ReadFile(releasedFile)
	if err != nil {
		t.Fatal(err)
	}
	levels = make(map[string]int)
	for line := range strings.Lines(strings.TrimPrefix(string(text), releasedHeader)) {
		var name string
		var level int
		if _, err := fmt.Sscan(line, &name, &level); err != nil {
			t.Fatalf("%s: %q: %v", releasedFile, line, err)
		}
		levels[name] = level
	}
	newest = levels["*"]
	delete(levels, "*")
	return levels, newest
}

// With a level that is too low, a new leader accepts a command during an upgrade, and older replicas skip it.
func TestEveryCommandHasItsFeatureLevel(t *testing.T) {
	released, frozen := releasedLevels(t)
	for name, level := range released {
		if spec := byFullName[name]; spec == nil || spec.Level != level {
			t.Errorf("%s was released at feature level %d, and must stay in the table with that level", name, level)
		}
	}
	text := fmt.Appendln([]byte(releasedHeader), "*", agreed.NewestLevel)
	for _, name := range slices.Sorted(maps.Keys(byFullName)) {
		spec := byFullName[name]
		text = fmt.Appendln(text, name, spec.Level)
		_, old := released[name]
		switch {
		case !old && (spec.OnStore || spec.Write()) && spec.Level <= frozen:
			t.Errorf("%s is new but has the released feature level %d: give it level %d in levelOf (kv/redis/command/levels.go)",
				name, spec.Level, frozen+1)
		case spec.Level > agreed.NewestLevel:
			t.Errorf("%s has feature level %d, which no cluster can reach: raise NewestLevel (shard/agreed/levels.go)", name, spec.Level)
		}
	}
	if *freeze && !t.Failed() {
		if err := os.WriteFile(releasedFile, text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLevelOfNewerSubcommand(t *testing.T) {
	container := Spec{Name: "c", OnStore: true, Level: 7, Subcommands: []*Spec{{Name: "c|new", Level: 9}}}
	if level := container.LevelFor([][]byte{[]byte("C"), []byte("NEW")}); level != 9 {
		t.Errorf("level %d, want 9", level)
	}
}
