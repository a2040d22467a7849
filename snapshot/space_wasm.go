package snapshot

// DiskSpace returns constants: the simulator's disks are full only by an injected fault.
func DiskSpace(string) (free, size uint64, err error) { return 64 << 30, 128 << 30, nil }
