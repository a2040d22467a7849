package release

import (
	"os"
	"strings"
	"testing"
)

func TestDescribe(t *testing.T) {
	for _, test := range []struct{ version, commit, want string }{
		{"", "", Version}, // Go records no commit in a test
		{"", "0123456789ab", Version + " 0123456789ab"},
		{"v9.8.7", "0123456789ab", "v9.8.7 0123456789ab"},
	} {
		if got := Describe(test.version, test.commit); got != test.want {
			t.Errorf("Describe(%q, %q) = %q, want %q", test.version, test.commit, got, test.want)
		}
	}
}

func TestManualListsThisRelease(t *testing.T) {
	page, err := os.ReadFile("../../../docs/deploying/releases.md")
	if err != nil || !strings.Contains(string(page), "\n| "+Version+" |") {
		t.Errorf("the table in releases.md has no row for %s: %v", Version, err)
	}
}
