package page

import (
	"regexp"
	"testing"
)

// Users' text stays text in every corner of the page, since no script of ours makes markup of a string.
func TestScriptsWriteNoMarkup(t *testing.T) {
	markup := regexp.MustCompile(`(?i)(inner|outer|adjacent)HTML|document\.write`)
	for _, name := range ownScripts(t) {
		text, err := web.ReadFile(name)
		if found := markup.Find(text); err != nil || found != nil {
			t.Errorf("%s uses %s; %v", name, found, err)
		}
	}
}
