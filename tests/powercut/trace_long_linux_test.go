//go:build long

package powercut

import (
	"bufio"
	"encoding/hex"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// straceFlags record all calls that change files, with paths and whole buffers in hexadecimal.
var straceFlags = []string{"-f", "--seccomp-bpf", "-qq", "-y", "-xx", "-s", "99999999", "-e", "signal=none", "-e",
	"trace=clone,clone3,openat,mkdirat,unlinkat,renameat,renameat2,linkat,write,pwrite64,pwritev,ftruncate,truncate,fallocate," +
		"fsync,fdatasync,io_submit,io_getevents"}

// call is a system call that has succeeded. The numbers of the trace's lines serve as times.
type call struct {
	began, ended int
	process      int
	name         string
	args         string   // without the quoted strings
	quoted       []string // decoded
	result       int
}

var (
	descriptorPattern = regexp.MustCompile(`(\w+)<([\\x0-9a-f]*)>`)
	numberPattern     = regexp.MustCompile(`, (\d+)`)
	resultPattern     = regexp.MustCompile(`^ = (\d+)`)
)

func unhex(text string) string {
	b, _ := hex.DecodeString(strings.ReplaceAll(text, `\x`, ""))
	return string(b)
}

func atoi(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

func readTrace(t *testing.T, path string) (calls []call) {
	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	type head struct {
		line int
		text string
	}
	unfinished, creator := map[int]head{}, map[int]int{}
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<30)
	for line := 1; lines.Scan(); line++ {
		thread, text, _ := strings.Cut(lines.Text(), " ")
		c, text := call{began: line, ended: line, process: atoi(thread)}, strings.TrimSpace(text)
		if start, found := strings.CutSuffix(text, " <unfinished ...>"); found {
			unfinished[c.process] = head{line, start}
			continue
		}
		if strings.HasPrefix(text, "<...") {
			_, rest, _ := strings.Cut(text, ">")
			c.began, text = unfinished[c.process].line, unfinished[c.process].text+rest
		}
		if !c.parse(text) {
			continue
		}
		if strings.Contains(c.args, "CLONE_THREAD") {
			creator[c.result] = c.process
		}
		calls = append(calls, c)
	}
	must(t, lines.Err())
	for i := range calls { // only now: a thread may run before its clone has returned
		for creator[calls[i].process] != 0 {
			calls[i].process = creator[calls[i].process]
		}
	}
	return calls
}

// parse reports whether the call has succeeded.
func (c *call) parse(text string) bool {
	end := max(strings.LastIndex(text, " = "), 0)
	result := resultPattern.FindStringSubmatch(text[end:])
	if result == nil {
		return false
	}
	c.result = atoi(result[1])
	c.name, text, _ = strings.Cut(text[:end], "(")
	for i, part := range strings.Split(text, `"`) {
		if i%2 == 0 {
			c.args += part
		} else {
			c.quoted = append(c.quoted, unhex(part))
		}
	}
	return true
}

// paths returns the files of the call, and its first descriptor.
func (c *call) paths() (paths []string, fd int) {
	if c.name == "truncate" {
		return c.quoted, 0
	}
	for i, descriptor := range descriptorPattern.FindAllStringSubmatch(c.args, -1) {
		path := unhex(descriptor[2])
		if strings.HasSuffix(strings.TrimSuffix(c.name, "2"), "at") {
			if filepath.IsAbs(c.quoted[i]) {
				path = ""
			}
			path = filepath.Join(path, c.quoted[i])
		}
		if i == 0 {
			fd = atoi(descriptor[1])
		}
		paths = append(paths, path)
	}
	return paths, fd
}

// number returns a numeric argument, counted from the last.
func (c *call) number(fromEnd int) int {
	all := numberPattern.FindAllStringSubmatch(c.args, -1)
	return atoi(all[len(all)-1-fromEnd][1])
}
