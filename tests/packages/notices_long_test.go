//go:build long

package packages

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// checkNotices compares the notices that are installed below prefix with the modules that the linker has recorded.
func checkNotices(t *testing.T, prefix string) {
	t.Helper()
	common := []string{
		"== raftkv: LICENSE", "== The Go runtime and standard library: LICENSE", "== preact,", "== htm,", "SIL OPEN FONT LICENSE",
		"Mozilla Public License, version 2.0", "Source: https://pkg.go.dev/github.com/hashicorp/raft@v",
	}
	// The licence of a single package, and the text of a NOTICE file.
	linked := []string{"zstd/internal/xxhash/LICENSE.txt", "HashiCorp Raft WAL Library"}
	for _, program := range []string{"raftkv", "logfilter"} {
		info, err := buildinfo.ReadFile(filepath.Join(prefix, "bin", program))
		if err != nil || len(info.Deps) == 0 {
			t.Fatalf("the modules of %s are unknown: %v", program, err)
		}
		for _, module := range info.Deps {
			linked = append(linked, "== "+module.Path+"@"+module.Version+": ")
		}
	}
	for name, wanted := range map[string][]string{"NOTICES": append(linked, common...), "playground.html": common} {
		content, err := os.ReadFile(filepath.Join(prefix, "share", "doc", "raftkv", name))
		if err != nil {
			t.Fatal(err)
		}
		text := string(content)
		for _, want := range wanted {
			if !strings.Contains(text, want) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
		if strings.Contains(text, "chromedp@") {
			t.Errorf("%s names a module that only tests use", name)
		}
	}
}

func TestNoticesOfVendoredModules(t *testing.T) {
	source := t.TempDir()
	t.Chdir("../..")
	output(t, "cp", "-R", "go.mod", "go.sum", "LICENSE", ".ci", "cmd", "kv", "shard", "snapshot", "tests", source)
	t.Chdir(source)
	output(t, "go", "mod", "vendor")
	notices := func(mode string) string {
		t.Setenv("GOFLAGS", "-buildvcs=false -mod="+mode)
		return output(t, "timeout", "20", "sh", ".ci/package/notices.sh", "programs", "playground")
	}
	if got, want := notices("vendor"), notices("readonly"); got != want {
		t.Errorf("the notices from vendor (%d bytes) differ from those from the module cache (%d bytes)", len(got), len(want))
	}
}
