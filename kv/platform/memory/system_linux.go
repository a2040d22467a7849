package memory

import (
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// canMap reports whether the process can map n more bytes. The runtime aborts if an allocation fails, as it can under
// ulimit -v or with strict overcommit.
func canMap(n int) bool {
	b, err := unix.Mmap(-1, 0, 2*n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return false
	}
	return unix.Munmap(b) == nil
}

// releasePages returns the physical pages of a ballast chunk, which it has if the runtime zeroed it. The chunk still
// reads as zeros.
func releasePages(piece []byte) {
	page := unix.Getpagesize()
	from := -int(uintptr(unsafe.Pointer(unsafe.SliceData(piece)))) & (page - 1)
	_ = unix.Madvise(piece[from:from+(len(piece)-from)/page*page], unix.MADV_DONTNEED) // if not, it takes some memory
}

// Resident returns the process's resident memory in bytes, or 0 if it is unknown.
func Resident() int64 {
	var mapped, resident int64
	statm, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(statm), &mapped, &resident)
	return resident * int64(os.Getpagesize())
}
