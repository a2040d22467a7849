package diagnostics

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Problems lists all reasons for which the node is not healthy. The field Problem of a report has only the first.
func (sr *StatusReporter) Problems() []wire.Problem {
	return slices.Concat(sr.refusals(), sr.wrongFolder(), sr.damaged(), sr.outOfMemory(), sr.tooManyClients(), sr.timeAhead(),
		sr.certificateProblem(), problemIf(wire.ProblemPasswordFile, sr.o.PasswordProblem()), sr.lockedSlots(), sr.lostGroups())
}

// Problem returns the text of the first problem, or "".
func (sr *StatusReporter) Problem() string { return wire.FirstProblem(sr.Problems()) }

// Refuses says why the node takes no writes, or "".
func (sr *StatusReporter) Refuses() string { return wire.FirstProblem(sr.refusals()) }

// problemIf returns a problem without figures, unless its text is empty.
func problemIf(kind wire.ProblemKind, text string) []wire.Problem {
	if text == "" {
		return nil
	}
	return []wire.Problem{{Kind: kind, Text: text}}
}

// refusals lists the failures of the node and of its logs, and a full disk.
func (sr *StatusReporter) refusals() (out []wire.Problem) {
	if err := sr.o.Failure(); err != nil {
		out = problemIf(wire.ProblemFailure, err.Error())
	}
	diskFull := false // all logs share one disk
	for _, g := range sr.cluster.Groups() {
		err := g.Writable()
		switch full, isFull := errors.AsType[*raftlog.FullError](err); {
		case isFull && !diskFull:
			diskFull = true
			out = append(out, wire.Problem{Kind: wire.ProblemDiskFull, Text: err.Error(),
				MissingBytes: int64(full.MissingMiB) << 20, MissingForDeletesBytes: int64(full.MissingForDeletesMiB) << 20})
		case !isFull && err != nil:
			out = append(out, wire.Problem{Kind: wire.ProblemFailure, Text: err.Error(), Groups: []uint32{g.ID()}})
		}
	}
	return out
}

// wrongFolder lists the effects of an empty or an old data folder.
func (sr *StatusReporter) wrongFolder() []wire.Problem {
	return append(problemIf(wire.ProblemEmptyFolder, sr.o.EmptyFolder()), sr.o.OldFolder()...)
}

// damaged names the groups whose replica is damaged and cannot be replaced now.
func (sr *StatusReporter) damaged() []wire.Problem {
	groups := sr.o.ClosedGroups()
	if len(groups) == 0 {
		return nil
	}
	var names []string
	for _, id := range groups {
		names = append(names, fmt.Sprint("group ", id))
	}
	return []wire.Problem{{Kind: wire.ProblemDamaged, Groups: groups, Text: "its copy of " + strings.Join(names, " and of ") + " is damaged"}}
}

func (sr *StatusReporter) tooManyClients() []wire.Problem {
	s := sr.clients.Load()
	if s == nil {
		return nil
	}
	limit := s.Full()
	if limit == 0 {
		return nil
	}
	return []wire.Problem{{Kind: wire.ProblemMaxClients, Limit: limit,
		Text: fmt.Sprintf("it refuses clients, since it has %d, as many as --max-clients permits", limit)}}
}

// timeAhead lists the groups that the node leads and whose keys expire too early.
func (sr *StatusReporter) timeAhead() (out []wire.Problem) {
	for _, g := range sr.cluster.Groups() {
		if ahead := g.Ahead(); ahead > timing.JumpThreshold && g.ID() != shard.Controller {
			out = append(out, wire.Problem{Kind: wire.ProblemTimeAhead, Groups: []uint32{g.ID()}, DurationMS: ahead.Milliseconds(),
				Text: fmt.Sprintf("the time of group %d is %v ahead, since most clocks of its nodes were: "+
					"keys that are to expire at a stated time do so too early", g.ID(), ahead.Round(time.Second))})
		}
	}
	return out
}

func (sr *StatusReporter) certificateProblem() []wire.Problem {
	text := sr.o.Certificate.Problem()
	if text == "" {
		return nil
	}
	days, _ := sr.o.Certificate.DaysLeft()
	return []wire.Problem{{Kind: wire.ProblemCertificate, Text: text, DaysLeft: &days}}
}

// lockedSlots lists the groups that the node leads and whose slots have waited long for their transaction.
func (sr *StatusReporter) lockedSlots() (out []wire.Problem) {
	for _, g := range sr.cluster.Groups() {
		if locks := g.Locks(); locks != nil && g.Serving() && time.Since(locks.Since) > fsm.LockTimeout {
			out = append(out, wire.Problem{Kind: wire.ProblemLockedSlots, Groups: []uint32{g.ID()},
				DurationMS: time.Since(locks.Since).Milliseconds(),
				Text:       fmt.Sprintf("transaction %v has locked slots of group %d, and waits for the leader of group 0", locks.ID, g.ID())})
		}
	}
	return out
}
