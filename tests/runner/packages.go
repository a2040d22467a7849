package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// listPackages returns the folders of all packages that have tests in a tier, such as "./kv/node".
func listPackages(t tier) (packages []string, err error) {
	modules := []string{"."}
	if t.long {
		modules = append(modules, benchModule)
	}
	const format = "{{if or .TestGoFiles .XTestGoFiles .Error}}{{slice .Dir (len .Module.Dir)}}/{{end}}"
	for _, module := range modules {
		// With -find, Go downloads no dependencies. With -e, `go test` reports a broken package, and the others still run.
		list := exec.Command("go", "list", "-C", module, "-e", "-find", t.tagsFlag(), "-f", format, "./...")
		list.Stderr = os.Stderr
		out, err := list.Output()
		if err != nil {
			return nil, fmt.Errorf("list the packages in %s: %w", module, err)
		}
		for dir := range strings.FieldsSeq(string(out)) {
			packages = append(packages, "./"+path.Join(module, dir))
		}
	}
	return packages, nil
}

func (t tier) tagsFlag() string {
	if t.long {
		return "-tags=long"
	}
	return "-tags="
}

// matching returns the packages that match a list of patterns, in the order of the patterns.
func matching(packages []string, patterns string) (found []string) {
	for pattern := range strings.FieldsSeq(patterns) {
		prefix, tree := strings.CutSuffix("./"+path.Clean(pattern), "...")
		for _, p := range packages {
			matches := p == prefix || tree && strings.HasPrefix(p+"/", prefix)
			if matches && !slices.Contains(found, p) {
				found = append(found, p)
			}
		}
	}
	return found
}

// choose returns those of the packages that belong to the batch.
func (b batch) choose(packages []string) []string {
	excluded := matching(packages, b.except)
	return slices.DeleteFunc(matching(packages, b.packages), func(p string) bool { return slices.Contains(excluded, p) })
}

// narrow returns the packages that the user has asked for, or all. A pattern that would run no test is an error.
func (t tier) narrow(packages, patterns []string) ([]string, error) {
	if len(patterns) == 0 {
		return packages, nil
	}
	var own []string
	for _, b := range t.batches {
		own = append(own, b.choose(packages)...)
	}
	for _, pattern := range patterns {
		if len(matching(own, pattern)) == 0 {
			return nil, fmt.Errorf("no package with tests matches %q; name folders such as ./kv/redis/... or ./tests/moves", pattern)
		}
	}
	return matching(own, strings.Join(patterns, " ")), nil
}
