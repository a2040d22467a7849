// Package course checks the scenario files against their table. `make course`, tests/scenarios and tests/simulator run them.
package course

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/scenario"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestFilesMatchTheTable(t *testing.T) {
	files, err := filepath.Glob("*" + scenario.Extension)
	if err != nil {
		t.Fatal(err)
	}
	linked := regexp.MustCompile(`[\w-]+\.scenario`).FindAllString(read(t, "README.md"), -1)
	slices.Sort(linked)
	linked = slices.Compact(linked)
	if !slices.Equal(linked, files) {
		t.Errorf("README.md links to %v, but the files are %v", linked, files)
	}

	header := regexp.MustCompile(`^# .+\n# .+\n[^#]`)
	var labsWithBug []string
	for _, file := range files {
		s, err := scenario.Parse(file, read(t, file))
		if err != nil {
			t.Fatal(err)
		}
		if !header.MatchString(s.Text) {
			t.Errorf("%s must begin with two lines that say what could go wrong", file)
		}
		if s.FailsWith != "" {
			labsWithBug = append(labsWithBug, file[:2])
		}
	}
	if got, want := strings.Join(slices.Compact(labsWithBug), " "), "3A 3B 3C 3D 4A 4B 4C 5A 5B 5C"; got != want {
		t.Errorf("labs with a line `fails with`: %s, want %s", got, want)
	}
}

func TestTableHasAllTestsOf2025(t *testing.T) {
	names := regexp.MustCompile("`Test\\w+[345][A-D]`").FindAllString(read(t, "README.md"), -1)
	slices.Sort(names)
	if got := len(slices.Compact(names)); got != 81 {
		t.Errorf("README.md names %d tests, want 81", got)
	}
}
