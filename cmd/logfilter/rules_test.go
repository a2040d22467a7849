package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
)

// An idle process runs on after its last line, and so does its planted bug.
func TestRuleIsOffUntilTheProvenExit(t *testing.T) {
	d := newDatedLogs()
	d.log("error", "node", fmt.Sprintf(`"msg":%q`, logline.Unsafe+"no-fsync: entries are acknowledged early."), "n1")
	d.wait(2 * time.Hour)
	d.start("n1")
	d.save(t)
	if got := execute(t, "--utc --why --since 09:00 ."); !strings.Contains(got, "a safety rule was off (no-fsync)") {
		t.Errorf("the rule is not named:\n%s", got)
	}
}
