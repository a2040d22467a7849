//go:build long && linux

package containers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// unpackEngine unpacks Debian's Docker and the packages that it lacks here, without installing them.
const unpackEngine = `mkdir -p debs/partial engine
	apt-get install -qq -y --reinstall --download-only --no-install-recommends -o Dir::Cache::archives="$PWD/debs" docker.io busybox-static
	for deb in debs/*.deb; do dpkg -x "$deb" engine; done`

// startEngine runs the unpacked engine. The overlay shows its files as installed, and the empty /run and /etc/docker hide the sockets
// and settings of any other engine. These mounts exist only in the test's namespace.
const startEngine = `engine=$` + builtVariable + `/engine
	mkdir etc etc.work && mount -t overlay overlay -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/etc.work" /etc
	rm -rf /etc/docker
	mount -t overlay overlay -o "lowerdir=$engine/usr:/usr" /usr
	mount -t tmpfs tmpfs /run
	mkdir -p bin config/cli-plugins
	ln -s /usr/bin/docker bin/docker
	ln -s /usr/sbin/xtables-nft-multi bin/iptables
	ln -s "$(command -v docker-compose)" config/cli-plugins
	dockerd --data-root "$PWD/data" --cgroup-parent "/$CGROUP" >dockerd.log 2>&1 &
	until docker info >/dev/null 2>&1; do kill -0 $! || { tail dockerd.log; exit 1; }; sleep 0.5; done
	mkdir -p base/bin base/tmp && cp "$engine/bin/busybox" base/bin
	for applet in $(base/bin/busybox --list); do ln -s busybox "base/bin/$applet" 2>/dev/null || true; done
	tar -cC base . | docker import - busybox
	docker run --rm busybox /bin/true`

// importGolang makes a stand-in for the image golang:1.27. Its go copies the programs that the test has built, and lists no modules.
const importGolang = `mkdir -p base/goroot && cp source/LICENSE base/goroot
	printf '%s\n' '#!/bin/sh' 'case $1 in build) mkdir -p /out && cp /src/programs/* /out ;; env) echo /goroot ;; esac' >base/bin/go
	chmod +x base/bin/go
	tar -cC base . | docker import -c 'ENV PATH=/bin' - golang:1.27`

// engine is a Docker engine of the test's own, with a copy of what the Dockerfile needs of the source.
type engine struct {
	t   *testing.T
	dir string
	env []string
}

// onEngine runs a test on an engine in namespaces of its own. It also builds the programs of oldCommit.
func onEngine(t *testing.T, oldCommit string, test func(*engine)) {
	t.Helper()
	need(t, "docker-compose=2.40", "docker-compose")
	cgroup := fmt.Sprint("raftkv-test-", os.Getpid())
	unpack := func(built string) {
		t.Setenv("CGROUP", cgroup)
		t.Cleanup(func() { removeCgroups(cgroup) })
		if out, err := (&engine{t, built, os.Environ()}).try(unpackEngine); err != nil {
			t.Skipf("NOT TRIED: it needs Debian's package docker.io: %v: %s", err, tail([]byte(out)))
		}
	}
	if !inNamespaces(t, []string{oldCommit}, unpack) {
		return
	}
	built := os.Getenv(builtVariable)
	e := &engine{t: t, dir: filepath.Join(built, "host")} // the parent removes it, once the mounts are gone
	check(t, os.Mkdir(e.dir, 0o755))
	tree, err := filepath.Abs(source)
	check(t, err)
	e.env = []string{
		"PATH=" + e.dir + "/bin:" + os.Getenv("PATH") + ":/usr/sbin", "HOME=" + e.dir, "DOCKER_CONFIG=" + e.dir + "/config",
		builtVariable + "=" + built, "CGROUP=" + os.Getenv("CGROUP"), "TREE=" + tree,
		"COMPOSE_BAKE=false", // Debian has no buildx, and that of conda-forge lacks the version that Compose asks for
	}
	if out, err := e.try(startEngine); err != nil {
		t.Skipf("NOT TRIED: no engine starts on this machine: %v: %s", err, tail([]byte(out)))
	}
	e.shell(`mkdir -p source/programs
		tar -cC "$TREE" --exclude secret LICENSE .ci/package docs/deploying kv/ui/page/web/vendor | tar -xC source
		cp "$` + builtVariable + `"/{raftkv,logfilter} source/programs`)
	e.shell(importGolang)
	t.Log(e.shell(`docker version --format 'Docker {{.Server.Version}}'; docker compose version`))
	test(e)
}

// removeCgroups removes what an engine leaves outside of its namespaces, with either version of cgroups.
func removeCgroups(name string) {
	for _, pattern := range []string{"*/" + name + "/*", name + "/*", "*/" + name, name} {
		paths, _ := filepath.Glob("/sys/fs/cgroup/" + pattern)
		for _, path := range paths {
			_ = syscall.Rmdir(path)
		}
	}
}

func (e *engine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(e.t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = e.dir, e.env, time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (e *engine) shell(script string) string {
	e.t.Helper()
	out, err := e.try(script)
	if err != nil {
		logs, _ := e.try("cd source/docs/deploying && docker compose logs --tail 10")
		e.t.Fatalf("%s\n%v\n%s\n%s", script, err, tail([]byte(out)), logs)
	}
	return out
}
