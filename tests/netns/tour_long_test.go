//go:build long

package netns

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

const manual = "../../docs/deploying/"

// tour is a person who does what docs/deploying.md says.
type tour struct {
	*lab
	t       *testing.T
	booted  map[string]*booted
	members []string // hosts whose nodes are in the cluster
	desk    string   // folder on the person's own machine
	env     []string
	exports string // of the person's shell
}

// TestTour does what the manual says of three hosts, by its own text: it installs the package on
// hosts with systemd, starts the cluster, replaces a host that died and made Prometheus alert, and
// upgrades all under load.
func TestTour(t *testing.T) {
	for _, why := range []string{missing(), whyCannotBoot()} {
		if why != "" {
			t.Skip("NOT TRIED, the manual's three hosts: " + why)
		}
	}
	const line = "\ngroups: 1\n"
	t.Run("one group", func(t *testing.T) { testTour(t, strings.NewReplacer(), 1) })
	t.Run("three groups", func(t *testing.T) { testTour(t, strings.NewReplacer(line, "\n"), 3) })
}

func testTour(t *testing.T, edit *strings.Replacer, groups int) {
	blocks := readTour(t, "../../docs/deploying.md")
	for i := range blocks {
		blocks[i].script = edit.Replace(blocks[i].script)
	}
	tr := newTour(t)
	watch := tr.watch()
	for _, b := range blocks {
		switch {
		case b.where == "10.0.0.4" && strings.Contains(b.script, "systemctl enable"):
			settings := blocks[slices.IndexFunc(blocks, func(b commandBlock) bool { return b.section == "Settings" })]
			tr.on("n4", settings.script)
			tr.members = append(tr.members, "n4")
		case strings.Contains(b.script, "systemctl restart"):
			tr.underLoad(b)
			continue
		}
		tr.do(b)
		switch {
		case b.section == "Start" && strings.Contains(b.script, "raftkv status"):
			watch.start()
			watch.await("")
		case strings.Contains(b.script, "poweroff"):
			tr.members = slices.DeleteFunc(tr.members, func(id string) bool { return id == "n3" })
			watch.await("RaftkvNodeDown")
		case strings.Contains(b.script, "raftkv node remove"):
			watch.retarget()
			watch.await("")
		}
	}
	if said := tr.own("raftkv upgrade"); strings.Count(said, versions[1]) != 3 {
		t.Errorf("after the upgrade nodes run\n%s", said)
	}
	if said := tr.own("raftkv get greeting"); strings.TrimSpace(said) != "hello" {
		t.Errorf("greeting is %q in the end", said)
	}
	var status wire.Status
	if err := json.Unmarshal([]byte(tr.own("raftkv status --json")), &status); err != nil || len(status.Groups) != groups+1 {
		t.Errorf("the cluster has %d groups with group 0, want %d; %v", len(status.Groups), groups+1, err)
	}
}

// versions are those of the packages that are installed one after the other.
var versions = []string{"v9.8.7", "v9.9.0"}

