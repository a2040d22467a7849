package memory

// Share is the memory that one node may use. The zero value means that it is unknown.
type Share struct {
	Bytes int64
	// Enforced says that Bytes comes from a cgroup's limit, beyond which the kernel kills a process. Otherwise it comes from the
	// machine's memory, which unknown programs use too.
	Enforced bool
}

// launcherBytes is left to the command that runs a local cluster, such as `raftkv up`, and to the program's code, which all share.
const launcherBytes = 40 << 20

// Total returns the memory of the process's container, or else of its machine.
func Total() Share { return Share{Bytes: Available(), Enforced: Limit() > 0} }

// Among returns the share of each node of a local cluster.
func (s Share) Among(nodes int) Share {
	s.Bytes = (s.Bytes - min(launcherBytes, s.Bytes/2)) / int64(max(nodes, 1))
	return s
}
