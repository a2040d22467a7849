package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/redis/command"
	"raftkv/kv/verify/history"
	"raftkv/shard"
)

// recorder turns the commands of a scenario into a history. The checker's model has GET, SET, APPEND, INCR and DEL. A key
// that any other command may have changed is left out entirely, because its reads would look like violations.
type recorder struct {
	mu       sync.Mutex
	ops      []history.Operation
	sessions map[string]int // index in ops, by the slot, client and sequence number of RAFTKV.ONCE
	opaque   map[string]bool
	blind    bool // a command may have changed any key
}

// transaction is what a client has queued.
type transaction struct {
	open     bool
	commands [][]string
}

// record notes a command. call and end are times of the run.
func (h *recorder) record(c *client, words []string, a *answer, call, end time.Duration) {
	failed := a.outcome == nodeclient.Refused || a.outcome == nodeclient.Done && a.reply.Kind == kv.Error
	commands, replies := [][]string{words}, []kv.Reply{a.reply}
	switch name := strings.ToLower(words[0]); {
	case name == "multi":
		c.pending.open = c.pending.open || !failed
		return
	case name == "exec":
		commands, replies, c.pending = c.pending.commands, a.reply.Elems, transaction{}
		if a.outcome == nodeclient.Done && len(replies) != len(commands) {
			return // aborted
		}
	case name == "discard" || name == "reset":
		c.pending = transaction{}
		return
	case c.pending.open:
		if !failed {
			c.pending.commands = append(c.pending.commands, words)
		}
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if failed && !command.Lookup([]byte(words[0])).Scripts() { // a script keeps its writes before an error
		return
	}
	op := history.Operation{Client: c.number, Node: a.node, Note: c.name, Call: int64(call), At: int64(call), Return: int64(end)}
	session := ""
	for i, words := range commands {
		if strings.EqualFold(words[0], command.Once) && len(words) > 4 {
			session, words = fmt.Sprint(shard.Slot([]byte(words[1])), words[2:4]), words[4:]
		}
		switch step, modelled := stepOf(words); {
		case !modelled:
			h.exclude(words)
		case a.outcome == nodeclient.Unknown:
			op.Steps = append(op.Steps, step)
		case replies[i].Kind != kv.Error:
			single := history.Operation{Steps: []history.Step{step}}
			single.Answered(&replies[i])
			op.Steps = append(op.Steps, single.Steps[0])
		}
	}
	if a.outcome == nodeclient.Unknown {
		op.Forget()
	}
	h.add(op, session)
}

// add appends an operation. All attempts of one RAFTKV.ONCE are one operation, from the first call to the first reply.
func (h *recorder) add(op history.Operation, session string) {
	if len(op.Steps) == 0 || op.Unknown && !op.Writes() {
		return
	}
	if at, repeated := h.sessions[session]; repeated {
		first := &h.ops[at]
		call := min(first.Call, op.Call) // attempts may overlap
		if first.Unknown {
			*first = op
		}
		first.Call, first.At = call, call
		return
	}
	if session != "" {
		if h.sessions == nil {
			h.sessions = make(map[string]int)
		}
		h.sessions[session] = len(h.ops)
	}
	h.ops = append(h.ops, op)
}

func stepOf(words []string) (step history.Step, modelled bool) {
	kinds := map[string]history.Kind{
		"get/2": history.Get, "set/3": history.Set, "append/3": history.Append, "incr/2": history.Incr, "del/2": history.Delete,
	}
	step.Kind, modelled = kinds[fmt.Sprint(strings.ToLower(words[0]), "/", len(words))]
	if !modelled || !utf8.ValidString(strings.Join(words, " ")) || strings.HasPrefix(words[1], "\x00") { // a history is JSON
		return step, false
	}
	if step.Key = modelKey(words[1]); len(words) == 3 {
		step.Value = words[2]
	}
	return step, true
}

// modelKey keeps the model from taking a key such as a.list for a collection.
func modelKey(key string) string {
	if strings.Contains(key, ".") {
		return key + " "
	}
	return key
}

func realKey(key string) string {
	if strings.Contains(key, ".") {
		return key[:len(key)-1]
	}
	return key
}

// exclude leaves out the keys that a command outside the model may change.
func (h *recorder) exclude(words []string) {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	spec := command.Lookup(args[0])
	if spec == nil || spec.Reads() || spec.Check(args) != nil {
		return
	}
	keys := spec.Parse(args).TouchedKeys()
	configures := spec.Name == "config" && len(args) > 1 && strings.EqualFold(string(args[1]), "set")
	h.blind = h.blind || spec.Scripts() || spec.Name == "select" || configures || spec.Write() && len(keys) == 0
	if h.opaque == nil {
		h.opaque = make(map[string]bool)
	}
	for _, key := range keys {
		if spec.Write() {
			h.opaque[modelKey(string(key))] = true
		}
	}
}

// operations returns the history, and the keys that it leaves out.
func (h *recorder) operations() (ops []history.Operation, unjudged []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.blind {
		return nil, []string{"*"}
	}
	left := maps.Clone(h.opaque)
	if left == nil {
		left = make(map[string]bool)
	}
	h.excludeDoubtfulCounters(left)
	for _, op := range h.ops {
		op.Steps = slices.DeleteFunc(slices.Clone(op.Steps), func(s history.Step) bool { return left[s.Key] })
		if len(op.Steps) > 0 {
			ops = append(ops, op)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(left)) {
		unjudged = append(unjudged, realKey(key))
	}
	return ops, unjudged
}

// excludeDoubtfulCounters adds the keys on which an INCR without a reply may have met text. The model has no failing INCR.
func (h *recorder) excludeDoubtfulCounters(left map[string]bool) {
	text, doubtful := make(map[string]bool), make(map[string]bool)
	for _, op := range h.ops {
		for _, s := range op.Steps {
			_, err := strconv.ParseInt(s.Value, 10, 64)
			text[s.Key] = text[s.Key] || s.Kind == history.Append || s.Kind == history.Set && err != nil
			doubtful[s.Key] = doubtful[s.Key] || s.Kind == history.Incr && op.Unknown
			if text[s.Key] && doubtful[s.Key] {
				left[s.Key] = true
			}
		}
	}
}

// keys lists the keys that are judged.
func (h *recorder) keys() []string {
	ops, _ := h.operations()
	keys := make(map[string]bool)
	for _, op := range ops {
		for _, s := range op.Steps {
			keys[realKey(s.Key)] = true
		}
	}
	return slices.Sorted(maps.Keys(keys))
}
