package httpapi

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/http"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// What the table says of a request's parameters and answers is what the code reads and
// writes. The functions that answer a route are looked through, with all that they call in
// this package.
func TestRoutesAreAsDescribed(t *testing.T) {
	code := parsePackage(t)
	for _, r := range Routes() {
		name := r.Method + " " + r.Path
		if r.Does == "" || (r.handle == nil) == (r.order == nil) {
			t.Errorf("%s: it is not described, or not answered by one function", name)
		}
		if r.Profile || r.Path == "/metrics" {
			continue // answered by functions of others
		}
		root := functionName(r.handle)
		if r.order != nil {
			root = functionName(r.order)
		}
		found := code.look(root)

		var described []string
		for _, p := range r.Parameters {
			described = append(described, p.In+" "+p.Name)
		}
		if slices.Sort(described); !slices.Equal(described, found.parameters()) {
			t.Errorf("%s: the table has the parameters %q, the code reads %q", name, described, found.parameters())
		}

		possible := maps.Clone(found.statuses)
		if r.order != nil {
			maps.Copy(possible, code.look("ordered").statuses)
		}
		for _, status := range r.Statuses {
			if !possible[status] && status != http.StatusOK && len(possible) > 0 {
				t.Errorf("%s: the code never answers %d", name, status)
			}
		}
		for status := range code.own(root).statuses {
			if !slices.Contains(r.Statuses, status) {
				t.Errorf("%s: the table does not say that it may answer %d", name, status)
			}
		}
	}
}

// Examples can be sent as they are.
func TestExamplesOfBodies(t *testing.T) {
	for _, r := range Routes() {
		var fields []string
		for _, p := range r.Parameters {
			if p.In == inBody {
				fields = append(fields, strconv.Quote(p.Name)+":"+p.Example)
			}
		}
		decoder := json.NewDecoder(strings.NewReader("{" + strings.Join(fields, ",") + "}"))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(new(order)); err != nil {
			t.Errorf("%s %s: %v", r.Method, r.Path, err)
		}
	}
}

// functionName returns the name of a method as it stands in the code.
func functionName(method any) string {
	name := runtime.FuncForPC(reflect.ValueOf(method).Pointer()).Name()
	return name[strings.LastIndex(name, ".")+1:]
}

// functions are those of this package, by name.
type functions map[string]*ast.FuncDecl

func parsePackage(t *testing.T) functions {
	t.Helper()
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	out := make(functions)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				out[f.Name.Name] = f
			}
		}
	}
	return out
}

// uses is what code reads of a request and answers.
type uses struct {
	read     map[string]bool // such as "query ttl"
	statuses map[int]bool
	calls    map[string]bool // of functions in this package
}

func (u uses) parameters() []string { return slices.Sorted(maps.Keys(u.read)) }

// look returns what a function uses, and all that it calls.
func (f functions) look(name string) uses {
	all := uses{map[string]bool{}, map[int]bool{}, map[string]bool{name: true}}
	all.calls["loginAndReport"] = true // credentials are no parameter of one route: every route takes them
	for todo := []string{name}; len(todo) > 0; todo = todo[1:] {
		own := f.own(todo[0])
		maps.Copy(all.read, own.read)
		maps.Copy(all.statuses, own.statuses)
		for called := range own.calls {
			if !all.calls[called] {
				all.calls[called] = true
				todo = append(todo, called)
			}
		}
	}
	return all
}

// own returns what a function uses itself.
func (f functions) own(name string) uses {
	u := uses{map[string]bool{}, map[int]bool{}, map[string]bool{}}
	body := "" // the parameter that holds the request's body
	for _, p := range f[name].Type.Params.List {
		if kind, ok := p.Type.(*ast.Ident); ok && kind.Name == "order" && len(p.Names) > 0 {
			body = p.Names[0].Name
		}
	}
	ast.Inspect(f[name], func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			if called := calledName(n); f[called] != nil {
				u.calls[called] = true
			}
			u.get(n)
		case *ast.SelectorExpr:
			of, ok := n.X.(*ast.Ident)
			switch {
			case !ok:
			case of.Name == "http" && statusCodes[n.Sel.Name] != 0:
				u.statuses[statusCodes[n.Sel.Name]] = true
			case of.Name == body:
				field, _ := reflect.TypeFor[order]().FieldByName(n.Sel.Name)
				u.read[inBody+" "+field.Tag.Get("json")] = true
			}
		}
		return true
	})
	return u
}

// calledName returns the name of the function or method that is called, or "".
func calledName(c *ast.CallExpr) string {
	switch f := c.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// get notes a call such as r.URL.Query().Get("ttl") or r.Header.Get("Accept").
func (u uses) get(c *ast.CallExpr) {
	get, ok := c.Fun.(*ast.SelectorExpr)
	if !ok || get.Sel.Name != "Get" && get.Sel.Name != "Values" || len(c.Args) != 1 {
		return
	}
	in := inQuery
	if of, ok := get.X.(*ast.SelectorExpr); ok && of.Sel.Name == "Header" {
		in = inHeader
	}
	name := "?" // one that nobody can describe
	if text, ok := c.Args[0].(*ast.BasicLit); ok {
		name, _ = strconv.Unquote(text.Value)
	}
	u.read[fmt.Sprintf("%s %s", in, name)] = true
}

// statusCodes are those of HTTP by the names that package http gives them.
var statusCodes = func() map[string]int {
	out := make(map[string]int)
	for code := 100; code < 600; code++ {
		if text := http.StatusText(code); text != "" {
			out["Status"+strings.ReplaceAll(text, " ", "")] = code
		}
	}
	return out
}()
