package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// redisVersion is the Redis whose scripts run unchanged.
const (
	redisVersion    = "7.4.0"
	redisVersionNum = 0x00070400
)

// addRedis makes the library redis.
func (m *machine) addRedis() {
	lib := m.add("redis", map[string]lua.LGFunction{
		"call":          func(l *lua.LState) int { return m.call(l, true) },
		"pcall":         func(l *lua.LState) int { return m.call(l, false) },
		"log":           m.log,
		"setresp":       m.setResp,
		"sha1hex":       sha1Hex,
		"error_reply":   errorReply,
		"status_reply":  statusReply,
		"set_repl":      func(*lua.LState) int { return 0 }, // effects always reach all replicas
		"acl_check_cmd": m.allows,
		// Of before Redis 7, where all scripts are replicated by their effects.
		"replicate_commands": func(l *lua.LState) int { return results(l, lua.LTrue) },
		"breakpoint":         func(l *lua.LState) int { return results(l, lua.LFalse) },
		"debug":              func(*lua.LState) int { return 0 },
	})
	for name, n := range map[string]int{
		"LOG_DEBUG": 0, "LOG_VERBOSE": 1, "LOG_NOTICE": 2, "LOG_WARNING": 3,
		"REPL_NONE": 0, "REPL_AOF": 1, "REPL_SLAVE": 2, "REPL_REPLICA": 2, "REPL_ALL": 3,
		"REDIS_VERSION_NUM": redisVersionNum,
	} {
		lib.RawSetString(name, lua.LNumber(n))
	}
	lib.RawSetString("REDIS_VERSION", lua.LString(redisVersion))
}

// call is redis.call, and redis.pcall, which returns errors instead of raising them.
func (m *machine) call(l *lua.LState, raise bool) int {
	m.reserveArguments(l)
	args, wrong := arguments(l)
	if wrong != "" {
		return m.answer(l, errorTable(l, wrong), raise)
	}
	reply, err := m.callHost(args)
	if err != nil {
		m.abort(l, err)
	}
	m.run.keys.Store(int64(m.host.UsedKeys()))
	m.reserve(l, sizeOf(&reply))
	value := m.value(l, reply)
	return m.answer(l, value, raise && reply.Kind == kv.Error)
}

// callHost executes a command. It may wait for long, and the timer can measure the script meanwhile.
func (m *machine) callHost(args [][]byte) (kv.Reply, error) {
	m.run.executing.Unlock()
	defer m.run.executing.Lock()
	return m.host.Call(args)
}

// allows is redis.acl_check_cmd.
func (m *machine) allows(l *lua.LState) int {
	m.reserveArguments(l)
	args, wrong := arguments(l)
	if wrong != "" {
		return m.answer(l, errorTable(l, wrong), true)
	}
	allowed, known := m.host.Allows(args)
	if !known {
		return m.answer(l, errorTable(l, "ERR Invalid command passed to redis.acl_check_cmd()"), true)
	}
	return m.answer(l, lua.LBool(allowed), false)
}

func (m *machine) answer(l *lua.LState, value lua.LValue, raise bool) int {
	if raise {
		l.Error(value, 0)
	}
	return results(l, value)
}

// arguments are those of redis.call as a command has them.
func arguments(l *lua.LState) (args [][]byte, wrong string) {
	n := l.GetTop()
	if n == 0 {
		return nil, "ERR Please specify at least one argument for this redis lib call"
	}
	args = make([][]byte, n)
	for i := range args {
		switch v := l.Get(i + 1).(type) {
		case lua.LString:
			args[i] = []byte(v)
		case lua.LNumber:
			args[i] = []byte(argumentText(float64(v)))
		default:
			return nil, "ERR Lua redis lib command arguments must be strings or integers"
		}
	}
	return args, ""
}

func errorTable(l *lua.LState, text string) *lua.LTable { return field(l, "err", lua.LString(text)) }

func errorReply(l *lua.LState) int {
	text, ok := l.Get(1).(lua.LString)
	if l.GetTop() != 1 || !ok {
		return results(l, errorTable(l, "ERR wrong number or type of arguments"))
	}
	code, message, found := strings.Cut(strings.TrimPrefix(string(text), "-"), " ")
	if !found {
		code, message = "ERR", code
	}
	return results(l, errorTable(l, code+" "+strings.Trim(message, "\r\n")))
}

func statusReply(l *lua.LState) int {
	text, ok := l.Get(1).(lua.LString)
	if l.GetTop() != 1 || !ok {
		return results(l, errorTable(l, "ERR wrong number or type of arguments"))
	}
	return results(l, field(l, "ok", text))
}

func sha1Hex(l *lua.LState) int {
	if l.GetTop() != 1 {
		l.Error(errorTable(l, "ERR wrong number of arguments"), 0)
	}
	text, _ := textOf(l.Get(1))
	return results(l, lua.LString(command.ScriptSHA(text)))
}

func (m *machine) log(l *lua.LState) int {
	level, ok := l.Get(1).(lua.LNumber)
	switch {
	case l.GetTop() < 2:
		l.Error(errorTable(l, "ERR redis.log() requires two arguments or more."), 0)
	case !ok:
		l.Error(errorTable(l, "ERR First argument must be a number (log level)."), 0)
	case level < 0 || level > 3:
		l.Error(errorTable(l, "ERR Invalid log level."), 0)
	}
	m.reserveArguments(l)
	var words []string
	for i := 2; i <= l.GetTop(); i++ {
		if text, ok := textOf(l.Get(i)); ok {
			words = append(words, text)
		}
	}
	m.host.Log(int(level), strings.Join(words, " "))
	return 0
}

func (m *machine) setResp(l *lua.LState) int {
	version, ok := l.Get(1).(lua.LNumber)
	switch {
	case l.GetTop() != 1:
		l.Error(errorTable(l, "ERR redis.setresp() requires one argument."), 0)
	case !ok || version != 2 && version != 3:
		l.Error(errorTable(l, "ERR RESP version must be 2 or 3."), 0)
	}
	m.resp = int(version)
	return 0
}
