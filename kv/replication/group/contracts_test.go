package group

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Raft's commit index counts the leader's copy before it is on disk.
func TestOneCommitIndex(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var callers []string
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		caller := ""
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.FuncDecl:
				caller = n.Name.Name
			case *ast.SelectorExpr:
				if n.Sel.Name == "CommitIndex" {
					callers = append(callers, caller)
				}
			}
		}
	}
	if slices.Sort(callers); !slices.Equal(callers, []string{"commitIndex", "confirmLeader"}) {
		t.Errorf("raft's CommitIndex is used by %v: call commitIndex instead", callers)
	}
}
