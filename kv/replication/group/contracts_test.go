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
	if callers := callersOf(t, "CommitIndex"); !slices.Equal(callers, []string{"commitIndex"}) {
		t.Errorf("raft's CommitIndex is used by %v: call commitIndex instead", callers)
	}
}

// An entry that bypasses the proposer would be a second one in flight.
func TestOneWayIntoTheLog(t *testing.T) {
	if callers := callersOf(t, "ApplyLog"); !slices.Equal(callers, []string{"applyLog"}) {
		t.Errorf("raft's ApplyLog is used by %v: call Propose instead", callers)
	}
}

// callersOf returns the functions of this package that use a method, sorted.
func callersOf(t *testing.T, method string) (callers []string) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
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
				if n.Sel.Name == method {
					callers = append(callers, caller)
				}
			}
		}
	}
	slices.Sort(callers)
	return callers
}
