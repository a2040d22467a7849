package descriptor_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"raftkv/kv/platform/descriptor"
)

func TestEveryNameOfADescriptor(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	folder, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer folder.Close()
	for link, target := range map[string]string{"fds": "/dev/fd", "cycle": "cycle", "plain": "file"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	names := []string{
		"/dev/fd/%d", "/dev//fd/./%d/file", "/proc/self/fd/%d", "/proc/thread-self/fd/%d", fmt.Sprint("/proc/", os.Getpid(), "/fd/%d"),
		"fds/%d", "fds/../fd/%d", "/proc/self/root/dev/fd/%d",
	}
	for _, flags := range []int{unix.FD_CLOEXEC, 0} {
		if _, err := unix.FcntlInt(folder.Fd(), unix.F_SETFD, flags); err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			path := fmt.Sprintf(name, folder.Fd())
			if err := descriptor.Check(path); (err == nil) != (flags == 0) || descriptor.Shareable(path) {
				t.Errorf("%s with the flags %d: shareable: %v, error: %v", path, flags, descriptor.Shareable(path), err)
			}
		}
	}
	for path, shareable := range map[string]bool{
		"plain": true, "cycle": true, filepath.Join(dir, "fd", "3"): true,
		"/proc/self/cwd/file": false, fmt.Sprint("/proc/", os.Getppid(), "/fd/1000"): false, os.DevNull: false,
	} {
		if err := descriptor.Check(path); err != nil || descriptor.Shareable(path) != shareable {
			t.Errorf("%s: shareable: %v, error: %v", path, !shareable, err)
		}
	}
}
