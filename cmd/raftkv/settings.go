package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"raftkv/kv/cluster/eviction"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/node"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/memory"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/group"
)

// faultsFlag permits faults; up gives it to its nodes.
const faultsFlag = "enable-faults"

// settings are the flags that serve and up share: how every node runs.
type settings struct {
	logStore   choice
	profile    choice
	maxValue   size
	maxCommand size
	maxMemory  autoSize
	policy     choice
	clientMem  size
	minFree    size
	maxClients int
	idle       time.Duration
	replay     time.Duration
	history    past
	logSize    size
	hang       time.Duration
	replace    time.Duration
	logLevel   choice
	trace      topics
	sample     uint64
	passwords
	protect    bool
	pprof      bool
	breakable  bool
	faults     string
	failpoint  string
	advertise  bool
	names      hosts
	unsafe     string
	scheduling choice
	hurry      int

	newProtection bool // of one start: it is not kept for later ones
}

func (s *settings) add(f *pflag.FlagSet) {
	s.maxValue, s.minFree = limits.DefaultMaxValue, node.DefaultMinFree
	s.history, s.logSize = cmp.Or(s.history, past(node.DefaultHistory)), cmp.Or(s.logSize, eventlog.DefaultMaxBytes)
	s.logStore = choice{"wal", []string{"wal", "boltdb"}}
	s.profile = choice{"local", []string{"local", "wan"}}
	s.policy = choice{string(eviction.NoEviction), eviction.Names()}
	s.scheduling = choice{"normal", []string{"normal", "batch"}}
	s.trace = eventlog.TraceTopics()
	s.logLevel = choice{"info", []string{"debug", "info", "warn", "error"}}
	f.Var(&s.logStore, "log-store", "store of the Raft log: wal (raft-wal) or boltdb (raft-boltdb); only for a new folder")
	f.Var(&s.profile, "profile", "timing: local (elections in about 300 ms) or wan")
	f.Var(&s.maxValue, "max-value", fmt.Sprintf("largest value, up to %dmb", group.MaxValue>>20))
	f.Var(&s.maxCommand, "max-command", fmt.Sprintf("maximum size of a command, a transaction, or a script's keys and writes, "+
		"from %dmb to %dmb; 0: %dmb, or room for two values", node.MinCommandLimit>>20, group.MaxProposal>>20, limits.DefaultMaxCommand>>20))
	f.Var(&s.maxMemory, "max-memory", "per-node limit for keys and values; above it, writes fail with -OOM or keys are evicted "+
		"(see --max-memory-policy); 0: no limit; auto: up to 60% of the node's share of a container's memory limit, without eviction, "+
		"and no limit elsewhere")
	f.Var(&s.policy, "max-memory-policy", "eviction policy if --max-memory is a size, as in Redis: "+strings.Join(s.policy.allowed, ", ")+
		"; use the same on all nodes; CONFIG SET maxmemory-policy overrides it cluster-wide")
	f.Var(&s.clientMem, "client-memory", "memory for all clients' commands, replies and messages; beyond it large ones wait; "+
		"0: an eighth of the node's memory, from 64mb to 256mb, or less in a small container")
	f.Var(&s.minFree, "min-free", "free disk below which writes are refused")
	f.IntVar(&s.maxClients, "max-clients", node.DefaultMaxClients, "maximum number of Redis connections of a node")
	f.DurationVar(&s.idle, "idle-timeout", 0, "close Redis connections that are idle for this long; 0: never")
	f.DurationVar(&s.replay, "replay-budget", 0, "take a snapshot when log replay after a restart would take longer than this; "+
		fmt.Sprintf("0: %v, or longer if snapshots are expensive; negative: never", node.DefaultReplayBudget))
	f.Var(&s.history, "history",
		"history retention for 'raftkv backup --at': a duration and a size on disk; 0: none (environment: RAFTKV_KEEP_HISTORY)")
	f.Lookup("history").Annotations = map[string][]string{otherVariable: {"RAFTKV_KEEP_HISTORY"}} // RAFTKV_HISTORY is a file of 'raftkv check'
	f.DurationVar(&s.hang, "hang-timeout", node.DefaultHangTimeout,
		"stop the node if its disk is unresponsive for this long, so that another node can lead")
	f.DurationVar(&s.replace, "replace-after", node.DefaultReplaceAfter,
		"replace a node's replicas once it has been unreachable for this long (at least 1s), if other nodes have room")
	f.Var(&s.logLevel, "log-level", "minimum log level: debug, info, warn or error")
	f.Var(&s.logSize, "log-file-size", "rotate the files in a node's log/ at this size (at least 1mb); ten files are kept")
	f.Var(&s.trace, "trace", "messages and entries to write into the node's log/trace.jsonl: all, off, or some of "+strings.Join(eventlog.TraceTopics(), ", "))
	f.Uint64Var(&s.sample, "trace-sample", eventlog.DefaultTraceSample, "under load, trace one entry in N (slow and failed ones always); 1: all")
	s.passwords.add(f, "the password that clients must send with AUTH")
	f.BoolVar(&s.protect, "protect-status", false, "require the password for all HTTP routes except /healthz and /readyz")
	f.Var(&s.names, "http-names", "extra host names accepted on the HTTP port, e.g. a load balancer's; "+
		"without a password, key access and changes are refused under other names")
	f.BoolVar(&s.newProtection, "new-protection", false, "allow the password or TLS files to be changed or removed since the last start")
	f.BoolVar(&s.advertise, "advertise-replicas", false, "advertise replicas on a second address of each node, for READONLY reads")
	f.Var(&s.scheduling, "scheduling", "CPU scheduling: normal, or batch (SCHED_BATCH), for more throughput when nodes share CPUs; "+
		"'up' defaults to batch with several nodes")
	f.IntVar(&s.hurry, "hurry-processors", 0, "CPUs for log replay, long commands and large data sets; 0: GOMAXPROCS; set by 'up'")
	f.BoolVar(&s.pprof, "pprof", false, "serve Go's profiles on the HTTP port under /debug/pprof/")
	f.BoolVar(&s.breakable, faultsFlag, s.breakable, "allow 'raftkv fault' from this machine or from authenticated clients")
	f.StringVar(&s.unsafe, "unsafe", "",
		"enable a deliberate bug for 'raftkv check' to find: "+faultcontrol.UnsafeNames()+"; needs --"+faultsFlag)
	f.StringVar(&s.faults, "disk-faults", "", "for tests: a file that says how the disk shall fail")
	f.MarkHidden("disk-faults")
	f.StringVar(&s.failpoint, "failpoint", "", "for tests: the steps before which migrations stop")
	f.MarkHidden("failpoint")
}

