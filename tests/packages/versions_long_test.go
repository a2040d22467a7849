//go:build long

package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"raftkv/kv/platform/release"
)

// earlierPackages are the versions that `make package` gave to the releases from 0.2.0 on. 0.1.0 had no packages.
var earlierPackages = []string{
	"0.0.0+20261221083557.0e222fce", "0.0.0+20261226191034.6cb232b8", "0.0.0+20261229091328.cfd38775", "0.0.0+20261230235912.c680caf9",
	"1.0.0+20270101001642.67b85b9e", "1.1.0+20270102043751.ee0e3052", "1.2.0+20270102164550.4897d6bd", "1.3.0+20270103071945.f5e84b6d",
	"1.4.0+20270104032803.70cd55c9", "1.5.0+20270105175441.a82de442",
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// checkUpgrades asks the package managers whether the packages in out are newer than those of the earlier releases.
func checkUpgrades(t *testing.T, out string) {
	packageFor := func(t *testing.T, manager, pattern string) string {
		files, err := filepath.Glob(filepath.Join(out, pattern))
		if err != nil || len(files) != 1 {
			t.Fatalf("%s matches %v, %v", pattern, files, err)
		}
		if _, err := exec.LookPath(manager); err != nil {
			t.Skipf("NOT TRIED, to compare versions: %v", err)
		}
		return files[0]
	}
	t.Run("deb upgrades", func(t *testing.T) {
		current := output(t, "dpkg", "--field", packageFor(t, "dpkg", "raftkv_"+version+"*.deb"), "Version")
		for _, earlier := range earlierPackages {
			output(t, "dpkg", "--compare-versions", current, "gt", earlier) // the exit code is the answer
		}
	})
	t.Run("rpm upgrades", func(t *testing.T) {
		file := packageFor(t, "rpm", "raftkv-"+version+"*.rpm")
		current := output(t, "rpm", "--dbpath", t.TempDir(), "--query", "--queryformat", "%{VERSION}", "--package", file)
		for _, earlier := range earlierPackages {
			if order := output(t, "rpm", "--eval", fmt.Sprintf("%%{lua:print(rpm.vercmp(%q, %q))}", current, earlier)); order != "1" {
				t.Errorf("rpm compares %s with %s as %s, want 1", current, earlier, order)
			}
		}
	})
}

func TestPackageVersions(t *testing.T) {
	t.Chdir("../..")
	noGit := "GIT_DIR=" + os.DevNull
	for environment, want := range map[string]string{
		"VERSION=":                 `RELEASE RELEASE\+\d{14}\.[0-9a-f]+(\.dirty)?`,
		"VERSION=my-build":         `my-build RELEASE\+\d{14}\.my\.build`,
		"VERSION=v9.8.7":           `v9\.8\.7 9\.8\.7`,
		"VERSION=9.8.7":            `9\.8\.7 9\.8\.7`,
		"VERSION=v9.8.7-5-gabc":    `v9\.8\.7-5-gabc 9\.8\.7\.5\.gabc`,
		"VERSION=9.8.7-rc1":        `9\.8\.7-rc1 9\.8\.7~rc1`,
		"VERSION=v9.8.7-rc-1":      `v9\.8\.7-rc-1 9\.8\.7~rc\.1`,
		"VERSION=9.8.7+my-build":   `9\.8\.7\+my-build 9\.8\.7\+my\.build`,
		"VERSION= " + noGit:        `RELEASE RELEASE`,
		"VERSION=nightly " + noGit: `nightly RELEASE\+nightly`,
	} {
		want = strings.ReplaceAll(want, "RELEASE", regexp.QuoteMeta(release.Version))
		got := output(t, "sh", "-c", environment+" sh .ci/package/version.sh")
		if !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s: got %q, want %s", environment, got, want)
		}
	}
}
