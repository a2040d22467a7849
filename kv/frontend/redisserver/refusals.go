package redisserver

import (
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/script"
)

// A script beyond a limit is undone, so its backlog stays and every retry fails too. Some libraries drop the error,
// which leaves the node's log as the only report.
const (
	warnAfterRefusals = 3
	warnInterval      = time.Minute
	maxRefusedScripts = 1000
)

// refusalLog counts refusals by script. The zero value is ready.
type refusalLog struct {
	mu    sync.Mutex
	bySHA map[string]refusedScript
}

type refusedScript struct {
	times  int
	warned time.Time
}

// add counts a refusal. It returns the script's total, and whether a warning is due.
func (l *refusalLog) add(sha string, now time.Time) (times int, warn bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bySHA == nil || len(l.bySHA) >= maxRefusedScripts {
		l.bySHA = make(map[string]refusedScript)
	}
	r := l.bySHA[sha]
	r.times++
	warn = r.times >= warnAfterRefusals && now.Sub(r.warned) >= warnInterval
	if warn {
		r.warned = now
	}
	l.bySHA[sha] = r
	return r.times, warn
}

// noteRefusal warns if the error of a failed script is a limit that the script has exceeded repeatedly.
func (s *Server) noteRefusal(sha string, r *kv.Reply) {
	err := kv.ReplyError(r.Str)
	if err != script.ErrTime && err != script.ErrMemory && !strings.Contains(string(err), "(flag --max-") {
		return
	}
	if times, warn := s.refusals.add(sha, time.Now()); warn {
		s.opts.Logger.Warn("a script is refused repeatedly", "topic", "server", "script", sha, "times", times, "error", string(err))
	}
}
