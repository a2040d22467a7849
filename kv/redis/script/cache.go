package script

import (
	"context"
	"errors"
	"sync"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

const (
	errNotBusy kv.ReplyError = "NOTBUSY No scripts in execution right now."
	errKilled  kv.ReplyError = "ERR Script killed by user with SCRIPT KILL..."

	// Limits on the number of cached scripts and on the total size of their texts.
	maxCachedScripts = 1000
	maxCachedBytes   = 16 << 20
)

// Cache is a node's cache of compiled scripts. It also tracks running scripts for SCRIPT KILL. It is safe for
// concurrent use.
type Cache struct {
	generation func() uint64

	mu       sync.Mutex
	seen     uint64             // generation of the cached scripts
	compiled map[string]*Script // by SHA1
	bytes    int                // of their texts
	running  map[*run]struct{}
}

// NewCache returns an empty cache, which is flushed whenever the callback returns a new generation.
func NewCache(era func() uint64) *Cache {
	return &Cache{generation: era, compiled: make(map[string]*Script), running: make(map[*run]struct{})}
}

// Find returns a script that is compiled here, or nil.
func (a *Cache) Find(sha string) *Script {
	era := a.generation()
	a.mu.Lock()
	defer a.mu.Unlock()
	if era != a.seen {
		a.seen, a.bytes = era, 0
		clear(a.compiled)
	}
	return a.compiled[sha]
}

// Len returns how many scripts are compiled here.
func (a *Cache) Len() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.compiled)
}

// Compile makes a script of a text, and keeps it.
func (a *Cache) Compile(text string) (*Script, kv.ReplyError) {
	if s := a.Find(command.ScriptSHA(text)); s != nil {
		return s, ""
	}
	s, err := Compile(text)
	if err != "" {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if known := a.compiled[s.SHA]; known != nil { // another goroutine compiled it first
		return known, ""
	}
	for sha, old := range a.compiled { // random eviction: a miss only costs a recompilation or a resend
		if len(a.compiled) < maxCachedScripts && a.bytes+len(text) <= maxCachedBytes {
			break
		}
		delete(a.compiled, sha)
		a.bytes -= len(old.Text)
	}
	a.compiled[s.SHA] = s
	a.bytes += len(text)
	return s, ""
}

// Run executes a script so that SCRIPT KILL finds it.
func (a *Cache) Run(ctx context.Context, s *Script, keys, args [][]byte, host Host) (Result, error) {
	r := begin(ctx)
	defer r.stop()
	a.mu.Lock()
	a.running[r] = struct{}{}
	a.mu.Unlock()
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.running, r)
	}()
	return r.execute(s, keys, args, host)
}

// Kill ends the script that has run longest.
func (a *Cache) Kill() kv.Reply {
	a.mu.Lock()
	defer a.mu.Unlock()
	var oldest *run
	for r := range a.running {
		if oldest == nil || r.since.Before(oldest.since) {
			oldest = r
		}
	}
	if oldest == nil {
		return errNotBusy.Reply()
	}
	oldest.cancel(errKilled)
	return kv.OK
}

// Interrupted reports whether a run has failed because it was killed, or took too much time or memory.
func Interrupted(err error) bool {
	return errors.Is(err, errKilled) || errors.Is(err, ErrTime) || errors.Is(err, ErrMemory)
}