// leastReplaceAfter is the shortest time after which a node's replicas may be replaced:
// nodes that live are silent between two heartbeats, too, and when they begin.
const leastReplaceAfter = time.Second

// leastIdle is the shortest time after which clients may be cut off that say nothing.
const leastIdle = time.Second

// check refuses values that no node could work with.
func (s *settings) check() error {
	if s.replace < leastReplaceAfter {
		return misuse{fmt.Errorf("--replace-after %v: must be at least %v; to avoid replacements, use a long time such as 1000h",
			s.replace, leastReplaceAfter)}
	}
	if s.logSize < 1<<20 {
		return misuse{fmt.Errorf("--log-file-size %s: must be at least 1mb", s.logSize.String())}
	}
	if s.clientMem != 0 && s.clientMem < node.MinClientMemory {
		return misuse{fmt.Errorf("--client-memory %s: must be at least %dmb, or 0 for the default",
			s.clientMem.String(), node.MinClientMemory>>20)}
	}
	if s.idle < 0 || s.idle > 0 && s.idle < leastIdle {
		return misuse{fmt.Errorf("--idle-timeout %v: must be at least %v, or 0 for no timeout", s.idle, leastIdle)}
	}
	return nil
}

// args turns the node flags that were given back into arguments, for child processes.
func (*settings) args(given *pflag.FlagSet) (out []string) {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.SortFlags = false
	new(settings).add(all)
	all.VisitAll(func(f *pflag.Flag) {
		// Arguments are visible in ps, and kept for later starts. So these two go through the environment.
		if given.Changed(f.Name) && f.Name != "password" && f.Name != "new-protection" {
			out = append(out, "--"+f.Name+"="+given.Lookup(f.Name).Value.String())
		}
	})
	return out
}

