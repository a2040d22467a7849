package manual

import (
	"path/filepath"
	"slices"
	"testing"
)

// source is the root of the source tree.
const source = "../.."

// pages returns the pages that patterns match, below the source tree's root.
func pages(t *testing.T, patterns ...string) (paths []string) {
	t.Helper()
	for _, pattern := range patterns {
		found, err := filepath.Glob(filepath.Join(source, pattern))
		if err != nil || len(found) == 0 {
			t.Errorf("%s: no page, %v", pattern, err)
		}
		for _, path := range found {
			short, err := filepath.Rel(source, path)
			if err != nil {
				t.Fatal(err)
			}
			paths = append(paths, short)
		}
	}
	slices.Sort(paths)
	return paths
}
