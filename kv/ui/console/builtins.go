package console

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/spelling"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// builtin is a console command that is not a Redis command.
type builtin struct {
	name, syntax, meaning string
	// args returns the possible arguments, for Complete.
	args func(c *Console) []string
	// waits completes the progress message "waits ...".
	waits string
	run   func(t *task, ctx context.Context, args []string) (string, error)
}

// builtins lists the built-in commands in the order of the help text. Faults are listed separately.
func builtins() []builtin {
	return []builtin{
		{"start", "start [NODE]", "start a node that has ended, or all", inState(localcluster.Dead), "until what was started serves", (*task).start},
		{"resume", "resume NODE", "let a paused node go on", inState(localcluster.Paused), "for the process to go on", (*task).process},
		{"heal", "heal [FAULT]", "undo a fault, or all, killed nodes too", nil, "until all nodes serve again", (*task).heal},
		{"faults", "faults", "what is broken on purpose now", nil, "for an answer", (*task).faults},
		{"status", "status", "the nodes, the leaders, and any problems", nil, "for an answer", (*task).status},
		{"events", "events [COUNT]", "what happened last, and why", nil, "for an answer", (*task).events},
		{"hot", "hot [nodes|slots|keys]", "where the load is", words("nodes", "slots", "keys"), "for an answer", (*task).hot},
		{"move", "move SLOTS GROUP", "move slots to another group: move 0-99 2", nil, "until the slots are there", (*task).move},
		{"add", "add", "add a node, which then takes its share", nil, "until the new node serves", (*task).addNode},
		{"snapshot", "snapshot [NODE]", "take snapshots on a node, or on all", inState(localcluster.Running), "until they are written",
			(*task).snapshot},
		{"help", "help [COMMAND]", "this list, or how a command is typed", (*Console).commands, "", (*task).help},
		{"exit", "exit", "end", nil, "", (*task).exit},
	}
}

func words(list ...string) func(*Console) []string { return func(*Console) []string { return list } }

// synonyms maps words that users are likely to try to the built-in command that they mean.
var synonyms = map[string]string{
	"?": "help", "quit": "exit", "q": "exit", "stop": "kill", "partition": "isolate", "disconnect": "cut",
	"nodes": "status", "leader": "status", "leaders": "status", "ls": "keys", "fault": "faults", "log": "events", "logs": "events",
	"unpause": "resume", "continue": "resume", "undo": "heal", "crash": "kill", "freeze": "pause", "hang": "pause",
}

// shellOnlyCommands are commands of the program that have no counterpart here.
var shellOnlyCommands = []string{
	"balance", "bench", "check", "copies", "demo", "down", "dump", "exec", "group", "map", "migrations", "node", "slots", "ui", "up",
}

func findBuiltin(name string) (builtin, bool) {
	for _, o := range builtins() {
		if o.name == name {
			return o, true
		}
	}
	return builtin{}, false
}

// run executes a line that has words.
func (t *task) run(ctx context.Context, words []string) (string, error) {
	if len(words) > 2 && words[0] == "at" { // "at n1: GET x", as in scenarios
		words = append([]string{strings.TrimSuffix(words[1], ":")}, words[2:]...)
	}
	name := strings.ToLower(words[0])
	if name == "?" || name == "quit" || name == "q" {
		name = synonyms[name]
	}
	if o, ok := findBuiltin(name); ok {
		words[0] = name
		return t.withProgress(ctx, func(context.Context) string { return o.waits }, func(ctx context.Context) (string, error) {
			return o.run(t, ctx, words)
		})
	}
	if faultOf(name) != nil {
		return t.withProgress(ctx, func(context.Context) string { return "until it is done" }, func(ctx context.Context) (string, error) {
			return t.injectFault(ctx, words)
		})
	}
	if spec := command.Lookup([]byte(name)); spec != nil {
		return t.redis(ctx, spec, words)
	}
	if name == "node" && len(words) == 2 && words[1] == "add" {
		return t.run(ctx, words[1:])
	}
	if len(words) > 1 && command.Lookup([]byte(words[1])) != nil {
		if nodes, err := t.chooseNodes(ctx, words[:1]); err == nil {
			return t.askNode(ctx, nodes[0], words[1:])
		}
	}
	if slices.Contains(shellOnlyCommands, name) {
		return "", fmt.Errorf("`raftkv %s` is not available in the console: run it in another terminal, or type `help`", name)
	}
	hint := ""
	if meant, ok := synonyms[name]; ok {
		hint = fmt.Sprintf("did you mean %s? ", meant)
	} else if near := spelling.Nearest(name, t.commands()); len(near) > 0 {
		hint = fmt.Sprintf("did you mean %s? ", strings.Join(near, " or "))
	}
	return "", fmt.Errorf("unknown command %.40q; %s`help` lists all commands", words[0], hint)
}

