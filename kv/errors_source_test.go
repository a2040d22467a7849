package kv_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	coded    = regexp.MustCompile(`^[A-Z]{2,} .`) // such as ERR
	doubtful = regexp.MustCompile(`\b(may have|may or may not|or not\b|perhaps|nobody knows|not known)`)
	retried  = regexp.MustCompile(`^(CLUSTERDOWN|BUSY|TRYAGAIN|LOADING|OOM|MASTERDOWN) `)
)

// eachSource parses the Go files of the product, without tests.
func eachSource(t *testing.T, visit func(path string, files *token.FileSet, file *ast.File)) {
	t.Helper()
	for _, root := range []string{".", "../cmd", "../shard", "../snapshot"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			files := token.NewFileSet()
			file, err := parser.ParseFile(files, path, nil, 0)
			if err == nil {
				visit(path, files, file)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Clients send again what was refused, so no error but UNCERTAIN may speak of what perhaps was done;
// and who passes on another error's text has Down look whether that was UNCERTAIN.
func TestErrorsAreDefiniteOrUncertain(t *testing.T) {
	found := 0
	eachSource(t, func(path string, files *token.FileSet, file *ast.File) {
		ast.Inspect(file, func(n ast.Node) bool {
			literal, ok := n.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				return true
			}
			text, _ := strconv.Unquote(literal.Value)
			if !coded.MatchString(text) && !retried.MatchString(text) || strings.HasPrefix(text, "HTTP ") {
				return true
			}
			found++
			text = strings.Replace(text, "is missing or not at", "", 1) // Redis's words about an argument
			if doubtful.MatchString(text) && !strings.HasPrefix(text, "UNCERTAIN ") {
				t.Errorf("%s: what may have been done is UNCERTAIN: %q", files.Position(literal.Pos()), text)
			}
			if retried.MatchString(text) && strings.HasSuffix(text, " ") && path != "errors.go" {
				t.Errorf("%s: kv.Down makes an error of a reason, which may be UNCERTAIN: %q", files.Position(literal.Pos()), text)
			}
			return true
		})
	})
	if found < 100 {
		t.Errorf("only %d errors were found", found)
	}
}
