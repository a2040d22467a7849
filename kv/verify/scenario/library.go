package scenario

import (
	"embed"
	"io/fs"
	"strings"

	"raftkv/kv/platform/spelling"
)

// Extension ends the names of scenario files.
const Extension = ".scenario"

//go:embed library/*.scenario
var library embed.FS

// BuiltinNames lists the scenarios of the library.
func BuiltinNames() (names []string) {
	files, _ := fs.ReadDir(library, "library") // it is embedded
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.Name(), Extension))
	}
	return names
}

// Builtin returns a scenario of the library.
func Builtin(name string) (*Scenario, error) {
	text, err := library.ReadFile("library/" + name + Extension)
	if err != nil {
		return nil, spelling.Unknown("file or built-in scenario", name, BuiltinNames())
	}
	return Parse(name, string(text))
}
