package netns

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// commandBlock is a block of commands of the page about three hosts.
type commandBlock struct {
	section string
	where   string // as its first line says: on which machine it is typed
	script  string
}

var blockOrHeading = regexp.MustCompile("(?m)^## (.*)$|^```sh\n# on (.*)\n((?:[^`].*\n|\n)*)```$")

// containerBlock begins a block that is not for the three hosts.
const containerBlock = "<!-- not run: tests/containers runs it on a Docker engine -->\n```sh"

// readTour returns the page's blocks for the three hosts, in order.
func readTour(t *testing.T, path string) (blocks []commandBlock) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	section := ""
	for _, m := range blockOrHeading.FindAllStringSubmatch(string(page), -1) {
		if m[1] != "" {
			section = m[1]
			continue
		}
		blocks = append(blocks, commandBlock{section, m[2], m[3]})
	}
	want := strings.Count(string(page), "```sh") - strings.Count(string(page), containerBlock)
	if len(blocks) == 0 || len(blocks) != want {
		t.Fatalf("%s has %d blocks, and %d of them say where they are typed: # on ...", path, want, len(blocks))
	}
	return blocks
}

// exports returns the lines of a script that hold for what is typed later on.
func exports(script string) string {
	return strings.Join(regexp.MustCompile(`(?m)^export .*\n`).FindAllString(script, -1), "")
}
