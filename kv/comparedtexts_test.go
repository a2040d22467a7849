package kv_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const comparedTextsFile = "testdata/comparedtexts.txt"

var addTexts = flag.Bool("update", false, "add the texts of new errors to "+comparedTextsFile)

// comparedFragments are the texts that are no ReplyError, but that one process sends and another one searches for.
var comparedFragments = []string{
	"kv/cluster/join.removedText", "kv/replication/archive.ErrTooOld",
	"kv/replication/fsm.UpgradeAdvice", "kv/replication/transport.otherCluster", "kv/security/clustersecret.ErrNoPassword",
	"kv/security/clustersecret.ErrOtherPassword", "kv/wire.EmptyFolderProblem", "kv/wire.OldFolderProblem",
}

// replyError matches the type of a ReplyError, or a call that makes one.
var replyError = regexp.MustCompile(`^(kv\.)?(ReplyError$|(ReplyError|Refused|Down|Uncertain)\()`)

// Errors cross the network as text, and the receiver compares them. During an upgrade it runs another release.
func TestErrorTextsThatOtherReleasesCompare(t *testing.T) {
	golden, err := os.ReadFile(comparedTextsFile)
	if err != nil {
		t.Fatal(err)
	}
	recorded, current := slices.Collect(strings.Lines(string(golden))), comparedTexts(t)
	for _, line := range recorded {
		if !slices.Contains(current, line) {
			t.Errorf("earlier releases may send and compare this text. Restore it, or edit %s if none does:\n%s", comparedTextsFile, line)
		}
	}
	if *addTexts && !t.Failed() {
		if err := os.WriteFile(comparedTextsFile, []byte(strings.Join(current, "")), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, line := range current {
		if !slices.Contains(recorded, line) {
			t.Errorf("this text is new. Record it with: go test ./kv -run OtherReleases -update\n%s", line)
		}
	}
}

// comparedTexts returns a sorted line for each package-level ReplyError and each of comparedFragments.
func comparedTexts(t *testing.T) (lines []string) {
	values, names := make(map[string]ast.Expr), slices.Clone(comparedFragments)
	eachSource(t, func(path string, _ *token.FileSet, file *ast.File) {
		pkg := filepath.ToSlash(filepath.Join("kv", filepath.Dir(path)))
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok {
				for i, value := range spec.Values {
					name := pkg + "." + spec.Names[i].Name
					values[name] = value
					if replyError.MatchString(types.ExprString(value)) || spec.Type != nil && replyError.MatchString(types.ExprString(spec.Type)) {
						names = append(names, name)
					}
				}
			}
			_, local := n.(*ast.BlockStmt)
			return !local
		})
	})
	for _, name := range names {
		if values[name] == nil {
			t.Fatalf("%s is not in the source", name)
		}
		pkg, _, _ := strings.Cut(name, ".")
		lines = append(lines, fmt.Sprintf("%s %q\n", name, textOf(values[name], pkg, values)))
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// textOf joins the literals of an expression, and inserts the values that its package declares. Commas separate arguments.
func textOf(e ast.Expr, pkg string, values map[string]ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.Ident:
		if value := values[pkg+"."+e.Name]; value != nil {
			return textOf(value, pkg, values)
		}
	case *ast.BinaryExpr:
		return textOf(e.X, pkg, values) + strings.TrimPrefix(e.Op.String(), "+") + textOf(e.Y, pkg, values)
	case *ast.CallExpr:
		var args []string
		for _, arg := range e.Args {
			args = append(args, textOf(arg, pkg, values))
		}
		return strings.Join(args, ", ")
	}
	return types.ExprString(e)
}
