//go:build long && linux

// Package containers runs the manual's commands for Compose and Kubernetes. Each test runs in namespaces of its own, with its own
// engine or control plane, so it reaches none that exists on the machine.
//
// Compose runs on Debian's Docker 20.10 with Compose 2. The base image golang is a stand-in that copies built programs.
//
// Kubernetes has a real etcd, API server, controller manager and scheduler. A client writes during the commands, and then reads every
// acknowledged write. The test stands in for the kubelet and the container engine, and so for `docker build`, `kubectl exec`,
// `kubectl logs`, DNS, volumes and the Service. Its pods are processes with the manifest's user, environment and arguments, except that
// --listen is a loopback address.
package containers

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

const (
	source = "../.."
	files  = source + "/docs/deploying/"
	// builtVariable names the folder of the programs, once a test runs in its namespaces.
	builtVariable = "RAFTKV_TEST_CONTAINER_PROGRAMS"
)

// build builds the programs of the image from a source folder.
func build(t *testing.T, from, to string) {
	t.Helper()
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", to+"/", "./cmd/raftkv", "./cmd/logfilter")
	cmd.Dir, cmd.Env = from, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// need skips the test unless programs are installed, which conda-forge has in packages.
func need(t *testing.T, packages string, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("NOT TRIED: %s is missing. Run `micromamba create -p DIR -c conda-forge %s`, and add DIR/bin to PATH", program, packages)
		}
	}
}

// inNamespaces reports whether the test runs in its namespaces. If not, it builds the programs, and those of each old commit in a
// folder of that name, lets prepare add to them, and runs the test again in a child process. That has its own mounts, a network with
// only loopback, and a PID namespace, so that no process outlives it.
func inNamespaces(t *testing.T, oldCommits []string, prepare ...func(built string)) bool {
	t.Helper()
	if os.Getenv(builtVariable) != "" {
		return true
	}
	unshare := []string{"--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", `ip link set lo up; "$@"; exit`, "sh"}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("NOT TRIED: it needs root, unshare and iproute2: %v: %s", err, out)
	}
	built := t.TempDir()
	for _, add := range prepare {
		add(built)
	}
	build(t, source, built)
	for _, commit := range oldCommits {
		unpack := exec.Command("sh", "-c", `git -C "$0" archive --prefix="$1/" "$1" | tar -xC "$2"`, source, commit, built)
		if out, err := unpack.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		build(t, built+"/"+commit, built+"/"+commit)
	}
	child := exec.CommandContext(t.Context(), "unshare", append(unshare, os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")...)
	child.Env = append(os.Environ(), builtVariable+"="+built, "RAFTKV_TEST_PROGRAMS="+built)
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := child.CombinedOutput()
	t.Log(strings.ReplaceAll("\n"+string(out), "\n", "\n| "))
	check(t, err)
	if strings.Contains(string(out), "--- SKIP: "+t.Name()+" ") {
		t.Skip("NOT TRIED: see above")
	}
	return false
}

// commandsOf returns the first block of commands in a section of a page.
func commandsOf(t *testing.T, path, section string) string {
	t.Helper()
	page, err := os.ReadFile(path)
	check(t, err)
	block := regexp.MustCompile("(?s)\n## " + regexp.QuoteMeta(section) + "\n.*?```sh\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("%s has no commands under %q", path, section)
	}
	return string(block[1])
}
