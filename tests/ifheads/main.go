// Command ifheads reports `if` statements that hide an action in their head and are new since a commit: ifheads COMMIT.
// `make lint` runs it in the root of the source.
//
// A head may declare variables, or assign results whose last one is an error or "ok" that the condition tests. Older actions are
// recognized by their text, not by their line, so that moving code or editing a condition requires no rewrite.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: ifheads COMMIT")
		os.Exit(2)
	}
	found, err := newActions(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "ifheads:", err)
		os.Exit(2)
	}
	for _, a := range found {
		fmt.Printf("%s: the head of this `if` hides an action: put `%s` on its own line\n", a.position, a.text)
	}
	if len(found) > 0 {
		os.Exit(1)
	}
}

// An action is a statement that does not belong in the head of an `if`.
type action struct {
	position token.Position
	text     string
}

// newActions compares the working tree, including untracked files, with a commit.
func newActions(commit string) ([]action, error) {
	changed, errChanged := git("diff", "-z", "--name-only", "--no-renames", "--diff-filter=a", commit, "--", "*.go")
	created, errCreated := git("diff", "-z", "--name-only", "--no-renames", "--diff-filter=A", commit, "--", "*.go")
	untracked, errUntracked := git("ls-files", "-z", "--others", "--exclude-standard", "--", "*.go")
	if err := errors.Join(errChanged, errCreated, errUntracked); err != nil {
		return nil, err
	}
	before := make(map[string][]action)
	for _, path := range splitPaths(changed) {
		source, err := git("show", commit+":"+path)
		if err != nil {
			return nil, err
		}
		before[path] = actionsIn(path, source)
	}
	var added, removed []action
	for _, path := range splitPaths(changed + created + untracked) {
		source, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		after := actionsIn(path, string(source))
		added = append(added, subtract(after, before[path])...)
		removed = append(removed, subtract(before[path], after)...)
	}
	return subtract(added, removed), nil
}

// subtract returns a without one action of the same text for each action of b.
func subtract(a, b []action) []action {
	rest := slices.Clone(a)
	for _, other := range b {
		if i := slices.IndexFunc(rest, func(x action) bool { return x.text == other.text }); i >= 0 {
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return rest
}

func actionsIn(path, source string) (found []action) {
	files := token.NewFileSet()
	file, _ := parser.ParseFile(files, path, source, parser.SkipObjectResolution) // the compiler reports syntax errors
	for node := range ast.Preorder(file) {
		if s, ok := node.(*ast.IfStmt); ok && hidesAction(s) {
			from, to := files.Position(s.Init.Pos()), files.Position(s.Init.End())
			found = append(found, action{from, strings.Join(strings.Fields(source[from.Offset:to.Offset]), " ")})
		}
	}
	return found
}

var outcomeName = regexp.MustCompile(`^ok$|\berr([A-Z]\w*)?$|Err$`)

func hidesAction(s *ast.IfStmt) bool {
	assignment, ok := s.Init.(*ast.AssignStmt)
	if !ok {
		return s.Init != nil
	}
	if assignment.Tok == token.DEFINE {
		return false
	}
	outcome := types.ExprString(assignment.Lhs[len(assignment.Lhs)-1])
	return len(assignment.Rhs) > 1 || !outcomeName.MatchString(outcome) || !mentions(s.Cond, outcome)
}

func mentions(condition ast.Expr, name string) bool {
	for node := range ast.Preorder(condition) {
		if e, ok := node.(ast.Expr); ok && types.ExprString(e) == name {
			return true
		}
	}
	return false
}

func git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return string(out), nil
}

func splitPaths(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}
