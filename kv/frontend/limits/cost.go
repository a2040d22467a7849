package limits

import (
	"bytes"
	"strconv"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard/agreed"
)

const (
	// MaxRewriteBytes bounds the bytes of values that one proposal may rewrite, as far as that can be predicted. Each
	// MiB takes the group 1 ms, however little of it changes.
	MaxRewriteBytes = 8 << 20
	// bytesPerArgument is the cost of each argument of a rewriting command with many, such as BITFIELD or PFADD.
	bytesPerArgument = MaxRewriteBytes / MaxKeys
	// MaxForwardedReplyBytes bounds the predicted replies of the reads in a forwarded proposal, because the replies to
	// all proposals that a node forwards together come back in one message.
	MaxForwardedReplyBytes = 256 << 10
	// maxInspectedKeys is the most keys of a command that are looked up for an estimate.
	maxInspectedKeys = 64
)

// Cost is the estimated cost of the commands of a proposal. The zero value is the cost of no commands.
type Cost struct {
	RewriteBytes        int
	ForwardedReplyBytes int // see MaxForwardedReplyBytes
	// Estimate is the memory that the commands need beyond their arguments.
	Estimate execute.Estimate
	// largestValue is the largest value that an earlier command of the proposal may create. The state lacks it so far.
	largestValue int
}

// With returns the cost with one more command. maxValue is the size limit of a value.
func (e Cost) With(g routing.Group, cmd command.Parsed, maxValue int) Cost {
	cmd = cmd.Unwrap()
	spec, args := cmd.Spec, cmd.Args
	amplifies := execute.Amplifies(spec)
	if amplifies && spec.CheckArity(len(args)) == nil && !e.Estimate.AddByArguments(spec, args) {
		e.Estimate = estimate(e.Estimate, g, spec, args, maxValue)
	}
	if spec.Reads() && len(cmd.KeyRange) > 0 && !g.Serving() {
		return e.withForwardedRead(g, cmd)
	}
	if !spec.Write() {
		return e
	}
	if spec.Name == "getex" && !g.Serving() { // unlike a pop, it can return the same value to any number of clients
		e = e.withForwardedRead(g, cmd)
	}
	e.Estimate.AddWrite(len(args))
	size := min(minResultSize(spec.Name, args), maxValue)
	if e.largestValue = max(e.largestValue, size); amplifies && size > agreed.FreeData {
		e.Estimate.Data += int64(size)
	}
	if !spec.Rewrites {
		return e
	}
	if len(args) > MaxKeys/8 {
		e.RewriteBytes += len(args) * bytesPerArgument
	} else if e.RewriteBytes == 0 && !spec.Long { // most commands come alone, and are not worth a lookup
		e.RewriteBytes = MaxRewriteBytes / 8
		return e
	}
	if len(cmd.KeyRange) > maxInspectedKeys {
		e.RewriteBytes = MaxRewriteBytes + 1
		return e
	}
	return e.withRewrites(g, cmd)
}

// DependsOnState reports whether With may look at the group's state for a command.
func DependsOnState(g routing.Group, cmd command.Parsed) bool {
	spec := cmd.Unwrap().Spec
	return execute.Amplifies(spec) || spec.Rewrites || spec.Reads() && !g.Serving()
}

// Hidden returns the locks behind which an acknowledged write may change the memory that a command needs, or nil. With ignores locks.
func Hidden(g routing.Group, cmd command.Parsed) *fsm.Locks {
	locks := g.Locks()
	if locks == nil {
		return nil
	}
	cmd = cmd.Unwrap()
	if !locks.Has(cmd.Slot) || !execute.Amplifies(cmd.Spec) || cmd.Spec.CheckArity(len(cmd.Args)) != nil ||
		new(execute.Estimate).AddByArguments(cmd.Spec, cmd.Args) {
		return nil
	}
	return locks
}

// Weight returns the group.Proposal.Weight of the commands.
func (e Cost) Weight() int64 { return e.Estimate.Data + e.Estimate.Reply }

// ExceedsProposal reports whether the commands cost too much for one proposal.
func (e Cost) ExceedsProposal() bool {
	return e.RewriteBytes > MaxRewriteBytes || e.ForwardedReplyBytes > MaxForwardedReplyBytes || e.Weight() > group.MaxEntryWeight
}

// estimate adds a command's estimate from the state. It is separate from With because its arguments escape to the heap.
func estimate(e execute.Estimate, g routing.Group, spec *command.Spec, args [][]byte, maxValue int) execute.Estimate {
	g.ViewIgnoringLocks(func(st *store.Store) { e.Add(&execute.Ctx{Store: st, MaxValue: maxValue}, spec, args) })
	return e
}

// withRewrites adds the sizes of the command's values. It is separate from With because e escapes to the heap.
func (e Cost) withRewrites(g routing.Group, cmd command.Parsed) Cost {
	weight := 1
	if cmd.Spec.Name == "pfmerge" { // it looks at every register
		weight = 8
	}
	g.ViewIgnoringLocks(func(st *store.Store) {
		for _, key := range cmd.KeyRange {
			it, _ := st.Get(key)
			e.RewriteBytes += weight * max(len(it.Value), e.largestValue)
			e.largestValue = max(e.largestValue, len(it.Value))
		}
	})
	return e
}

// withForwardedRead adds the reply size of a read that another node will execute.
func (e Cost) withForwardedRead(g routing.Group, cmd command.Parsed) Cost {
	if len(cmd.KeyRange) > maxInspectedKeys {
		e.ForwardedReplyBytes = MaxForwardedReplyBytes + 1
		return e
	}
	g.ViewIgnoringLocks(func(st *store.Store) {
		x := execute.Ctx{Store: st}
		for _, key := range cmd.KeyRange {
			it, _ := st.Get(key)
			e.ForwardedReplyBytes += max(int(x.MemoryUsage(key, it)), e.largestValue)
		}
	})
	return e
}

// Long reports whether a command is expensive enough to run in a workspace, outside the state's lock: it processes
// whole values, or one value many times.
func Long(cmd command.Parsed) bool {
	return cmd.Spec.Long || len(cmd.Args) > MaxKeys && len(cmd.KeyRange) == 1 && cmd.Spec.OnStore
}

// minResultSize estimates the size of the value that a command creates, from its arguments alone.
func minResultSize(name string, args [][]byte) (size int) {
	const compressed = 100 // at most, the value of RESTORE
	for _, a := range args[1:] {
		size = max(size, len(a))
	}
	switch name {
	case "raftkv.put", "restore", "restore-asking":
		return size * compressed
	case "setrange":
		offset, _ := strconv.Atoi(string(args[2]))
		return size + max(offset, 0)
	case "setbit", "bitfield":
		for _, a := range args[2:] {
			number, ofWidth := bytes.CutPrefix(a, []byte("#"))
			offset, _ := strconv.Atoi(string(number))
			if !ofWidth {
				offset /= 8
			} else {
				offset = min(offset, 1<<32) * 8
			}
			size = max(size, offset)
		}
	}
	return size
}
