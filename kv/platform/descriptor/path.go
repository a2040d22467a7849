package descriptor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Check returns an error if path leads through a descriptor of this process that its caller has not passed. Call it before opening a
// path that a user has given. It leaves all other errors to that open.
func Check(path string) error {
	for _, step := range resolve(path) {
		if fd, ok := ownDescriptor(step); ok && !inherited(fd) {
			return fmt.Errorf("%s means file descriptor %d, which was not passed to this process", path, fd)
		}
	}
	return nil
}

// Shareable reports whether another process that opens path later gets the same content. That is false of pipes and devices, and of
// names that depend on a process. It is true of a file that does not exist yet.
func Shareable(path string) bool {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return false
	}
	return !slices.ContainsFunc(resolve(path), func(step string) bool {
		_, own := ownDescriptor(step)
		return own || belongsToProcess(step)
	})
}

// ownDescriptor returns the descriptor of this process that a step of resolve names, if any.
func ownDescriptor(step string) (fd int, ok bool) {
	if fd := slices.Index([]string{"/dev/stdin", "/dev/stdout", "/dev/stderr"}, step); fd >= 0 {
		return fd, true
	}
	dir := filepath.Dir(step)
	fd, err := strconv.Atoi(filepath.Base(step))
	return fd, err == nil && (dir == "/dev/fd" || listsOwnDescriptors(dir))
}

// maxLinks ends a cycle of symbolic links. No kernel follows more.
const maxLinks = 40

// resolve returns every absolute name that the kernel looks up to open path, including those of symbolic links. The result of
// filepath.EvalSymlinks would not do: on Linux a descriptor's name is itself a link to the open file.
func resolve(path string) (steps []string) {
	if !filepath.IsAbs(path) {
		wd, _ := os.Getwd()    // without it, the open fails too
		path = wd + "/" + path // Join would remove a link before ".."
	}
	dir, links := "/", 0
	for rest := path; rest != "" && links <= maxLinks; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		step := filepath.Join(dir, name)
		steps = append(steps, step)
		if step == "/dev/fd" { // a folder on macOS, but a link on Linux
			number, _, _ := strings.Cut(rest, "/")
			steps = append(steps, filepath.Join(step, number))
		}
		target, err := os.Readlink(step)
		if err != nil {
			dir = step
			continue
		}
		links++
		rest = target + "/" + rest
		if filepath.IsAbs(target) {
			dir = "/"
		}
	}
	return steps
}
