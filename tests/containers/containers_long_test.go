//go:build long && linux

// Package containers tests the container files in docs/deploying without a container engine: it runs their command
// lines, as their user, in a root that holds only the program.
package containers

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

const (
	source = "../.."
	files  = source + "/docs/deploying/"
	user   = 10001 // of the Dockerfile
)

// host is a container: a folder that is its root.
type host struct {
	root, name string
	env        []string
}

// build builds the programs of the image from a source folder.
func build(t *testing.T, from, to string) {
	t.Helper()
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", to+"/", "./cmd/raftkv", "./cmd/logfilter")
	cmd.Dir, cmd.Env = from, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// newHosts makes the roots of three containers, and says which addresses of this machine stand for
// those by which they know each other.
func newHosts(t *testing.T, names []string) (hosts []host, here *strings.Replacer) {
	t.Helper()
	if !isolated {
		t.Log("NOT TRIED: a root and a user of their own, which only root can give; the commands run without")
	}
	program := filepath.Join(t.TempDir(), "raftkv")
	build(t, source, filepath.Dir(program))
	base := cluster.FreePorts(t, 12)
	places := []string{"--listen=0.0.0.0", "--listen=127.0.0.1"}
	for i, name := range names {
		h := host{root: filepath.Join(t.TempDir(), name), name: name}
		for _, dir := range []string{"", "data"} {
			if err := os.Mkdir(filepath.Join(h.root, dir), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(os.Link(program, h.root+"/raftkv"), own(h.root+"/data", user)); err != nil {
			t.Fatal(err)
		}
		for j, port := range []string{":7001", ":8001", ":9001", ":6001"} {
			places = append(places, name+port, fmt.Sprintf("127.0.0.1:%d", base+4*i+j))
		}
		hosts = append(hosts, h)
	}
	return hosts, strings.NewReplacer(places...)
}

// put writes a file into the container, as a secret or a setting is.
func (h host) put(t *testing.T, path, text string) {
	t.Helper()
	path = h.root + path
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o440), own(path, 0)); err != nil {
		t.Fatal(err)
	}
}

// isolated reports whether this test may give a process another root.
var isolated = os.Getuid() == 0

// own gives a file to the container's group, and to a user.
func own(path string, uid int) error {
	if !isolated {
		return nil
	}
	return os.Chown(path, uid, user)
}

// inside finds the paths of a container's own files, in command lines and settings.
var inside = regexp.MustCompile(`(?m)(^|[=\s])/(data|run|etc)\b`)

// command is the program as the container runs it.
func (h host) command(args ...string) *exec.Cmd {
	if !isolated {
		var here []string
		for _, a := range args {
			here = append(here, inside.ReplaceAllString(a, "${1}"+h.root+"/$2"))
		}
		c := exec.Command(h.root+"/raftkv", here...)
		c.Dir = h.root
		for _, v := range h.env {
			c.Env = append(c.Env, inside.ReplaceAllString(v, "${1}"+h.root+"/$2"))
		}
		return c
	}
	c := &exec.Cmd{Path: "/raftkv", Args: append([]string{"/raftkv"}, args...), Dir: "/", Env: h.env}
	c.SysProcAttr = &syscall.SysProcAttr{Chroot: h.root, Credential: &syscall.Credential{Uid: user, Gid: user}}
	return c
}

// start runs a node until the test ends, and then wants it to end in order.
func (h host) start(t *testing.T, args ...string) {
	t.Helper()
	c := h.command(args...)
	var said bytes.Buffer
	c.Stdout, c.Stderr = &said, &said
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Process.Signal(syscall.SIGTERM)
		if err := c.Wait(); err != nil || t.Failed() {
			t.Errorf("%s: %v\n%s", h.name, err, said.String())
		}
	})
}

// serves waits until a node says that it serves, and writes a key there.
func (h host) serves(t *testing.T) {
	t.Helper()
	cluster.Eventually(t, h.name+" serves", func() error {
		said, err := h.command("node", "health", "--ready").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, said)
		}
		return nil
	})
	if said, err := h.command("set", h.name, "1").CombinedOutput(); err != nil {
		t.Errorf("%s: %v, %s", h.name, err, said)
	}
}

// secretOf makes the file with the password as compose.yaml says on top, and returns its mode: the
// containers get the file as it is.
func secretOf(t *testing.T, text, path string) os.FileMode {
	t.Helper()
	made := regexp.MustCompile(`(?m)^#   (.*/dev/urandom.*)$`).FindStringSubmatch(text)
	if made == nil {
		t.Fatal("compose.yaml does not say how to make the password")
	}
	dir := t.TempDir()
	c := exec.Command("sh", "-euc", made[1])
	c.Dir = dir
	if said, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v, %s", made[1], err, said)
	}
	info, err := os.Stat(filepath.Join(dir, path))
	if err != nil {
		t.Fatal(err)
	}
	return info.Mode().Perm()
}

func TestCompose(t *testing.T) {
	var file struct {
		Services map[string]struct {
			Command     string
			Environment map[string]string
		}
		Secrets struct{ Password struct{ File string } }
	}
	text, err := os.ReadFile(files + "compose.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &file)
	}
	if err != nil || len(file.Services) != 3 {
		t.Fatalf("%+v, %v", file, err)
	}
	hosts, here := newHosts(t, slices.Sorted(maps.Keys(file.Services)))
	secret := secretOf(t, string(text), file.Secrets.Password.File)
	for i := range hosts {
		h := &hosts[i]
		for name, value := range file.Services[h.name].Environment {
			h.env = append(h.env, name+"="+here.Replace(value))
		}
		h.put(t, "/run/secrets/password", "sesame\n")
		// It is the file of who types the commands, who is not the container's user.
		inside := h.root + "/run/secrets/password"
		if err := errors.Join(os.Chmod(inside, secret), os.Chown(inside, os.Getuid(), os.Getgid())); err != nil {
			t.Fatal(err)
		}
		h.start(t, strings.Fields(here.Replace(file.Services[h.name].Command))...)
	}
	for _, h := range hosts {
		h.serves(t)
	}
}
