package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"raftkv/kv/node"
)

// parseNodeFlags returns the configuration that arguments give to a node, and the arguments that up and exec pass on.
func parseNodeFlags(args ...string) (c node.Config, passed []string, err error) {
	s, flags := new(settings), pflag.NewFlagSet("", pflag.ContinueOnError)
	s.add(flags)
	err = flags.Parse(args)
	s.apply(&c)
	return c, s.args(flags), err
}

// eachNodeFlag calls test for each node flag, with an argument that changes its value.
func eachNodeFlag(t *testing.T, test func(name, arg string)) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(settings).add(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		values := []string{"77", "77s", "true", "false", "off", "7h,7mb"}
		if c, ok := f.Value.(*choice); ok {
			values = c.allowed
		}
		for _, value := range values {
			if f.Value.Set(value) == nil && f.Value.String() != f.DefValue {
				test(f.Name, "--"+f.Name+"="+value)
				return
			}
		}
		t.Errorf("--%s takes none of %q: add a valid value to eachNodeFlag", f.Name, values)
	})
}

func TestEveryNodeFlagIsPassedOn(t *testing.T) {
	eachNodeFlag(t, func(name, arg string) {
		direct, passed, _ := parseNodeFlags(arg)
		if name == "password" || name == "new-protection" {
			if len(passed) > 0 {
				t.Errorf("nodes get %q on their command line", passed)
			}
			return
		}
		if child, _, err := parseNodeFlags(passed...); err != nil || len(passed) != 1 || !reflect.DeepEqual(child, direct) {
			t.Errorf("up passes %s on as %q (error: %v): give it a type whose Set reads its String (cmd/raftkv/flags.go)", arg, passed, err)
		}
	})
}

func TestEveryNodeFlagIsApplied(t *testing.T) {
	usedByServe := []string{"password-file", "scheduling"} // outside of settings.apply
	defaults, _, _ := parseNodeFlags()
	eachNodeFlag(t, func(name, arg string) {
		c, _, _ := parseNodeFlags(arg)
		reloadable := !reflect.DeepEqual(c.Reloadable, defaults.Reloadable)
		switch {
		case reflect.DeepEqual(c, defaults) && !slices.Contains(usedByServe, name):
			t.Errorf("--%s has no effect: copy it to node.Config in settings.apply (cmd/raftkv/settings.go)", name)
		case reloadable && !slices.Contains(adjustable, name):
			t.Errorf("--%s sets a field of node.Reloadable: add it to adjustable (cmd/raftkv/settings.go)", name)
		case !reloadable && slices.Contains(adjustable, name):
			t.Errorf("--%s is in adjustable: move its field to node.Reloadable (kv/node/reload.go)", name)
		}
	})
}

func TestEveryNodeFlagIsDeclared(t *testing.T) {
	declared := selectorsIn(t, "settings.go", func(function string) bool { return function == "add" })
	for field := range reflect.TypeFor[settings]().Fields() {
		if !declared[field.Name] {
			t.Errorf("settings.%s has no flag: declare one in settings.add (cmd/raftkv/settings.go)", field.Name)
		}
	}
}

func TestEveryNodeFlagIsUsed(t *testing.T) {
	used := selectorsIn(t, "../../kv/node/*.go", func(function string) bool { return function != "fill" }) // fill only sets defaults
	for _, field := range reflect.VisibleFields(reflect.TypeFor[node.Config]()) {
		if !used[field.Name] {
			t.Errorf("node.Config.%s has no effect: use it in kv/node", field.Name)
		}
	}
}

func TestEveryNodeFlagIsReloaded(t *testing.T) {
	read := selectorsIn(t, "../../kv/node/*.go", func(string) bool { return true })
	passed := selectorsIn(t, "../../kv/node/reload.go", func(function string) bool { return function == "Reload" })
	for field := range reflect.TypeFor[node.Reloadable]().Fields() {
		if !read["n.reloadable()."+field.Name] && !passed[field.Name] {
			t.Errorf("a new %s has no effect: read it through n.reloadable(), or pass it on in Reload (kv/node/reload.go)", field.Name)
		}
	}
	manual, err := os.ReadFile("../../docs/operating.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := string(regexp.MustCompile(`It applies[^.]*at\s+once`).Find(manual))
	for _, name := range adjustable {
		if !strings.Contains(listed, "`"+name+"`") {
			t.Errorf("--%s is in adjustable: add it to the settings that a node applies at once (docs/operating.md)", name)
		}
	}
}

// selectorsIn returns the selectors in some functions of the product, outside of log calls: each one whole, and its last name. It ignores
// types, so a field of the same name in another struct counts too.
func selectorsIn(t *testing.T, pattern string, include func(function string) bool) map[string]bool {
	names := make(map[string]bool)
	paths, _ := filepath.Glob(pattern) // the patterns are valid
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return include(n.Name.Name)
			case *ast.CallExpr:
				return types.ExprString(n.Fun) != "n.log.Info"
			case *ast.SelectorExpr:
				names[n.Sel.Name], names[types.ExprString(n)] = true, true
			}
			return true
		})
	}
	return names
}
