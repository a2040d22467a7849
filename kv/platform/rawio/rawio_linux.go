package rawio

import (
	"errors"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Receive reads from a socket in non-blocking mode. EAGAIN: there is nothing. Read does
// the same, at a higher price: the kernel takes the way that files go.
func Receive(fd int, b []byte) (int, unix.Errno) { return get(receive, fd, b) }

// Send writes what there is room for, to a socket in non-blocking mode. EAGAIN: that
// was not all.
func Send(fd int, b []byte) (sent int, errno unix.Errno) { return put(send, fd, b) }

// Read reads from a file that never blocks. EAGAIN: there is nothing.
func Read(fd int, b []byte) (int, unix.Errno) { return get(read, fd, b) }

// get reads with a system call, again if a signal has interrupted it.
func get(call func(int, []byte) (int, unix.Errno), fd int, b []byte) (int, unix.Errno) {
	if len(b) == 0 {
		return 0, 0
	}
	for {
		n, errno := call(fd, b)
		if errno != unix.EINTR {
			return n, errno
		}
	}
}

// put writes with a system call until all is written or it fails.
func put(call func(int, []byte) (int, unix.Errno), fd int, b []byte) (sent int, errno unix.Errno) {
	for sent < len(b) {
		n, errno := call(fd, b[sent:])
		if errno != 0 && errno != unix.EINTR {
			return sent, errno
		}
		sent += n
	}
	return sent, 0
}

// maxParts is how many parts the kernel takes at once (IOV_MAX).
const maxParts = 1024

// WriteAllAt writes parts to a file, one behind the other, and uses them up.
func WriteAllAt(fd int, parts [][]byte, at int64) unix.Errno {
	for len(parts) > 0 {
		n, errno := result(unix.Pwritev(fd, parts[:min(len(parts), maxParts)], at))
		if errno != 0 && errno != unix.EINTR {
			return errno
		}
		at += int64(n)
		parts = behind(parts, n)
	}
	return 0
}

// behind returns what is left of parts behind their first n bytes.
func behind(parts [][]byte, n int) [][]byte {
	for len(parts) > 0 && n >= len(parts[0]) {
		n -= len(parts[0])
		parts = parts[1:]
	}
	if n > 0 {
		parts[0] = parts[0][n:]
	}
	return parts
}

func result(n int, err error) (int, unix.Errno) {
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return 0, errno
	}
	return n, 0
}

// poll returns how many sockets of the epoll set fd have something now; 0 if none has.
func poll(fd int, events []unix.EpollEvent) int {
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(fd), uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}
