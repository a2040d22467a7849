package manual

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// maxReadmeLines keeps the README an introduction. Details belong in docs.
const maxReadmeLines = 150

// TestLinks checks that the files and headings that pages name exist, and that the README stays short.
func TestLinks(t *testing.T) {
	proses := make(map[string][]string)
	prose := func(path string) []string {
		if _, known := proses[path]; !known {
			b, err := os.ReadFile(filepath.Join(source, path))
			if err != nil {
				t.Fatal(err)
			}
			if _, proses[path], err = blocksOf(string(b)); err != nil {
				t.Errorf("%s, %v", path, err)
			}
		}
		return proses[path]
	}
	for _, path := range pages(t, "*.md", "docs/*.md", "docs/internals/*.md", "docs/reference/*.md", "docs/deploying/*.md",
		"docs/deploying/alerts.yml", "tests/README.md") {
		if n := len(prose(path)); path == "README.md" && n > maxReadmeLines {
			t.Errorf("%s has %d lines: move what it has beyond %d to pages of docs", path, n, maxReadmeLines)
		}
		for _, link := range linksOf(prose(path)) {
			file, anchor, _ := strings.Cut(link.target, "#")
			target := path
			if file != "" {
				target = filepath.Join(filepath.Dir(path), file)
			}
			if _, err := os.Stat(filepath.Join(source, target)); err != nil {
				t.Errorf("%s, line %d: there is no %s", path, link.line, link.target)
				continue
			}
			if anchor == "" || !strings.HasSuffix(target, ".md") {
				continue
			}
			if anchors := anchorsOf(prose(target)); !anchors[anchor] {
				t.Errorf("%s, line %d: %s has no heading #%s, but %s", path, link.line, target, anchor, strings.Join(slices.Sorted(maps.Keys(anchors)), ", "))
			}
		}
		files, folders := filesOf(prose(path))
		folders = append(folders, "") // a page may be about a folder, and name files below it
		for _, file := range files {
			if !slices.ContainsFunc(folders, func(folder string) bool {
				_, err := os.Stat(filepath.Join(source, folder, file.target))
				return err == nil
			}) {
				t.Errorf("%s, line %d: there is no file %s", path, file.line, file.target)
			}
		}
	}
}

func TestAnchors(t *testing.T) {
	got := anchorsOf([]string{"# `raftkv up`: a cluster", "## What, [again](x.md)?", "## What again", "## What again", "text # no"})
	want := []string{"raftkv-up-a-cluster", "what-again", "what-again-1", "what-again-2"}
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) {
		t.Errorf("%q, want %q", names, want)
	}
}
