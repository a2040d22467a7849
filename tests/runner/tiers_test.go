package main

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

func packagesOf(t *testing.T, name string) []string {
	t.Helper()
	packages, err := listPackages(tiers[name])
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

func TestLongTierRunsEveryPackageOnce(t *testing.T) {
	t.Chdir("../..")
	packages, runs := packagesOf(t, "long"), map[string]int{}
	for _, s := range tiers["long"].stages {
		for _, b := range s.batches {
			if b.race || b.tests != "" {
				continue
			}
			for _, p := range b.choose(packages) {
				runs[p]++
			}
		}
	}
	// The files are the reference, because `go list` would overlook a new module.
	for _, top := range []string{"cmd", "kv", "shard", "snapshot", "tests"} {
		err := filepath.WalkDir(top, func(path string, _ fs.DirEntry, err error) error {
			if filepath.Base(path) == "testdata" {
				return filepath.SkipDir
			}
			portable := strings.HasSuffix(path, "_test.go") && !strings.HasSuffix(path, "_linux_test.go")
			if n := runs["./"+filepath.Dir(path)]; portable && n != 1 {
				t.Errorf("%s runs %d times", path, n)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A package that is renamed must not drop out of a tier unnoticed.
func TestEveryPatternMatches(t *testing.T) {
	t.Chdir("../..")
	for name, tier := range tiers {
		packages := packagesOf(t, name)
		for _, s := range tier.stages {
			for _, b := range s.batches {
				for pattern := range strings.FieldsSeq(b.packages + " " + b.except) {
					if len(matching(packages, pattern)) == 0 {
						t.Errorf("%s, %s: %s matches no package with tests", name, s.name, pattern)
					}
				}
			}
		}
	}
}
