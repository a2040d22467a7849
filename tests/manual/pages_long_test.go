//go:build long

package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

// TestPages types what the other pages say.
func TestPages(t *testing.T) {
	for _, path := range pages(t, "CONTRIBUTING.md", "docs/*.md", "docs/internals/*.md") {
		if path == "docs/deploying.md" {
			continue // tests/netns types it, on three hosts
		}
		t.Run(strings.TrimSuffix(path, ".md"), func(t *testing.T) {
			t.Parallel()
			try(t, path)
		})
	}
}

func TestMain(m *testing.M) { cluster.Main(m) }

// timeout is how long one command may take.
const timeout = 2 * time.Minute

// newReader returns a reader with a folder, programs and ports.
func newReader(t *testing.T) *pageRunner {
	t.Helper()
	root, err := filepath.Abs(source)
	if err != nil {
		t.Fatal(err)
	}
	programs, err := filepath.Abs(filepath.Dir(cluster.Binary(t)))
	if err != nil {
		t.Fatal(err)
	}
	return &pageRunner{
		dir: t.TempDir(), programs: programs, source: root, timeout: timeout, log: t.Logf,
		places: portMapping{firstPort: cluster.FreePorts(t, kinds*portsOfAKind)},
	}
}

// try does what a page says.
func try(t *testing.T, path string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(source, path))
	if err != nil {
		t.Fatal(err)
	}
	cluster.RetryIfStalled(t, func() error {
		r := newReader(t)
		failures := r.runPage(string(page))
		if len(failures) == 0 {
			return nil
		}
		t.Log(r.logTail())
		return fmt.Errorf("%s: %v", path, failures)
	})
}

// TestReadme types what README.md says.
func TestReadme(t *testing.T) { try(t, "README.md") }
