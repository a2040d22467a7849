package operate

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"raftkv/kv/platform/sanitize"
)

// Versions maps each version of the program to the nodes that run it.
type Versions map[string][]string

// Add records a node's version, if it is known.
func (v Versions) Add(node, version string) {
	if version != "" {
		v[version] = append(v[version], node)
	}
}

// Print writes a line for each version. It names the nodes only if their versions differ.
func (v Versions) Print(out io.Writer, indent string) {
	for _, version := range slices.Sorted(maps.Keys(v)) {
		line := "version " + version
		if len(v) > 1 {
			line += " on " + strings.Join(v[version], ", ")
		}
		fmt.Fprintln(out, indent+sanitize.Line(line))
	}
}
