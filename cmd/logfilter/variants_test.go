package main

import (
	"strings"
	"testing"
)

// TestVariantsOfLogs: a log tells the same however an editor or another system has saved it.
func TestVariantsOfLogs(t *testing.T) {
	variants := map[string]func(string) string{
		"CRLF":             strings.NewReplacer("\n", "\r\n").Replace,
		"CR":               strings.NewReplacer("\n", "\r").Replace,
		"CR CR LF":         strings.NewReplacer("\n", "\r\r\n").Replace,
		"blank lines":      func(s string) string { return "\n" + strings.ReplaceAll(s, "\n", "\n\n") },
		"byte order mark":  func(s string) string { return "\ufeff" + s },
		"no last line end": func(s string) string { return strings.TrimSuffix(s, "\n") },
		"case of levels":   strings.NewReplacer("INFO", "Info", "ERROR", "error").Replace,
		"case of keys":     strings.NewReplacer(`"node"`, `"Node"`, `"term"`, `"TERM"`, `"level"`, `"LEVEL"`, `"msg"`, `"MSG"`, `"time"`, `"TIME"`).Replace,
		"floats":           strings.NewReplacer(`:3,`, `:3.0,`).Replace,
	}
	for _, log := range []struct{ text, flags string }{
		{`{"time":"2025-03-04T10:00:01Z","level":"INFO","node":"n1","term":3,"msg":"became leader"}
{"time":"2025-03-04T10:00:02Z","level":"ERROR","node":"n2","term":3,"msg":"boom"}
`, ""},
		{"2025-03-04T10:00:01Z INFO became leader node=n1 term=3\n2025-03-04T10:00:02Z ERROR boom node=n2 term=3\n", ""},
		{"2025-03-04T10:00:01Z|n1|INFO|3|became leader\n2025-03-04T10:00:02Z|n2|ERROR|3|boom\n", "--pattern {time}|{node}|{level}|{term}|{msg}"},
	} {
		for flags, want := range map[string]string{
			"--term 3 --level error": "10:00:02.000000 n2 ERROR t3 boom\n",
			"--node n1":              "10:00:01.000000 n1 INFO  t3 became leader\n",
			"--since 500ms":          "10:00:02.000000 n2 ERROR t3 boom\n",
			"--timeline":             "▶ n1 leads in term 3 for at most 1s",
		} {
			for name, change := range variants {
				got := executeOn(t, change(log.text), log.flags+" "+flags)
				if !strings.Contains(got, want) || flags != "--timeline" && strings.Contains(got, "boom") == strings.Contains(got, "leader") {
					t.Errorf("%s, %s of\n%sprints\n%swant\n%s", name, flags, log.text, got, want)
				}
			}
		}
	}
}
