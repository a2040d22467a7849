package kv_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// mayImport says for each neighbourhood under kv which others its packages, and their tests, may
// import. "kv" is this package alone.
var mayImport = map[string]string{
	"kv":          "",
	"kvtest":      "",
	"wire":        "shard",
	"platform":    "",
	"security":    "shard platform",
	"redis":       "kv shard platform security",
	"client":      "kv shard security redis",
	"replication": "kv wire shard snapshot platform security redis",
	"logs":        "wire shard platform replication",
	"cluster":     "kv wire shard platform security redis replication",
	"frontend":    "kv wire shard platform security redis replication cluster",
	"node":        "kv wire shard snapshot platform security redis replication cluster frontend",
	"admin":       "kv wire shard snapshot platform security redis replication logs cluster",
	"verify":      "kv wire shard platform security redis replication client cluster node admin",
	"ui":          "kv wire shard platform security redis replication client admin verify",
}

// Imports point one way, and whoever works on one neighbourhood need not know those above it.
func TestImportsPointOneWay(t *testing.T) {
	err := filepath.WalkDir(".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		from := neighbourhood("kv/" + filepath.ToSlash(filepath.Dir(path)))
		allowed, known := mayImport[from]
		if !known {
			t.Errorf("kv/%s: %s is no neighbourhood; docs/internals/architecture.md lists them", path, from)
			return nil
		}
		for _, spec := range file.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			inside, ours := strings.CutPrefix(imported, "raftkv/")
			to := neighbourhood(inside)
			testHelper := to == "tests" || inside == "kv/platform/nettest"
			if !ours || to == from || testHelper && strings.HasSuffix(path, "_test.go") {
				continue
			}
			if !slices.Contains(strings.Fields(allowed), to) {
				t.Errorf("kv/%s imports %s: %s may import only [%s]", path, imported, from, allowed)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestDocsNameTheirPackages(t *testing.T) {
	for name := range mayImport {
		folders, _ := os.ReadDir(name) // "kv" is not a folder here
		doc, _ := os.ReadFile(filepath.Join(name, "doc.go"))
		for _, f := range folders {
			if f.IsDir() && f.Name() != "testdata" && !regexp.MustCompile(`\b`+f.Name()+`\b`).Match(doc) {
				t.Errorf("kv/%s/doc.go does not name %s", name, f.Name())
			}
		}
	}
}

// go doc joins all package comments of a package in the order of their files, so a second one garbles the overview.
func TestEachPackageHasOneComment(t *testing.T) {
	commented := make(map[string][]string) // by folder
	err := filepath.WalkDir("..", func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() && path != ".." && (e.Name() == "testdata" || e.Name() == "node_modules" || strings.HasPrefix(e.Name(), ".")) {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		files := commented[filepath.Dir(path)]
		if file.Doc.Text() != "" {
			files = append(files, e.Name())
		}
		commented[filepath.Dir(path)] = files
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for folder, files := range commented {
		if len(files) != 1 {
			t.Errorf("%s has %d package comments instead of one: %v", folder, len(files), files)
		}
	}
}

// neighbourhood returns the part of the program that a package belongs to, by its folder.
func neighbourhood(dir string) string {
	top, rest, _ := strings.Cut(dir, "/")
	if top != "kv" || rest == "" || rest == "." {
		return top
	}
	under, _, _ := strings.Cut(rest, "/")
	return under
}
