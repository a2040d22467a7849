package sim

import "golang.org/x/sys/unix"

// adviseHugePages saves page faults and misses of the TLB. Without them a process is only slower.
func adviseHugePages(memory []byte) { _ = unix.Madvise(memory, unix.MADV_HUGEPAGE) }
