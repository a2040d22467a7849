package main

import (
	"cmp"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// inShell runs a script of sh in a folder. There `raftkv` is this program, and "$@" are args.
func inShell(t *testing.T, dir, script string, args ...string) result {
	t.Helper()
	c := asProcess(t)
	sh, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	if err := os.Symlink(c.Path, filepath.Join(bin, "raftkv")); err != nil {
		t.Fatal(err)
	}
	var stdout, stderr strings.Builder
	c.Path, c.Args, c.Dir = sh, append([]string{"sh", "-c", script, "sh"}, args...), dir
	c.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	c.Stdout, c.Stderr = &stdout, &stderr
	if err := c.Run(); c.ProcessState == nil {
		t.Fatal(err)
	}
	return result{c.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// wantInShell checks a script's exit code, and a text in its output.
func wantInShell(t *testing.T, code int, text, dir, script string, args ...string) {
	t.Helper()
	if r := inShell(t, dir, script, args...); r.code != code || !strings.Contains(r.stdout+r.stderr, text) {
		t.Fatalf("%s: want exit code %d and %q, got %+v", script, code, text, r)
	}
}

func TestPasswordFromADescriptorReachesTheNodes(t *testing.T) {
	for name, script := range map[string]string{
		"descriptor":      `raftkv "$@" --password-file /dev/fd/3 3<password`,
		"standard input":  `cat password | raftkv "$@" --password-file /dev/stdin`,
		"link":            `ln -s /dev/fd fds; ln -s fds/4 link; RAFTKV_PASSWORD_FILE=link raftkv "$@" 4<password`,
		"named pipe":      `mkfifo fifo; cat password >fifo & raftkv "$@" --password-file fifo`,
		"byte order mark": `printf '\357\273\277sesame\r\n' | raftkv "$@" --password-file /dev/fd/0`,
		"after a file": `cp password first; raftkv "$@" --password-file first && raftkv down && echo other >first &&
			raftkv "$@" --password-file /dev/fd/3 3<password`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data, ports := newFolder(t, 1)
			dir := t.TempDir()
			sh := func(code int, text, script string) {
				t.Helper()
				wantInShell(t, code, text, dir, "export RAFTKV_DATA='"+data+"'; "+script, append([]string{"up", "--detach"}, ports...)...)
			}
			sh(0, "Cluster ready", `umask 077; printf '# for tests\nsesame\n' >password; `+script)
			sh(0, "", `RAFTKV_PASSWORD=sesame raftkv set a 1`)
			sh(exitFailure, "nothing was restarted", `raftkv node restart n1`)
			sh(0, "n1 restarted", `cat password | RAFTKV_PASSWORD_FILE=/dev/stdin raftkv node restart n1`)
			sh(0, "1", `RAFTKV_PASSWORD=sesame raftkv get a`)
			sh(exitFailure, passwordVariable, `raftkv down && raftkv "$@" 3<password 4<password`)
			_ = filepath.WalkDir(data, func(path string, _ fs.DirEntry, _ error) error {
				if content, _ := os.ReadFile(path); strings.Contains(string(content), "sesame") {
					t.Errorf("%s has the password", path)
				}
				return nil
			})
		})
	}
}

func TestExecTakesAPasswordFromAPipe(t *testing.T) {
	wantInShell(t, 0, "n1 restarted", t.TempDir(), `echo sesame | RAFTKV_PASSWORD_FILE=/dev/stdin raftkv exec --nodes 1 --min-free 1mb -- \
		sh -c 'test "$REDIS_PASSWORD$RAFTKV_PASSWORD_FILE" = sesame && raftkv node restart n1 && raftkv set a 1'`)
}

func TestUpRefusesWhatNodesCannotRead(t *testing.T) {
	data, ports := newFolder(t, 1)
	dir, up := t.TempDir(), append([]string{"up", "--detach", "--data", data}, ports...)
	wantInShell(t, exitMisuse, "only one password", dir, `printf 'new\nold\n' | raftkv "$@" --password-file /dev/stdin`, up...)
	wantInShell(t, exitMisuse, "nodes cannot read", dir, `raftkv "$@" --disk-faults /dev/fd/3 3</dev/null`, up...)
	wantInShell(t, exitFailure, "only comments", dir, `echo '# none' >password; raftkv "$@" --password-file password`, up...)

	// Release 1.5.0 recorded such names.
	want(t, 0, nil, up...)
	want(t, 0, nil, "down", "--data", data)
	if err := openData(t, data).AddFlags([]string{"--password-file=/dev/fd/3"}); err != nil {
		t.Fatal(err)
	}
	wantInShell(t, exitFailure, "give --password-file again", dir, `raftkv "$@"`, up...)
	want(t, exitFailure, []string{"descriptor 3, which was not passed"}, "node", "start", "n1", "--data", data)
	wantInShell(t, 0, "Cluster ready", dir, `echo sesame | raftkv "$@" --password-file /dev/stdin`, up...)

	marker := filepath.Join(data, "restore.json")
	if err := os.WriteFile(marker, []byte(`{"file":"/dev/fd/3"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	wantInShell(t, exitFailure, "may mean another file now", dir, `RAFTKV_PASSWORD=sesame raftkv "$@" 3<password`, up...)
}

// The commands run in this process, so the open file is one of their own.
func TestNoCommandUsesADescriptorThatWasNotPassed(t *testing.T) {
	const content = "private\n"
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.WriteFile("own", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	own, err := os.Open("own")
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	name := "/dev/fd/" + itoa(int(own.Fd()))
	config := "data: n1\ntls-cert: link\ntls-key: link\ntls-ca: link\n"
	if err := cmp.Or(os.Symlink(name, "link"), os.WriteFile("tls.yaml", []byte(config), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"serve --data n1 --password-file FILE", "serve --config FILE", "serve --data n1 --join-token-file FILE",
		"serve --data n1 --id n1 --bootstrap --restore FILE", "config check FILE", "config check tls.yaml",
		"up --password-file FILE", "exec --password-file FILE -- true", "bench --password-file FILE",
		"status --addr 127.0.0.1:1 --tls-ca FILE", "restore FILE", "backup FILE", "report FILE", "report --config FILE",
		"run FILE", "check --history FILE", "dump snapshot FILE", "dump log --diff FILE FILE",
	} {
		for _, path := range []string{name, "link"} {
			r := call(t, strings.Fields(strings.ReplaceAll(line, "FILE", path))...)
			if r.code == 0 || !strings.Contains(r.stderr, "which was not passed") {
				t.Errorf("%s, with %s: %+v", line, path, r)
			}
		}
	}
	if now, err := os.ReadFile("own"); err != nil || string(now) != content {
		t.Errorf("the file has %q: %v", now, err)
	}
}

func TestADescriptorAtTheLimitOnOpenFiles(t *testing.T) {
	for _, fd := range []int{127, 200} {
		r, w := newPipe(t)
		w.Close()
		c := asProcess(t)
		script := `ulimit -n 128; exec "$0" exec --nodes 1 --min-free 1mb -- test -e /dev/fd/` + itoa(fd)
		c.Path, c.Args = "/bin/sh", []string{"sh", "-c", script, c.Path}
		c.ExtraFiles = append(make([]*os.File, fd-3), r)
		if out, err := c.CombinedOutput(); err != nil {
			t.Errorf("descriptor %d: %v: %s", fd, err, out)
		}
	}
}
