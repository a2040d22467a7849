package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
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

func TestLongTierRunsEveryTestOnce(t *testing.T) {
	t.Chdir("../..")
	packages, runs := packagesOf(t, "long"), map[string]int{}
	named, skipped := map[string][]string{}, map[string][]string{}
	for _, b := range tiers["long"].batches {
		if b.race {
			continue
		}
		for _, p := range b.choose(packages) {
			named[p], skipped[p] = append(named[p], strings.Fields(b.tests)...), append(skipped[p], strings.Fields(b.skip)...)
			if b.tests == "" {
				runs[p]++
			}
		}
	}
	for _, p := range packages {
		if !slices.Equal(slices.Sorted(slices.Values(named[p])), slices.Sorted(slices.Values(skipped[p]))) {
			t.Errorf("%s: its batch skips %v, but other batches run %v", p, skipped[p], named[p])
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
		seen := map[string]bool{"": true}
		for _, b := range tier.batches {
			if seen[b.name] {
				t.Errorf("%s: a batch needs another name than %q", name, b.name)
			}
			seen[b.name] = true
			for pattern := range strings.FieldsSeq(b.packages + " " + b.except) {
				if len(matching(packages, pattern)) == 0 {
					t.Errorf("%s, %s: %s matches no package with tests", name, b.name, pattern)
				}
			}
		}
	}
}

// A test without the tag "long" looks as if `make test` ran it. In the product's packages, at least the gate must.
func TestEveryChangeRunsTheUntaggedTests(t *testing.T) {
	t.Chdir("../..")
	packages := packagesOf(t, "short")
	var covered []string
	for _, b := range slices.Concat(tiers["short"].batches, tiers["gate"].batches) {
		if b.tests == "" {
			covered = append(covered, b.choose(packages)...)
		}
	}
	for _, p := range (batch{packages: "./...", except: "./tests/..."}).choose(packages) {
		if !slices.Contains(covered, p) {
			t.Errorf("neither `make test` nor the gate runs %s", p)
		}
	}
}

func TestShardsCoverEachBatchOnce(t *testing.T) {
	batches := tiers["long"].batches
	for n := 1; n <= len(batches); n++ {
		runs := make(map[string]int)
		for i := 1; i <= n; i++ {
			shard, err := shardOf(batches, fmt.Sprint(i, "/", n))
			if err != nil || len(shard) == 0 {
				t.Fatalf("shard %d/%d has %d batches: %v", i, n, len(shard), err)
			}
			for _, b := range shard {
				runs[b.name]++
			}
		}
		for _, b := range batches {
			if runs[b.name] != 1 {
				t.Errorf("%d shards run %s %d times", n, b.name, runs[b.name])
			}
		}
	}
	for _, shard := range []string{"0/6", "7/6", "2", "2/", "2/6x", "2/6/7", "-1/6", "1/1000", "two"} {
		if _, err := shardOf(batches, shard); err == nil {
			t.Errorf("the shard %q is accepted", shard)
		}
	}
}

// A shard that the nightly matrix leaves out would fail unnoticed.
func TestNightlyMatrixHasEveryShard(t *testing.T) {
	workflow, err := os.ReadFile("../../.github/workflows/ci.yml")
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(`(?s)shard: \[(.*?)\].*SHARD=\$\{\{ matrix.shard \}\}/(\d+)`).FindStringSubmatch(string(workflow))
	if match == nil {
		t.Fatal("ci.yml has no matrix of shards")
	}
	n, _ := strconv.Atoi(match[2])
	var want []string
	for i := range n {
		want = append(want, strconv.Itoa(i+1))
	}
	if !slices.Equal(strings.Split(match[1], ", "), want) {
		t.Errorf("the matrix has the shards %s of %d", match[1], n)
	}
}