func faultOf(name string) *faultinject.Help {
	for _, k := range faultinject.Kinds() {
		if string(k.Kind) == name {
			return &k
		}
	}
	return nil
}

// usage is the error of a command whose arguments make no sense.
func usage(words []string) error {
	o, _ := findBuiltin(words[0])
	return fmt.Errorf("invalid arguments for %s; usage: %s", o.name, o.syntax)
}

// injectFault executes a line that describes a fault.
func (t *task) injectFault(ctx context.Context, words []string) (string, error) {
	careful := slices.DeleteFunc(words, func(w string) bool { return w == "--force" })
	f, err := t.cluster().ParseFault(ctx, careful)
	if err != nil {
		return "", err
	}
	if f.OfProcess() && t.opts.Local == nil {
		return "", t.notLocalError(ctx, f)
	}
	if f.Kind == faultinject.Kill || f.Kind == faultinject.Pause {
		if text := t.noopReason(f); text != "" {
			return text, nil
		}
	}
	c := t.cluster()
	st, err := c.InjectFault(ctx, f, len(careful) < len(words))
	if err != nil {
		return "", err
	}
	if f.Kind == faultinject.Isolate && f.String() == "isolate "+f.Nodes[0] {
		return f.Nodes[0] + " is cut off; undo it with `heal`", nil
	}
	if f.For == 0 && (f.Kind == faultinject.Kill || f.Kind == faultinject.Pause || st.Result == "" && !f.Once()) {
		return summary.FaultText(st) + "; undo it with `heal`", nil
	}
	if st.Result == "" {
		return "injected: " + st.Fault, nil
	}
	return operate.DescribeInjected(f, st), nil
}

// noopReason says why there is nothing to do, if none of the named nodes can be killed or paused.
func (t *task) noopReason(f faultinject.Fault) string {
	var said []string
	for _, id := range f.Nodes {
		n, err := t.opts.Local.Node(id)
		if err != nil {
			return ""
		}
		switch state := n.State(); {
		case state == localcluster.Dead:
			said = append(said, fmt.Sprintf("%s is not running: `start %s` starts it", id, id))
		case state == localcluster.Paused && f.Kind == faultinject.Pause:
			said = append(said, fmt.Sprintf("%s is paused already: `resume %s` lets it go on", id, id))
		default:
			return ""
		}
	}
	return strings.Join(said, "\n")
}

// signals maps process faults to the equivalent options of kill(1).
var signals = map[faultinject.Kind]string{faultinject.Kill: "-KILL", faultinject.Pause: "-STOP"}

// notLocalError explains how to apply a process fault to a node that is not managed on this machine.
func (t *task) notLocalError(ctx context.Context, f faultinject.Fault) error {
	const text = "cannot control node processes: this console has only network access to the cluster"
	var status wire.Status
	if _, err := t.cluster().Fetch(ctx, "/v1/status", &status); err == nil && len(f.Nodes) > 0 {
		if n := status.Node(f.Nodes[0]); n != nil && n.PID > 0 && signals[f.Kind] != "" {
			return fmt.Errorf("%s; on the machine that hosts %s (%s), run: kill %s %d", text, n.ID, n.Redis, signals[f.Kind], n.PID)
		}
	}
	return fmt.Errorf("%s; to disconnect the node instead, type `isolate %s`", text, strings.Join(append(f.Nodes, "n1")[:1], ""))
}

