package page

import (
	"io/fs"
	"path"
	"slices"
	"testing"
)

// layers lists the folders of scripts. A script may import from its own and from earlier ones.
var layers = []string{"web/vendor", "web/base", "web/sources", "web/state", "web/views", "web"}

func ownScripts(t *testing.T) (scripts []string) {
	for _, folder := range layers[1:] {
		names, err := fs.Glob(web, folder+"/*.js")
		if err != nil || len(names) == 0 {
			t.Fatalf("the scripts of %s are %q; %v", folder, names, err)
		}
		scripts = append(scripts, names...)
	}
	return scripts
}

func TestImportsRunOneWay(t *testing.T) {
	visited := make(map[string]bool)
	var visit func(name string, importers []string)
	visit = func(name string, importers []string) {
		if slices.Contains(importers, name) {
			t.Errorf("a circle of imports: %v, %s", importers, name)
		}
		if visited[name] {
			return
		}
		visited[name] = true
		text, err := web.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range relativeImport.FindAllSubmatch(text, -1) {
			imported := path.Join(path.Dir(name), string(match[1]))
			if !slices.Contains(layers[:slices.Index(layers, path.Dir(name))+1], path.Dir(imported)) {
				t.Errorf("%s imports %s", name, imported)
			}
			visit(imported, append(importers, name))
		}
	}
	visit("web/main.js", nil)
	for _, name := range ownScripts(t) {
		if !visited[name] && name != "web/base/types.js" {
			t.Errorf("%s is not used", name)
		}
	}
}
