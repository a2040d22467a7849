package redisserver

import (
	"fmt"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/redis/command"
)

// monitor shows the client all commands that the node takes from now on.
func monitor(c *conn, _ [][]byte) kv.Reply {
	c.holdPushes() // the first command must not come before the reply
	c.server.changeMonitors(func(all []*conn) []*conn {
		if slices.Contains(all, c) {
			return all
		}
		return append(slices.Clone(all), c)
	})
	c.monitors = true
	return kv.OK
}

// unmonitor ends what monitor began.
func (c *conn) unmonitor() {
	if !c.monitors {
		return
	}
	c.monitors = false
	c.server.changeMonitors(func(all []*conn) []*conn {
		return slices.DeleteFunc(slices.Clone(all), func(other *conn) bool { return other == c })
	})
}

func (s *Server) changeMonitors(change func([]*conn) []*conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*conn
	if old := s.monitors.Load(); old != nil {
		all = *old
	}
	s.showing.Lock() // a removed monitor must get no further output
	defer s.showing.Unlock()
	if all = change(all); len(all) == 0 {
		s.monitors.Store(nil)
		return
	}
	s.monitors.Store(&all)
}

// reportToMonitors sends a command of c to the MONITOR clients. Admin commands are omitted, as in Redis, and so are
// commands before authentication.
func (c *conn) reportToMonitors(args [][]byte) {
	spec := command.Lookup(args[0])
	if spec == nil || c.user == nil {
		return
	}
	if slices.Contains(spec.Meant(args).Flags, "admin") {
		return
	}
	if spec.Scripts() && !c.multi.active {
		return // eval has shown it, before what the script called
	}
	c.server.feedMonitors(c.db, c.nc.RemoteAddr().String(), spec, args)
}

// feedMonitors sends a command to the MONITOR clients, with its database and origin.
func (s *Server) feedMonitors(db int, from string, spec *command.Spec, args [][]byte) {
	if s.monitors.Load() != nil {
		s.showLines(s.appendMonitorLine(nil, db, from, command.Redacted(spec, args)))
	}
}

// maxScriptLines bounds the lines of one script, in bytes: it may call commands in an endless loop.
const maxScriptLines = 4 << 20

// scriptLines are the calls of a script's last run. A script may run several times, so MONITOR gets them only with its outcome.
type scriptLines struct {
	text    []byte
	omitted int
}

// noteCall adds a call to the lines of a script, if the node has MONITOR clients.
func (s *Server) noteCall(lines *scriptLines, db int, spec *command.Spec, args [][]byte) {
	switch {
	case s.monitors.Load() == nil:
	case len(lines.text) < maxScriptLines:
		lines.text = s.appendMonitorLine(lines.text, db, "lua", command.Redacted(spec, args))
	default:
		lines.omitted++
	}
}

// showCalls sends the calls of a transaction's scripts to the MONITOR clients, unless its result says that it has not run.
func (s *Server) showCalls(t *transaction, result *kv.Reply) {
	if result.Kind != kv.Array && (result.Kind != kv.Error || !kv.ReplyError(result.Str).Uncertain()) {
		return
	}
	if t.parts != nil && result.Kind == kv.Array {
		for i, part := range t.parts[:min(len(t.parts), len(result.Elems))] {
			s.showCalls(part, &result.Elems[i])
		}
		return
	}
	for _, q := range t.queue {
		lines := q.monitored
		if lines.omitted > 0 {
			lines.text = s.appendMonitorLine(lines.text, q.db, "lua", [][]byte{fmt.Appendf(nil, "(%d more calls)", lines.omitted)})
		}
		if len(lines.text) > 0 {
			s.showLines(lines.text)
		}
	}
}

func (s *Server) appendMonitorLine(dst []byte, db int, from string, args [][]byte) []byte {
	now := s.opts.Now()
	dst = fmt.Appendf(dst, "+%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, from)
	for _, a := range args {
		dst = appendQuoted(append(dst, ' '), a)
	}
	return append(dst, "\r\n"...)
}

func (s *Server) showLines(lines []byte) {
	message := &budget.Message{Bytes: lines}
	s.showing.RLock()
	defer s.showing.RUnlock()
	if watchers := s.monitors.Load(); watchers != nil {
		for _, w := range *watchers {
			w.Push(message)
		}
	}
}

// appendQuoted appends text in Redis's quotes, in which every byte can be shown.
func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, b := range text {
		switch b {
		case '\\', '"':
			dst = append(dst, '\\', b)
		case '\n':
			dst = append(dst, `\n`...)
		case '\r':
			dst = append(dst, `\r`...)
		case '\t':
			dst = append(dst, `\t`...)
		case '\a':
			dst = append(dst, `\a`...)
		case '\b':
			dst = append(dst, `\b`...)
		default:
			if b < ' ' || b > '~' {
				dst = fmt.Appendf(dst, `\x%02x`, b)
			} else {
				dst = append(dst, b)
			}
		}
	}
	return append(dst, '"')
}