// process does something to a node's process.
func (t *task) process(ctx context.Context, words []string) (string, error) {
	if len(words) != 2 {
		return "", usage(words)
	}
	for _, order := range operate.ProcessActions() {
		if order.Name == words[0] {
			if t.opts.Local == nil {
				return "", t.notLocalError(ctx, faultinject.Fault{Nodes: words[1:]})
			}
			return order.Do(ctx, t.cluster(), words[1])
		}
	}
	return "", usage(words)
}

func (t *task) start(ctx context.Context, words []string) (string, error) {
	if len(words) > 1 {
		return t.process(ctx, words)
	}
	return t.cluster().StartAll(ctx)
}

func (t *task) heal(ctx context.Context, words []string) (string, error) {
	if t.opts.Local != nil && len(words) == 1 && t.noneRuns() { // nobody could be asked what to heal
		return t.start(ctx, words)
	}
	healed, err := t.cluster().Heal(ctx, strings.Join(words[1:], " "))
	if err != nil {
		return "", err
	}
	t.cluster().NoteDownNodes(ctx, &healed)
	return healed.String(), nil
}

func (t *task) noneRuns() bool {
	nodes, err := t.opts.Local.Nodes()
	return err == nil && !slices.ContainsFunc(nodes, func(n localcluster.Node) bool { return n.State() != localcluster.Dead })
}

func (t *task) faults(ctx context.Context, _ []string) (string, error) {
	list, err := t.cluster().Faults(ctx)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	err = operate.WriteFaults(&b, list, time.Now())
	return strings.TrimRight(b.String(), "\n"), err
}

func (t *task) status(ctx context.Context, _ []string) (string, error) {
	o, err := t.cluster().Overview(ctx)
	if err != nil {
		return "", err
	}
	var names []string
	for _, n := range o.Nodes {
		names = append(names, n.ID)
	}
	t.rememberNodes(names)
	var b strings.Builder
	err = o.Write(&b)
	return strings.TrimRight(b.String(), "\n"), err
}

// defaultEventCount is how many events are shown unless another number is named.
const defaultEventCount = 15

func (t *task) events(ctx context.Context, words []string) (string, error) {
	count := defaultEventCount
	if len(words) > 1 {
		var err error
		if count, err = strconv.Atoi(words[1]); err != nil || count < 1 || len(words) > 2 {
			return "", usage(words)
		}
	}
	var last []wire.Event
	err := t.cluster().Events(ctx, "", func(e wire.Event) error {
		last = append(last, e)
		return nil
	})
	var lines []string
	clock := humanize.NewClock(time.Now())
	for _, e := range last[max(0, len(last)-count):] {
		lines = append(lines, operate.EventLine(clock, e))
	}
	return strings.Join(lines, "\n"), err
}

func (t *task) hot(ctx context.Context, words []string) (string, error) {
	part := strings.ToLower(strings.Join(words[1:], " "))
	if part != "" && part != "nodes" && part != "slots" && part != "keys" {
		return "", usage(words)
	}
	h, err := t.cluster().Hot(ctx, 5)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	err = operate.WriteHot(&b, h, part)
	return strings.TrimRight(b.String(), "\n"), err
}

func (t *task) move(ctx context.Context, words []string) (string, error) {
	if len(words) == 4 && words[2] == "to" { // as people say it
		words = slices.Delete(words, 2, 3)
	}
	if len(words) != 3 {
		return "", usage(words)
	}
	slots, err := shard.ParseRanges(words[1])
	if err != nil {
		return "", err
	}
	group, err := strconv.ParseUint(words[2], 10, 32)
	if err != nil || group == 0 || group > math.MaxUint32 {
		return "", fmt.Errorf("invalid group number %q: type `status` to list the groups", words[2])
	}
	target := t.cluster()
	if warning := target.MoveWarning(ctx, slots, uint32(group)); warning != "" {
		t.report("warning: " + warning)
	}
	result, err := target.Move(ctx, slots, uint32(group), "ordered by a person", true)
	if err != nil {
		return "", err
	}
	return result.String(), result.Err()
}

func (t *task) exit(context.Context, []string) (string, error) { return "", ErrExit }