func newTour(t *testing.T) *tour {
	l := newLab(t, "n1", "n2", "n3", "n4")
	tr := &tour{lab: l, t: t, booted: make(map[string]*booted), members: []string{"n1", "n2", "n3"}, desk: t.TempDir()}
	for _, host := range l.hosts {
		tr.booted[host] = l.boot(t, host)
	}
	packages, hosts, bin := t.TempDir(), t.TempDir(), filepath.Join(tr.desk, ".build")
	for _, version := range versions {
		buildPackage(t, filepath.Join(packages, version), version)
	}
	for _, host := range l.hosts {
		tr.booted[host].awaitSystem(t)
		// They share this machine's processors, and would lose their lead where real hosts do not.
		_, err := tr.booted[host].run("systemctl set-environment GOMAXPROCS=1 RAFTKV_PROFILE=wan")
		if err != nil {
			t.Fatal(err)
		}
		root, err := tr.booted[host].root()
		if err == nil {
			err = os.Symlink(root, filepath.Join(hosts, l.addr(host)))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	stand, err := filepath.Abs("testdata")
	if err == nil {
		err = os.Mkdir(bin, 0o755)
	}
	if err == nil {
		err = os.Symlink(cluster.Binary(t), filepath.Join(bin, "raftkv"))
	}
	if err != nil {
		t.Fatal(err)
	}
	tr.env = []string{"PATH=" + stand + ":" + os.Getenv("PATH"), "HOME=" + tr.desk, "HOSTS=" + hosts, "PACKAGES=" + packages}
	return tr
}

// buildPackage makes the .deb of a version, alone in a folder.
func buildPackage(t *testing.T, out, version string) {
	t.Helper()
	// The build may download its tools.
	cmd := exec.Command("nsenter", "--net="+os.Getenv(machineNetwork), "sh", "../../.ci/package/build.sh", "linux/"+runtime.GOARCH)
	cmd.Env = append(os.Environ(), "VERSION="+version, "OUT="+out, "FORMATS=deb")
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
}

// here puts the lab's addresses into the page's text.
func (tr *tour) here(text string) string { return strings.ReplaceAll(text, "10.0.0.", tr.net+".") }

// do types a block where it says.
func (tr *tour) do(b commandBlock) {
	tr.t.Helper()
	if strings.HasPrefix(b.where, "your own machine") {
		tr.own(b.script)
		tr.exports += exports(b.script)
		return
	}
	for _, host := range tr.hosts {
		each := strings.HasPrefix(b.where, "each host") && slices.Contains(tr.members, host)
		if each || strings.Contains(tr.here(b.where), tr.addr(host)) {
			tr.on(host, b.script)
		}
	}
}

// on types a script on a host.
func (tr *tour) on(host, script string) {
	tr.t.Helper()
	script = tr.here(strings.Replace(script, "name=n1 address=10.0.0.1", "name="+host+" address="+tr.addr(host), 1))
	began := time.Now()
	said, err := tr.booted[host].run(script)
	tr.t.Logf("on %s, %v:\n%s---\n%s", host, time.Since(began).Round(time.Millisecond), script, said)
	if err != nil && !strings.Contains(script, "poweroff") {
		tr.t.Fatal(err)
	}
}

// ownCommand is a script on the person's own machine.
func (tr *tour) ownCommand(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-eu", "-c", tr.here(tr.exports+script))
	cmd.Dir, cmd.Env = tr.desk, tr.env
	return cmd
}

// own types a script on the person's own machine, and returns what it prints.
func (tr *tour) own(script string) string {
	tr.t.Helper()
	began := time.Now()
	said, err := tr.ownCommand(script).CombinedOutput()
	tr.t.Logf("on the own machine, %v:\n%s---\n%s", time.Since(began).Round(time.Millisecond), script, said)
	if err != nil {
		tr.t.Fatal(err)
	}
	return string(said)
}

// underLoad types a block while clients work, none of whose commands may fail.
func (tr *tour) underLoad(b commandBlock) {
	tr.t.Helper()
	cluster.RetryIfStalled(tr.t, func() error {
		// Few clients, which always work: a node that stops ends connections that rest, and a command
		// that is sent just then gets no answer.
		clients := tr.ownCommand("exec raftkv bench --json --clients 4 --rate 200 --keys 1000 --duration 1h")
		var said, progress bytes.Buffer
		clients.Stdout, clients.Stderr = &said, &progress
		if err := clients.Start(); err != nil {
			tr.t.Fatal(err)
		}
		tr.t.Cleanup(func() { _ = clients.Process.Kill() })
		tr.do(b)
		if err := clients.Process.Signal(syscall.SIGINT); err != nil {
			tr.t.Fatal(err)
		}
		ended := clients.Wait()
		var result struct {
			All    struct{ Requests int64 }
			Errors map[string]int64
		}
		if err := json.Unmarshal(said.Bytes(), &result); err != nil || result.All.Requests == 0 {
			tr.t.Fatalf("%v, %v: %s\n%s", ended, err, said.Bytes(), progress.Bytes())
		}
		tr.t.Logf("%d commands during the upgrade, failures: %v", result.All.Requests, result.Errors)
		if len(result.Errors) > 0 {
			return fmt.Errorf("clients notice the upgrade: %v\n%s", result.Errors, progress.Bytes())
		}
		return nil
	})
}
