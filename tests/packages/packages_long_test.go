//go:build long

// Package packages tests what `make package` builds.
package packages

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/release"
	"raftkv/tests/cluster"
)

// tests/netns builds packages with another VERSION.
const version = release.Version

// build makes packages, and returns the checksum of each by its name.
func build(t *testing.T, out string, platforms ...string) map[string][sha256.Size]byte {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"../../.ci/package/build.sh"}, platforms...)...)
	cmd.Env = append(os.Environ(), "VERSION=", "OUT="+out)
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	files, err := os.ReadDir(out)
	if err != nil {
		t.Fatal(err)
	}
	sums := make(map[string][sha256.Size]byte)
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(out, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		sums[f.Name()] = sha256.Sum256(b)
	}
	return sums
}

// sharedFiles returns the names and modification times of the simulator's module and the playground in .build, if they exist.
func sharedFiles() (files []string) {
	for _, name := range []string{"raftkv-sim.wasm", "playground.html"} {
		if info, err := os.Stat("../../.build/" + name); err == nil {
			files = append(files, fmt.Sprint(name, " ", info.ModTime()))
		}
	}
	return files
}

// Whoever builds a commit gets the same bytes. The .deb installs where no raftkv ever was, runs
// there as its service would, and leaves only data when it goes.
func TestPackages(t *testing.T) {
	here := "linux/" + runtime.GOARCH
	out, before := t.TempDir(), sharedFiles()
	first := build(t, out, here, "darwin/arm64")
	if after := sharedFiles(); !slices.Equal(before, after) {
		t.Errorf("building packages has rewritten files that other tests read: %v, before %v", after, before)
	}
	for name, sum := range build(t, t.TempDir(), here) {
		if first[name] != sum {
			t.Errorf("%s has other bytes when it is built again", name)
		}
	}
	debs, err := filepath.Glob(filepath.Join(out, "*.deb"))
	if err != nil || len(debs) != 1 || len(first) != 4 {
		t.Fatalf("packages are %v, %v", first, err)
	}
	runUnpacked(t, out)
	checkUpgrades(t, out)
	t.Run("install", func(t *testing.T) { install(t, debs[0]) })
}

// runUnpacked runs the program of the tar file, which takes no rights.
func runUnpacked(t *testing.T, out string) {
	t.Helper()
	tars, err := filepath.Glob(filepath.Join(out, "*linux*.tar.gz"))
	if err != nil || len(tars) != 1 {
		t.Fatalf("tar files for linux: %v, %v", tars, err)
	}
	dir := t.TempDir()
	if said, err := exec.Command("tar", "-xzf", tars[0], "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	programs, err := filepath.Glob(filepath.Join(dir, "*", "bin", "raftkv"))
	if err != nil || len(programs) != 1 {
		t.Fatalf("programs in %s: %v, %v", tars[0], programs, err)
	}
	checkNotices(t, filepath.Dir(filepath.Dir(programs[0])))
	if said, err := exec.Command(programs[0], "version").CombinedOutput(); err != nil || !strings.Contains(string(said), version) {
		t.Errorf("the unpacked program says %q, %v", said, err)
	}
}

func install(t *testing.T, deb string) {
	if why, err := exec.Command("unshare", "--mount", "sh", "-c", "dpkg --version && mount -t tmpfs tmpfs /mnt && cd /mnt && mkdir a b c && mount -t overlay overlay -o lowerdir=/,upperdir=a,workdir=b c").CombinedOutput(); err != nil {
		t.Skipf("NOT TRIED, to install a package: this takes dpkg, and root who may mount an overlay: %v: %s", err, why)
	}
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: fmt.Sprint("@raftkv-test-", os.Getpid()), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	port := cluster.FreePorts(t, 3)
	flags := fmt.Sprintf("--id=n1 --bootstrap --redis=127.0.0.1:%d --http=127.0.0.1:%d --peer=127.0.0.1:%d", port, port+1, port+2)
	cmd := exec.Command("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "testdata/install.sh", deb, flags)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "NOTIFY_SOCKET=" + manager.LocalAddr().String()}
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	next, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill() }()
	told := func(want string) {
		t.Helper()
		if err := manager.SetReadDeadline(time.Now().Add(cluster.Patience)); err != nil {
			t.Fatal(err)
		}
		for {
			state := make([]byte, 1000)
			n, err := manager.Read(state)
			if strings.HasPrefix(string(state[:n]), "EXTEND_TIMEOUT_USEC=") {
				continue // it may need longer to open its data
			}
			if err != nil || !strings.HasPrefix(string(state[:n]), want) {
				t.Fatalf("the service manager is told %q, %v, want %s\n%s", state[:n], err, want, said.String())
			}
			return
		}
	}
	client := cluster.ClientOf(fmt.Sprint("127.0.0.1:", port))
	defer client.Close()
	ask := func(want string, args ...string) {
		t.Helper()
		if reply, err := client.Must(args...); err != nil || string(reply.Str) != want {
			t.Fatalf("%v: %s, %v, want %s", args, reply.Str, err, want)
		}
	}
	told("READY=1\n")
	ask("OK", "SET", "a", "1")
	fmt.Fprintln(next) // it stops the node and starts it as the unit does
	told("STOPPING=1")
	told("READY=1\n")
	ask("1", "GET", "a")
	if _, err := io.WriteString(next, "\n"); err != nil {
		t.Fatal(err)
	}
	told("STOPPING=1")
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, said.String())
	}
	for _, line := range []string{"raftkv " + version + " ", "/etc/raftkv/raftkv.yaml is good", "removed, and its data stays"} {
		if !slices.ContainsFunc(strings.Split(said.String(), "\n"), func(l string) bool { return strings.HasPrefix(l, line) }) {
			t.Errorf("it does not say %q:\n%s", line, said.String())
		}
	}
}
