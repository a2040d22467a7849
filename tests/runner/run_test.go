package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// Like rapid, the sample reads its variable before the tests begin, where Go's cache does not notice it.
const sample = `package a

import ("os"; "testing")

var broken = os.Getenv("SAMPLE_BROKEN") != ""

func TestSample(t *testing.T) { if broken { t.Fail() } }
func TestSkips(t *testing.T) { t.Skip() }
`

func TestVerdicts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "with spaces")
	if err := os.CopyFS(dir, fstest.MapFS{"go.mod": {Data: []byte("module m\n")}, "a/a_test.go": {Data: []byte(sample)}}); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	for _, c := range []struct {
		name, broken, tests, pattern string
		passes                       bool
		want                         string
	}{
		{name: "a good test", pattern: "a/", passes: true, want: "ok  \tm/a\t"},
		{name: "no cached result", broken: "1", want: "failed: ./a  TestSample"},
		{name: "a renamed test", tests: "TestSample TestGone", want: "TestGone was skipped or is not in"},
		{name: "a skipped test", tests: "TestSkips", want: "TestSkips was skipped"},
		{name: "a mistyped package", pattern: "./b/...", want: `no package with tests matches "./b/..."`},
	} {
		t.Setenv("SAMPLE_BROKEN", c.broken)
		var out strings.Builder
		one := tier{batches: []batch{{name: "sample", packages: "./...", tests: c.tests}}}
		passed, err := (&runner{tier: one, patterns: strings.Fields(c.pattern), out: &out}).run()
		if err != nil {
			out.WriteString(err.Error())
		}
		if passed != c.passes || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: passed is %v, want %v and %q in:\n%s", c.name, passed, c.passes, c.want, &out)
		}
	}
}
