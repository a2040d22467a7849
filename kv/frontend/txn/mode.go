package txn

import (
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
)

// maxLongInLog is the most long commands that a transaction may put into the log, where every replica executes them
// under the state's lock.
const maxLongInLog = 2

// FitsLog reports whether the data commands of a transaction may go into the log as they are, and their cost there. Otherwise
// they run in a workspace, and only their effects are proposed.
func (r *Runner) FitsLog(g routing.Group, commands []command.Parsed) (cost limits.Cost, fits bool) {
	long := 0
	for _, cmd := range commands {
		if cmd.Spec.Long {
			long++
		}
		cost = cost.With(g, cmd, r.MaxValue)
		expensive := long > maxLongInLog || cost.RewriteBytes > limits.MaxRewriteBytes ||
			cost.ForwardedReplyBytes > limits.MaxForwardedReplyBytes
		if expensive || cmd.Spec.Scripts() || IsKeyspaceCommand(cmd.Spec) {
			return cost, false
		}
	}
	// In the log no command may fail on a limit, because the others would still take effect. A workspace can roll back.
	if need := cost.Estimate.Usage; need != (execute.Usage{}) {
		if limit := g.Limits(); need.Data > limit.Data || need.Reply > limit.Reply {
			return cost, false
		}
	}
	return cost, true
}
