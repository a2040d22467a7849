package node

import (
	"cmp"
	"fmt"
	"log/slog"
	"time"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/eviction"
	"raftkv/kv/cluster/join"
)

// Reloadable are the settings that can change while a node runs.
type Reloadable struct {
	MaxMemory int64 // state size in bytes above which keys are evicted or writes get OOM; 0: no limit
	// DeriveMaxMemory replaces a MaxMemory of 0 by a limit that fits into Config.Memory, if that is enforced.
	DeriveMaxMemory bool
	// MemoryPolicy is an eviction.Policy. A cluster-wide CONFIG SET overrides it.
	MemoryPolicy string
	MaxClients   int    // Redis connections
	LogLevel     string // debug, info, warn or error
	// Trace lists the traced topics, a subset of eventlog.TraceTopics.
	Trace []string
	// TraceSample traces one in this many entries under load. 1 traces all; 0 selects the default.
	TraceSample uint64
	// ReplaceAfter is how long a node may be silent before its replicas are replaced
	// on other nodes.
	ReplaceAfter time.Duration
}

func (a *Reloadable) fill() {
	a.LogLevel = cmp.Or(a.LogLevel, "info")
	a.MemoryPolicy = cmp.Or(a.MemoryPolicy, string(eviction.NoEviction))
	a.MaxClients = cmp.Or(a.MaxClients, DefaultMaxClients)
	a.ReplaceAfter = cmp.Or(a.ReplaceAfter, DefaultReplaceAfter)
}

// Reload applies new settings to a running node.
func (n *Node) Reload(a Reloadable) error {
	a.fill()
	level, err := logLevel(a.LogLevel)
	if err != nil {
		return err
	}
	n.events.SetLevel(level)
	n.trace.Follow(a.Trace)
	n.trace.SetSample(a.TraceSample)
	n.redis.SetMaxClients(a.MaxClients)
	n.reloaded.Store(&a)
	n.log.Info("settings were read again", "topic", "node", "level", a.LogLevel, "max_memory", n.memoryLimit().Bytes,
		"max_memory_policy", a.MemoryPolicy, "max_clients", a.MaxClients, "replace_after", a.ReplaceAfter, "trace", a.Trace,
		"sample", a.TraceSample)
	n.logDerivedLimit(a.MemoryPolicy)
	return nil
}

// reloadable returns the current settings.
func (n *Node) reloadable() *Reloadable {
	if a := n.reloaded.Load(); a != nil {
		return a
	}
	return &n.config.Reloadable
}

// memoryPolicy returns the eviction policy in effect.
func (n *Node) memoryPolicy() eviction.Policy {
	return eviction.Policy(cmp.Or(n.settings.Setting(eviction.PolicySetting), n.reloadable().MemoryPolicy))
}

func logLevel(word string) (level slog.Level, err error) {
	if err := level.UnmarshalText([]byte(word)); err != nil {
		return level, fmt.Errorf("unknown log level %q: expected debug, info, warn or error", word)
	}
	return level, nil
}

// Check validates a configuration as Open would, without side effects.
func Check(config Config) error {
	id, err := datadir.ReadIdentity(config.Dir)
	if err != nil {
		return err
	}
	if id != nil {
		if err := join.CheckRefusal(id, config.Dir); err != nil {
			return err
		}
		config.useSavedAddresses(id)
	} else if _, err := config.useToken(); err != nil {
		return err
	}
	if _, err := logLevel(config.LogLevel); err != nil && config.LogLevel != "" {
		return err
	}
	if err := config.fill(); err != nil {
		return err
	}
	return config.checkUsableAddrs()
}