func (s *settings) apply(c *node.Config) {
	c.Trace, c.TraceSample = s.trace, s.sample
	c.LogStore, c.Profile = s.logStore.value, s.profile.value
	c.MaxValue, c.MaxMemory, c.MinFree = int(s.maxValue), int64(s.maxMemory.size), uint64(s.minFree)
	c.DeriveMaxMemory = !s.maxMemory.given
	c.MemoryPolicy, c.MaxCommand, c.ClientMemory = s.policy.value, int(s.maxCommand), int64(s.clientMem)
	c.IdleTimeout, c.History = s.idle, archive.Limits(s.history)
	c.MaxClients, c.ReplayBudget, c.HangTimeout, c.ReplaceAfter = s.maxClients, s.replay, s.hang, s.replace
	c.LogLevel, c.Password, c.Pprof = s.logLevel.value, s.password, s.pprof
	c.Failpoint, c.Faults, c.Unsafe, c.AdvertiseReplicas = s.failpoint, s.breakable, s.unsafe, s.advertise
	c.HTTPNames, c.LogFileSize = s.names, int64(s.logSize)
	c.NewProtection, c.ProtectStatus = s.newProtection, s.protect
	c.HurryProcessors = max(s.hurry, 0)
	if s.faults != "" {
		c.DiskFaults = faultFile(s.faults)
	}
}

// adjustable are the flags that a running node can be given anew. It reads the files of
// passwords and certificates again by itself.
var adjustable = []string{"log-level", "max-clients", "max-memory", "max-memory-policy", "replace-after", "trace", "trace-sample"}

// reloadEach is how often a node looks whether its configuration file has changed.
const reloadEach = 2 * time.Second

// keepReloading reads the configuration file again when it changes, and at SIGHUP, until
// ctx ends.
func (o *serveOptions) keepReloading(ctx context.Context, f *pflag.FlagSet, n *node.Node, out io.Writer) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	look := time.NewTicker(reloadEach)
	defer look.Stop()
	last := stamp(o.file.path)
	for {
		ordered := false
		select {
		case <-hangups:
			ordered = true
		case <-look.C:
		case <-ctx.Done():
			return
		}
		now := stamp(o.file.path)
		if !ordered && now == last {
			continue
		}
		last = now
		fmt.Fprintln(out, "raftkv:", o.reload(f, n))
	}
}

// stamp changes when a file does.
func stamp(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return "" // it is being replaced, perhaps
	}
	return fmt.Sprint(info.ModTime().UnixNano(), info.Size())
}

// reload reads the configuration file again, gives the node what can change while it runs, and
// says what became of it.
func (o *serveOptions) reload(f *pflag.FlagSet, n *node.Node) string {
	if o.file.path == "" {
		return "there is nothing to read again without --" + configFlag + "; files of passwords and certificates are read when they change"
	}
	fresh := new(serveOptions) // tries all of the file before anything changes
	trial := pflag.NewFlagSet("", pflag.ContinueOnError)
	fresh.add(trial)
	fresh.file.path = o.file.path
	err := fresh.file.fill(trial)
	if err == nil {
		err = fresh.check()
	}
	if err != nil {
		return fmt.Sprintf("the node goes on as it was: %v", err)
	}
	var done, later []string
	for _, name := range slices.Sorted(maps.Keys(o.file.differences(fresh.file.settings))) {
		switch {
		case o.file.overridden[name]: // the command line still wins
		case slices.Contains(adjustable, name):
			value := trial.Lookup(name).Value.String()
			if err := f.Set(name, value); err != nil {
				return fmt.Sprintf("the node goes on as it was: %v", flagError(err))
			}
			done = append(done, name+" is "+value)
		default:
			later = append(later, name)
		}
	}
	o.file.settings = fresh.file.settings
	var now node.Config
	o.apply(&now)
	if err := n.Reload(now.Reloadable); err != nil {
		return fmt.Sprintf("the node goes on as it was: %v", err)
	}
	text := o.file.path + " was read again: "
	switch {
	case len(done)+len(later) == 0:
		return text + "nothing has changed"
	case len(later) == 0:
		return text + strings.Join(done, ", ")
	case len(done) > 0:
		text += strings.Join(done, ", ") + "; "
	}
	return text + "only a restart changes " + strings.Join(later, ", ")
}

