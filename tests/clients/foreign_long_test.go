//go:build long

package clients

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// start starts a program on a cluster with these addresses.
type start func(t *testing.T, addrs []string) (program, error)

// foreign is a program in another language, a file of testdata/libraries. It does a round for
// each line that it reads, and answers with "done". At the end of its input it looks for all that
// it has written, and exits with 0 if everything is there.
type foreign struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Reader
	errors bytes.Buffer // what it writes to standard error
}

func startForeign(command ...string) start {
	return func(t *testing.T, addrs []string) (program, error) {
		p := &foreign{cmd: exec.CommandContext(t.Context(), command[0], append(command[1:], addrs...)...)}
		p.cmd.Stderr = &p.errors
		var err error
		if p.in, err = p.cmd.StdinPipe(); err != nil {
			return nil, err
		}
		out, err := p.cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		p.out = bufio.NewReader(out)
		return p, p.cmd.Start()
	}
}

func (p *foreign) round() error {
	if _, err := io.WriteString(p.in, "\n"); err != nil {
		return errors.Join(err, p.end())
	}
	if line, err := p.out.ReadString('\n'); line != "done\n" {
		return errors.Join(errors.New(line), err, p.end())
	}
	return nil
}

func (p *foreign) end() error {
	p.in.Close()
	out, _ := io.ReadAll(p.out)
	if err := p.cmd.Wait(); err != nil {
		said := p.errors.String()
		if keep := 1500; len(said) > 2*keep { // Ruby names the error first, Python last
			said = said[:keep] + "\n[...]\n" + said[len(said)-keep:]
		}
		return fmt.Errorf("%w: %s\n%s", err, out, said)
	}
	return nil
}

// prepare installs and builds what is in a folder, and returns all programs by library. What
// cannot run here fails the test by name.
func prepare(t *testing.T, dir string) map[string]start {
	t.Helper()
	programs := map[string]start{"go-redis": startGoRedis, "rueidis": startRueidis}
	file := func(name string) string { return filepath.Join(dir, name) }
	works := func(lacking string, command ...string) bool {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("NOT TRIED: %s (`sh tests/setup.sh libraries` installs it on Debian). %s: %v\n%s", lacking, strings.Join(command, " "), err, out)
		}
		return err == nil
	}
	if works("there is no npm", "npm", "--version") &&
		works("the packages need Node.js 26", "node", "-e", "if (parseInt(process.versions.node) < 26) throw process.version") &&
		works("npm cannot install the packages of Node.js", "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline") {
		for _, name := range []string{"node-redis", "ioredis", "redlock", "rate-limiter-flexible", "sessions"} {
			programs[name] = startForeign("node", file(name+".js"))
		}
	}
	// Debian's package belongs to Debian's Python, which may not be the first one.
	python := "python3"
	if exec.Command(python, "-c", "import redis").Run() != nil {
		python = "/usr/bin/python3"
	}
	if works("Python has no redis", python, "-c", "import redis") {
		programs["redis-py"] = startForeign(python, file("redis-py.py"))
	}
	if works("PHP has no redis", "php", "-r", "new ReflectionClass('RedisCluster');") {
		programs["phpredis"] = startForeign("php", file("phpredis.php"))
	}
	if works("Ruby has no redis", "ruby", "-e", "require 'redis'") {
		programs["redis-rb"] = startForeign("ruby", file("redis-rb.rb"))
	}
	if works("there is no hiredis for C", "cc", "-o", "hiredis", "hiredis.c", "-lhiredis") {
		programs["hiredis"] = startForeign(file("hiredis"))
	}
	return programs
}
