package manual

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The manual that `make install` writes has both READMEs, and its links lead to installed files and to their headings.
func TestInstalledManual(t *testing.T) {
	dir := t.TempDir()
	cmd := exec.Command("sh", ".ci/package/pages.sh", dir)
	cmd.Dir = source
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	installed := os.DirFS(dir)
	prose := func(path string) []string {
		page, err := fs.ReadFile(installed, path)
		if err != nil {
			t.Fatal(err)
		}
		_, lines, err := blocksOf(string(page))
		if err != nil {
			t.Fatalf("%s, %v", path, err)
		}
		return lines
	}
	for path, want := range map[string][2]string{"README.md": {"# raftkv", "](index.md)"}, "index.md": {"# The manual", "](README.md)"}} {
		if lines := prose(path); lines[0] != want[0] || !strings.Contains(strings.Join(lines, "\n"), want[1]) {
			t.Errorf("%s must begin with %q, and contain %q", path, want[0], want[1])
		}
	}
	err := fs.WalkDir(installed, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".md") {
			return err
		}
		for _, link := range linksOf(prose(path)) {
			file, anchor, _ := strings.Cut(link.target, "#")
			if file == "" {
				continue
			}
			target := filepath.Join(filepath.Dir(path), file)
			_, err := fs.Stat(installed, target)
			if err != nil || anchor != "" && strings.HasSuffix(target, ".md") && !anchorsOf(prose(target))[anchor] {
				t.Errorf("%s, line %d: %s is not installed. For .ci/package/links.sed a link must be on one line", path, link.line, link.target)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
