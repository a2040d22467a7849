//go:build long

package packages

import (
	"errors"
	"os/exec"
	"testing"
)

func TestNoKnownVulnerability(t *testing.T) {
	const noDatabase = 2 // an exit code of the script
	out, err := exec.Command("sh", "../../.ci/vuln.sh").CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == noDatabase {
		t.Skipf("NOT TRIED: no database of vulnerabilities can be reached; VULNDB names a copy\n%s", out)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