// differences names the flags of which a file says something else than before.
func (c *configFile) differences(now map[string]fileSetting) map[string]bool {
	found := make(map[string]bool)
	for name, s := range now {
		if was, known := c.settings[name]; !known || was.value != s.value {
			found[name] = true
		}
	}
	for name := range c.settings {
		if _, still := now[name]; !still {
			found[name] = true
		}
	}
	return found
}

// atRest is how long a process must have rested to give back what it does not use.
const atRest = 2 * time.Second

// With a state of largeState bytes, as it is known after a collection, a process keeps more
// processors where they are to be had: snapshots take long then, and of a single processor
// they and the collector take pieces of milliseconds for which messages wait. The cost is up to a quarter of
// the throughput, since threads of nodes that share processors wake each other more often.
const largeState = 512 << 20

// paceGarbage adapts the collector to the state and the load, once the node serves, until
// ctx ends. With hurry the process has more processors until what that returns is called. It
// is for a process of its own: the settings are Go's, for all of it. GOGC and GOMEMLIMIT in
// the environment win.
func paceGarbage(ctx context.Context, serves <-chan struct{}, hurry func() (slower func()), clients func() int) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	// Until then Go's 100 % stay: most memory is used for the first time, and that costs
	// more than to collect what is used again.
	select {
	case <-serves:
	case <-ctx.Done():
		return
	}
	memory.AllocateBallast()
	collected := make(chan struct{}, 1)
	tellCollected(ctx, collected)
	set, meter := 0, memory.NewAllocMeter()
	var slower func() // nil: it does not hurry
	for {
		inUse, rate := memory.InUse(), meter.Rate()
		percent := memory.GCPercent(inUse, memory.BallastSize(), rate, runtime.NumGoroutine()+clients())
		switch needs := needsProcessors(inUse, slower != nil); {
		case needs && slower == nil:
			slower = hurry()
		case !needs && slower != nil:
			slower()
			slower = nil
		}
		// Setting it stops the world for a moment.
		if percent > set*9/8 || percent < set*7/8 {
			debug.SetGCPercent(percent)
			set = percent
		}
		if !awaitCollection(ctx, collected, rate) {
			return
		}
	}
}

// awaitCollection returns after the next collection, or false when ctx has ended. If the process, which has allocated at
// some rate, comes to rest meanwhile, it gives back what it does not use. Go collects every two minutes at least.
func awaitCollection(ctx context.Context, collected <-chan struct{}, rate uint64) bool {
	meter, look := memory.NewAllocMeter(), time.NewTicker(atRest)
	defer look.Stop()
	for own := false; ; {
		select {
		case <-ctx.Done():
			return false
		case <-collected:
			if !own {
				return true
			}
			own = false
		case <-look.C:
			if memory.BecameIdle(meter.Rate(), rate) {
				look.Stop()
				debug.FreeOSMemory()
				own = true // it collects, too
			}
		}
	}
}

// tellCollected tells after each collection until ctx ends: what is in use is known anew
// then, and at no other time. A process at rest collects nothing and is not woken.
func tellCollected(ctx context.Context, collected chan<- struct{}) {
	// It has pointers, else it would share a block of memory with others and live as
	// long as they do.
	type unreachable struct{ self *unreachable } //nolint:unused // it makes the difference
	runtime.AddCleanup(new(unreachable), func(struct{}) {
		select {
		case collected <- struct{}{}:
		default:
		}
		if ctx.Err() == nil {
			tellCollected(ctx, collected)
		}
	}, struct{}{})
}

// needsProcessors tells whether a process with so many bytes in use, which has more
// processors already or not, is to have them. They are not to come and go.
func needsProcessors(inUse uint64, has bool) bool {
	return inUse >= largeState || has && inUse >= largeState/2
}
