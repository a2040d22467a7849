package main

import (
	"fmt"
	"strings"
	"testing"
)

// failingTests has a + before each line that --why must print.
const failingTests = `=== RUN   TestAgreement
Test (3B): agreement ...
==================
+WARNING: DATA RACE
+Read at 0x00c000010000 by goroutine 7:
+  raft.(*Raft).ticker()
+      /lab/raft.go:123 +0x10

2025/03/01 10:00:01 S1 sends a heartbeat
+Previous write at 0x00c000010000 by goroutine 8:
+      /lab/raft.go:77 +0x20
==================
2025/03/01 10:00:02 S1 sends a heartbeat
+    config.go:609: nobody agrees
+        on entry 7
+--- FAIL: TestAgreement (1.00s)
=== RUN   TestBackup
+panic: index out of range

+goroutine 9 [running]:
+raft.(*Raft).apply(0x1)
+    /lab/raft.go:300 +0x30

goroutine 1 [sleep]:
FAIL`

func TestFailuresAreWholeBehindPrefixes(t *testing.T) {
	for _, form := range []string{
		"%[2]s", "2025-03-01T10:00:%02d.1234567Z %s", "test\tRun go test\t2025-03-01T10:00:%02d.1234567Z %s", "[2025-03-01T10:00:%02d.123Z] %s",
		"10:00:%02d  %s", "2025-03-01T10:00:%02d.123456Z 01O %s", "#12 %d.31 %s", "tests-1  | %[2]s", "Mar  1 10:00:%02d ci go[412]: %s",
		`{"Time":"2025-03-01T10:00:%02dZ","Action":"output","Package":"raft","Output":"%s\n"}`,
		`{"log":"%[2]s\n","stream":"stdout","time":"2025-03-01T10:00:%02[1]dZ"}`,
	} {
		log, want := "", "Test (3B): agreement failed:\n"
		for i, line := range strings.Split(failingTests, "\n") {
			line, printed := strings.CutPrefix(line, "+")
			log += fmt.Sprintf(form+"\n", i, line)
			if strings.HasPrefix(line, "panic") {
				want += "TestBackup failed:\n"
			}
			if printed {
				want += fmt.Sprintf("  app.log:%d: %s\n", i+1, line)
			}
		}
		if got := executeOn(t, log, "--why"); got != want {
			t.Errorf("%s: it prints\n%swant\n%s", form, got, want)
		}
	}
}
