package redisserver

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/eviction"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
)

// changeTimeout bounds a change of what all nodes share.
const changeTimeout = 5 * time.Second

// setting is a parameter of CONFIG GET, with this server's actual value under Redis's name.
type setting struct {
	name, value string
	// flag is the flag of raftkv serve that sets it, or "" if it is fixed.
	flag string
	// number holds a setting that CONFIG SET can change on this node, and minimum is its lowest value.
	number  *atomic.Int64
	minimum int64
	// parse is set for cluster-wide settings. It returns the normalized value, or the reason why it is invalid.
	parse func(value string) (shown string, wrong string)
}

func (c *conn) settings() []setting {
	o := &c.server.opts
	fixed := func(name, value string) setting { return setting{name: name, value: value} }
	flag := func(name, value, flag string) setting { return setting{name: name, value: value, flag: flag} }
	number := func(name string, n *atomic.Int64, least int64) setting {
		return setting{name: name, value: strconv.FormatInt(n.Load(), 10), number: n, minimum: least}
	}
	databases := 1
	if c.anyKeys() {
		databases = database.Count
	}
	slow := c.server.slow
	clustered := "yes"
	if c.standalone {
		clustered = "no"
	}
	return []setting{
		fixed("appendfsync", "always"),
		fixed("appendonly", "yes"),
		fixed("cluster-allow-reads-when-down", "no"),
		fixed("cluster-enabled", clustered),
		fixed("cluster-require-full-coverage", "no"),
		fixed("databases", strconv.Itoa(databases)),
		number("latency-monitor-threshold", &slow.Latency, 0),
		flag("maxclients", strconv.FormatInt(c.server.maxClients.Load(), 10), "--max-clients"),
		flag("maxmemory", strconv.FormatInt(c.node.Info().MaxMemory, 10), "--max-memory"),
		{name: eviction.PolicySetting, value: c.node.Info().MemoryPolicy, parse: func(value string) (string, string) {
			policy, ok := eviction.Parse(value)
			if !ok {
				return "", "argument(s) must be one of the following: " + strings.Join(eviction.Names(), ", ")
			}
			return string(policy), ""
		}},
		{name: pubsub.NotifySetting, value: c.node.Setting(pubsub.NotifySetting), parse: func(value string) (string, string) {
			events, ok := pubsub.ParseKeyEvents(value)
			if !ok {
				return "", "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
			}
			return string(events), ""
		}},
		flag("port", c.port(), "--redis"),
		flag("proto-max-bulk-len", strconv.Itoa(o.MaxValue), "--max-value"),
		fixed("save", ""),
		{name: masterNameSetting, value: c.server.masterName(), parse: parseMasterName},
		number("slowlog-log-slower-than", &slow.Threshold, -1),
		number("slowlog-max-len", &slow.MaxLen, 0),
		number("tracking-table-max-keys", &o.Tracking.MaxKeys, 1),
		flag("timeout", strconv.Itoa(int(o.IdleTimeout.Seconds())), "--idle-timeout"),
	}
}

func config(c *conn, a [][]byte) kv.Reply {
	switch strings.ToLower(string(a[1])) {
	case "get":
		for _, pattern := range a[2:] {
			if err := command.CheckPattern(pattern); err != "" {
				return err.Reply()
			}
		}
		out := kv.Reply{Kind: kv.Map}
		for _, s := range c.settings() {
			for _, pattern := range a[2:] {
				if command.Match([]byte(strings.ToLower(string(pattern))), []byte(s.name)) {
					out.Elems = append(out.Elems, kv.BulkString(s.name), kv.BulkString(s.value))
					break
				}
			}
		}
		return out
	case "set":
		return c.configSet(a[2:])
	case "resetstat":
		info := c.node.Info()
		c.server.Stats.Reset(info.Expired, info.Evicted)
		return kv.OK
	case "rewrite":
		return kv.ErrorReply("ERR The server is running without a config file")
	}
	return unknownSub(a)
}

// configSet changes all of some settings, or none.
func (c *conn) configSet(pairs [][]byte) kv.Reply {
	if len(pairs)%2 != 0 {
		return command.WrongArity("config|set").Reply()
	}
	known := make(map[string]setting)
	for _, s := range c.settings() {
		known[s.name] = s
	}
	changes, shared := make(map[*atomic.Int64]int64), make(map[string]string)
	seen := make(map[string]bool)
	for i := 0; i < len(pairs); i += 2 {
		name, value := string(pairs[i]), string(pairs[i+1])
		s, ok := known[strings.ToLower(name)]
		if !ok {
			return kv.ErrorReply(fmt.Sprintf("ERR Unknown option or number of arguments for CONFIG SET - '%s'", name))
		}
		failed := func(why string) kv.Reply {
			return kv.ErrorReply(fmt.Sprintf("ERR CONFIG SET failed (possibly related to argument '%s') - %s", name, why))
		}
		if seen[s.name] {
			return failed("duplicate parameter")
		}
		seen[s.name] = true
		if s.parse != nil {
			shown, wrong := s.parse(value)
			if wrong != "" {
				return failed(wrong)
			}
			if shown != s.value {
				shared[s.name] = shown
			}
			continue
		}
		switch n, err := strconv.ParseInt(value, 10, 64); {
		case s.number == nil && s.value == value:
		case s.flag != "":
			return failed("it is set by " + s.flag + " of raftkv serve, not at run time")
		case s.number == nil:
			return failed("this setting is fixed in raftkv; CONFIG GET shows its value")
		case err != nil:
			return failed("argument couldn't be parsed into an integer")
		case n < s.minimum:
			return failed(fmt.Sprintf("argument must be between %d and %d inclusive", s.minimum, math.MaxInt64))
		default:
			changes[s.number] = n
		}
	}
	for name, value := range shared {
		ctx, cancel := context.WithTimeout(c.server.ctx, changeTimeout)
		err := c.node.ChangeSetting(ctx, name, value)
		cancel()
		if err != nil {
			return routing.ErrorOf(err).Reply()
		}
	}
	for number, n := range changes {
		number.Store(n)
	}
	return kv.OK
}
