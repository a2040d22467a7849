package sim

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// Huge pages save page faults and misses of the TLB. Without them the simulator is only slower.

func adviseHugePages(memory []byte) { _ = unix.Madvise(memory, unix.MADV_HUGEPAGE) }

// moveCodeToHugePages finds the module's machine code among the anonymous executable mappings: wazero does not reveal it.
func moveCodeToHugePages() {
	mappings, _ := os.ReadFile("/proc/self/maps")
	for line := range strings.Lines(string(mappings)) {
		var start, end uintptr
		if _, err := fmt.Sscanf(line, "%x-%x r-xp 00000000 00:00 0", &start, &end); err == nil {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, start, end-start, unix.MADV_COLLAPSE)
		}
	}
}
