package manual

import (
	"reflect"
	"strings"
	"testing"
)

func TestBlocks(t *testing.T) {
	page := strings.Join([]string{
		"# A", "```console", "$ a", "b", "```", "text",
		"<!-- not run: it takes an hour -->", "```sh", "c", "```",
		"  ```go", "  d", "    e", "  ```", "end",
	}, "\n")
	blocks, prose, err := blocksOf(page)
	want := []block{
		{"console", 3, []string{"$ a", "b"}, false},
		{"sh", 9, []string{"c"}, true},
		{"go", 12, []string{"d", "  e"}, false},
	}
	if err != nil || !reflect.DeepEqual(blocks, want) {
		t.Errorf("%+v, %v", blocks, err)
	}
	if prose[5] != "text" || prose[14] != "end" || strings.Join(prose, "") != "# Atextend" {
		t.Errorf("%q", prose)
	}
}

func TestMisusedBlocks(t *testing.T) {
	for page, want := range map[string]string{
		"<!-- not run: -->\n```sh\na\n```":        "line 1: say why",
		"a\n<!-- not run: b -->\n\n```sh\na\n```": "line 2: a block",
		"a\n```sh\nb": "line 2: the block does not end",
	} {
		if _, _, err := blocksOf(page); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", page, err)
		}
	}
}
