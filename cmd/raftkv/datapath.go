package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
)

// unexpanded matches a path up to the last part that a shell would have expanded: $NAME, ${NAME}, $(command), or a leading ~.
var unexpanded = regexp.MustCompile(`^(.*\$[A-Za-z_{(]|~)[^/]*`)

// checkUnexpanded refuses a new data folder whose path has an unexpanded variable, as a configuration file or quotes leave it. An
// existing folder gets a warning: it has the data. So does a new folder below an existing absolute path with such a name.
func checkUnexpanded(dir string, warn io.Writer) error {
	part := unexpanded.FindString(dir)
	if part == "" {
		return nil
	}
	required := dir
	if filepath.IsAbs(dir) {
		required = part
	}
	if _, err := os.Stat(required); os.IsNotExist(err) {
		return misuse{fmt.Errorf("invalid data folder %s: raftkv does not expand %s; write the full path, or begin it with ~/",
			dir, filepath.Base(part))}
	}
	fmt.Fprintf(warn, "raftkv: warning: %s in the data folder %s is not expanded, but the name of a folder\n", filepath.Base(part), dir)
	return nil
}
