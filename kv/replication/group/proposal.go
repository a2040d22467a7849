package group

import (
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/rawio"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// Proposal is a run of commands of one connection. They enter the group's log
// next to each other, in order, and each gets its reply.
//
// A Proposal is owned by its maker until Propose and again after Wait, or from the
// call of Finished on; it may be used again after Reset. Between the two, Commands
// must not change.
type Proposal struct {
	// Commands are one or more commands as RESP arrays, concatenated.
	Commands []byte
	// Ends holds, for each command, where its bytes end in Commands.
	Ends []int

	// Replies holds one reply a command once Wait has returned. A failure of
	// the whole proposal stands in every reply.
	Replies []kv.Reply

	// Finished, if set, is called instead of letting Wait return. It must not block.
	Finished func()

	// Needed says that the commands are executed on a nearly full disk, too, as long as they are small.
	Needed bool

	// Worker says that the commands work a queue off, and that the proposing node has checked their growth. A leader
	// with full memory accepts them.
	Worker bool

	// Weight estimates the memory that the commands need beyond their arguments, in bytes. Proposals share an entry, and
	// its limits, only up to MaxEntryWeight.
	Weight int64

	// Author, if set, is who fsm.Listener is told has sent the commands.
	Author any

	// Valid, if set, is asked just before the proposal leaves this node's queue. If it returns false, the proposal
	// fails with kv.ErrNoLeader and has no effect. It runs on the proposer's goroutine and must not block.
	Valid func() bool

	// Answered is when the client's previous write got its reply, or zero. Group commit waits for clients that come back
	// promptly. A successful proposal gets the time of its own reply, which Reset keeps.
	Answered time.Time

	within      uint64        // only the leader of this term may execute it; 0: any
	forwardedBy uint64        // the node that has passed it on, as forward.Request.Sender; 0: none
	origin      fsm.Origin    // its request, if the sender has asked for tags
	first       int           // then: the number of its first command in that request
	tags        []byte        // for a decision: the encoded tags of its entry
	onlyFrees   bool          // for kind fsm.TwoPhase: it adds no data
	stepClass   raftlog.Class // for kind fsm.TwoPhase, if it ends a transaction or prepares a flush
	transaction fsm.TxID      // for kind fsm.TwoPhase: the one that it prepares, decides or resolves, for the trace
	step        *fsm.Step     // for kind fsm.TwoPhase: the decoded step, if other entries may follow it
	lent        bool          // Commands began in somebody else's memory
	own         []byte        // then: what to use again
	kind        fsm.EntryKind // 0: clients' commands, or a tick if there are none
	queuedAt    time.Time
	term        uint64 // of the entry that carried it; 0 if it failed
	index       uint64
	failure     kv.ReplyError // of the proposal as a whole
	done        chan struct{}
}

// NewProposal returns an empty proposal.
func NewProposal() *Proposal { return &Proposal{done: make(chan struct{}, 1)} }

// Bounds of what a proposal copies and keeps, in bytes.
const (
	// lentCommand is from where on a command that is alone is not copied.
	lentCommand = 16 << 10
	// keptCommands is the memory that an empty proposal keeps at most.
	keptCommands = 256 << 10
)

// Reset empties p and keeps its memory.
func (p *Proposal) Reset() {
	if p.lent {
		p.Commands, p.own, p.lent = p.own, nil, false
	}
	if cap(p.Commands) > keptCommands {
		p.Commands = nil
	}
	p.Commands, p.Ends = p.Commands[:0], p.Ends[:0]
	clear(p.Replies)
	p.Replies, p.Weight = p.Replies[:0], 0
	p.within, p.forwardedBy, p.term, p.index, p.failure, p.Finished, p.Needed, p.Author = 0, 0, 0, 0, "", nil, false, nil
	p.Valid, p.Worker, p.onlyFrees, p.stepClass, p.transaction, p.step = nil, false, false, raftlog.Write, fsm.TxID{}, nil
	p.origin, p.first, p.tags = fsm.Origin{}, 0, nil
}

// Add appends one command, given as a RESP array. It must not change before Reset.
func (p *Proposal) Add(raw []byte) {
	if len(p.Ends) == 0 && len(raw) >= lentCommand {
		// Its memory has no room behind it: with another command both are copied.
		p.lent, p.own, p.Commands = true, p.Commands, raw[:len(raw):len(raw)]
	} else {
		p.Commands = rawio.Append(p.Commands, raw)
	}
	p.Ends = append(p.Ends, len(p.Commands))
}

// Wait blocks until every command has its reply. The group answers every
// proposal in bounded time, so Wait needs no context.
func (p *Proposal) Wait() { <-p.done }

// Finish hands p back to its maker. Who was given p by Propose calls it once.
func (p *Proposal) Finish() {
	if p.Finished != nil {
		p.Finished()
		return
	}
	p.done <- struct{}{}
}

// fail answers all commands with err and hands p back.
func (p *Proposal) fail(err kv.ReplyError) {
	p.failure = err
	for len(p.Replies) < len(p.Ends) {
		p.Replies = append(p.Replies, err.Reply())
	}
	p.Finish()
}

// smallNeed is how many bytes an order of the cluster has that is carried out on a nearly full disk,
// too, or what clients need then. What migrations copy is larger.
const smallNeed = 16 << 10

// mayGoOn tells whether the commands are executed on a nearly full disk, too. Who has none left must
// be able to make some: what takes no room but that of its own entry, such as DEL, goes on.
func (p *Proposal) mayGoOn() bool {
	if p.onlyFrees {
		return true
	}
	if p.kind == fsm.Admin || p.kind == fsm.Raise || p.Needed {
		return len(p.Commands) <= smallNeed // slots that move away or are served again, changes of the map
	}
	frees := p.kind == 0
	err := fsm.EachCommand(p.Commands, func(args [][]byte) { frees = frees && onlyFrees(args) })
	return frees && err == nil
}

// onlyFrees tells whether a command, or all that are in it, takes no room.
func onlyFrees(args [][]byte) bool {
	if strings.EqualFold(string(args[0]), command.ExecName) {
		_, commands, err := command.DecodeExec(args)
		return err == nil && !slices.ContainsFunc(commands, func(inner [][]byte) bool { return !onlyFrees(inner) })
	}
	spec := command.Lookup(args[0])
	if spec != nil && spec.Name == command.Once {
		inner, _, err := command.ParseOnce(args)
		return err == "" && onlyFrees(inner)
	}
	return spec != nil && !spec.DenyOOM() && spec.OnStore
}
