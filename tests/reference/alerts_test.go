package reference

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Alert rules and the dashboard ask for metrics that there are, and each alert is explained.
func TestAlerts(t *testing.T) {
	read := func(name string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join("..", "..", "docs", "deploying", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	known := make(map[string]bool)
	for _, f := range gathered(t) {
		known[f.GetName()] = true
	}
	rules, dashboard, manual, tests := read("alerts.yml"), read("dashboard.json"), read("alerts.md"), read("alerts_test.yml")
	for _, name := range regexp.MustCompile(`\braftkv_\w+`).FindAllString(rules+dashboard+tests, -1) {
		if !known[strings.TrimSuffix(name, "_bucket")] {
			t.Errorf("there is no metric %s", name)
		}
	}
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(rules, -1)
	if len(alerts) == 0 {
		t.Error("no alert was found")
	}
	for _, a := range alerts {
		if !regexp.MustCompile(`# Remedy: .+\n( *#.*\n)* *- alert: ` + a[1] + `\n`).MatchString(rules) {
			t.Errorf("alerts.yml has no comment \"Remedy: ...\" above %s", a[1])
		}
		if !strings.Contains(manual, "\n| "+a[1]+" | ") {
			t.Errorf("alerts.md has no row for %s", a[1])
		}
		if !strings.Contains(tests, "alertname: "+a[1]+"\n") {
			t.Errorf("alerts_test.yml does not test %s", a[1])
		}
	}
}
