package sim

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// adviseHugePages saves page faults and misses of the TLB. Without them a process is only slower.
func adviseHugePages(memory []byte) { _ = unix.Madvise(memory, unix.MADV_HUGEPAGE) }

// collapseCode moves the module's machine code into huge pages, which needs Linux 6.1. wazero does not tell where the code
// is, but nothing else in the process is executable and anonymous.
func collapseCode() {
	mappings, _ := os.ReadFile("/proc/self/maps")
	for line := range strings.Lines(string(mappings)) {
		var start, end uintptr
		if _, err := fmt.Sscanf(line, "%x-%x r-xp", &start, &end); err == nil && len(strings.Fields(line)) == 5 {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, start, end-start, unix.MADV_COLLAPSE)
		}
	}
}
