package faultinject

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/replication/transport"
)

var _ transport.Faults = (*Set)(nil)

// messageKinds lists the kinds that Hold and Discard select. "all" stands for each of them.
var messageKinds = []transport.Message{
	transport.Entries, transport.NewEntries, transport.Heartbeats, transport.PreVotes, transport.Votes, transport.Handovers,
	transport.Snapshots, AllMessages,
}

// AllMessages selects all kinds of requests.
const AllMessages transport.Message = "all"

// OfMessages reports whether the fault selects Raft's requests.
func (f *Fault) OfMessages() bool { return f.form().family == messageFault }

// parseMessages reads "KIND[,KIND...] [from NODES] [to NODES]". Senders and receivers are the fault's Sides.
func (f *Fault) parseMessages(words []string) error {
	if len(words) == 0 {
		return errors.New("missing message kind: choose from " + joinKinds(messageKinds, ", "))
	}
	for name := range strings.SplitSeq(strings.ToLower(words[0]), ",") {
		if !slices.Contains(messageKinds, transport.Message(name)) {
			return fmt.Errorf("unknown message kind %q (choose from %s)", name, joinKinds(messageKinds, ", "))
		}
		f.Messages = append(f.Messages, transport.Message(name))
	}
	for words = words[1:]; len(words) > 0; words = words[2:] {
		side := slices.Index([]string{"from", "to"}, strings.ToLower(words[0]))
		if side < 0 || len(words) == 1 {
			return fmt.Errorf("syntax error at %q: expected \"from NODE\" or \"to NODE\"", words[0])
		}
		var err error
		if f.Sides[side], err = parseNodes(strings.Split(words[1], ",")); err != nil {
			return err
		}
	}
	return nil
}

func (f *Fault) messagesText() string {
	text := joinKinds(f.Messages, ",")
	for side, word := range []string{" from ", " to "} {
		if len(f.Sides[side]) > 0 {
			text += word + strings.Join(f.Sides[side], ",")
		}
	}
	return text
}

func joinKinds(kinds []transport.Message, separator string) string {
	names := make([]string, len(kinds))
	for i, kind := range kinds {
		names[i] = string(kind)
	}
	return strings.Join(names, separator)
}

func (f *Fault) selectsMessage(m transport.Message, from, to string, group uint32) bool {
	among := func(nodes []string, node string) bool { return len(nodes) == 0 || slices.Contains(nodes, node) }
	covers := func(kind transport.Message) bool {
		return kind == m || kind == AllMessages || kind == transport.Entries && m == transport.NewEntries
	}
	return f.ofGroup(group) && among(f.Sides[0], from) && among(f.Sides[1], to) && slices.ContainsFunc(f.Messages, covers)
}

func (f *Fault) ofGroup(group uint32) bool { return f.Group == nil || *f.Group == group }

// AffectsMessages implements transport.Faults.
func (s *Set) AffectsMessages() bool { return s.messages.Load() != nil }

// Intercept implements transport.Faults. Discard wins over Hold.
func (s *Set) Intercept(m transport.Message, from string, group uint32) (discard bool, released <-chan struct{}) {
	faults := s.messages.Load()
	if faults == nil {
		return false, nil
	}
	for _, a := range *faults {
		if !a.fault.selectsMessage(m, from, s.opts.Node, group) || a.ctx.Err() != nil {
			continue
		}
		switch a.fault.Kind {
		case Discard:
			return true, nil
		case Hold:
			released = a.ctx.Done()
		}
	}
	return false, released
}

// scriptedLingers covers Raft's backoff, which outlasts a fault of messages by up to 10 s.
const scriptedLingers = 15 * time.Second

// Scripted reports whether the latest fault of messages was Order.Scripted, until shortly after the last one has ended.
func (s *Set) Scripted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	lasts := slices.ContainsFunc(s.faults, func(a *active) bool { return a.fault.OfMessages() })
	return s.scripted.Load() && (lasts || time.Since(s.messagesEnded) < scriptedLingers)
}
