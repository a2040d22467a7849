package faultinject

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
)

// Filter selects the commands that a fault of clients hits. An empty field selects all.
type Filter struct {
	Commands    []string // in lower case; none: all commands that have keys
	Key, Client string   // glob patterns for any of the command's keys, and for the name of CLIENT SETNAME
	OneShot     bool     // the fault ends with the first command that it hits, on whichever node
}

// OfClients reports whether the fault acts on the connections of Redis clients.
func (f *Fault) OfClients() bool {
	switch f.Kind {
	case LoseReply, DelayReply, Uncertain, LoseRequest, UncertainLost:
		return true
	}
	return false
}

// onlyWrites reports whether the fault spares reads, which never end with UNCERTAIN.
func (f *Fault) onlyWrites() bool { return f.Kind == Uncertain || f.Kind == UncertainLost }

func mayWrite(spec *command.Spec) bool {
	return spec.Write() || spec.Scripts() && !spec.Reads() || spec.Name == "exec" || spec.Name == command.Once
}

// parseFilter reads the words of a fault of clients that are no options: the delay, commands and a percentage.
func (f *Fault) parseFilter(form *form, words []string) (err error) {
	if form.value == aDelayAndFilter {
		if len(words) == 0 {
			return errors.New("its time is missing")
		}
		if f.Time, err = parseTime(words[0]); err != nil {
			return err
		}
		words = words[1:]
	}
	for _, word := range words {
		switch {
		case strings.HasSuffix(word, "%"):
			f.Chance, err = parsePercent(word)
		case f.Commands != nil:
			err = fmt.Errorf("%q is one word too many: join commands with commas, and write a key as \"key %s\"", word, word)
		default:
			err = f.parseCommands(word)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *Fault) parseCommands(list string) error {
	for name := range strings.SplitSeq(list, ",") {
		switch spec := command.Lookup([]byte(name)); {
		case spec == nil:
			return fmt.Errorf("%q is no Redis command", name)
		case spec.Name == "raftkv.fault" || spec.Name == "client" || strings.HasSuffix(spec.Name, "subscribe"):
			return fmt.Errorf("%s is exempt from faults", name)
		case f.onlyWrites() && !mayWrite(spec):
			return fmt.Errorf("only writes can be uncertain, and %s is none", name)
		default:
			f.Commands = append(f.Commands, spec.Name)
		}
	}
	return nil
}

func parsePattern(word string) (string, error) {
	if fields := strings.Fields(word); len(fields) != 1 || fields[0] != word {
		return "", errors.New("want a pattern without spaces; ? matches one")
	}
	return word, nil
}

// filterText is the inverse of parseFilter, with the options of a filter.
func (f *Fault) filterText() string {
	var words []string
	add := func(wanted bool, more ...string) {
		if wanted {
			words = append(words, more...)
		}
	}
	add(f.Time > 0, timeText(f.Time))
	add(f.Commands != nil, strings.ToUpper(strings.Join(f.Commands, ",")))
	add(f.Key != "", "key", f.Key)
	add(f.Client != "", "client", f.Client)
	add(f.Chance > 0, percentText(f.Chance))
	add(f.OneShot, "once")
	return strings.Join(words, " ")
}

// Request is a client's command as faults see it.
type Request struct {
	Client  string
	Command command.Parsed
	Queued  []command.Parsed // of an EXEC: a filter that selects one of them selects the EXEC
}

func (f *Fault) selects(r *Request) bool {
	if f.Client != "" && !command.Match([]byte(f.Client), []byte(r.Client)) {
		return false
	}
	return slices.ContainsFunc(append([]command.Parsed{r.Command}, r.Queued...), func(cmd command.Parsed) bool {
		named := func(spec *command.Spec) bool { return slices.Contains(f.Commands, spec.Name) }
		inner := cmd.Unwrap().Spec
		switch {
		case f.onlyWrites() && !mayWrite(inner), f.Commands == nil && !inner.OnKeys():
			return false
		case f.Commands != nil && !named(cmd.Spec) && !named(inner) && !named(r.Command.Spec):
			return false
		}
		return f.Key == "" || slices.ContainsFunc(cmd.TouchedKeys(), func(key []byte) bool {
			return command.Match([]byte(f.Key), database.Name(key))
		})
	})
}

// AffectsClients reports whether commands must pass Select. It does not block.
func (s *Set) AffectsClients() bool { return s.clients.Load() != nil || s.held.Load() != nil }

// HoldClients makes Select wait until release is called. A node that has confirmed its own kill or pause must not
// execute the client's next command before the signal arrives.
func (s *Set) HoldClients() (release func()) {
	released := make(chan struct{})
	s.held.Store(&released)
	return func() {
		s.held.CompareAndSwap(&released, nil)
		close(released)
	}
}

// Select returns the oldest fault that selects a request, or nil. It waits while clients are held, or until ctx ends.
func (s *Set) Select(ctx context.Context, r *Request) *Hit {
	if released := s.held.Load(); released != nil {
		select {
		case <-*released:
		case <-ctx.Done():
		}
	}
	faults := s.clients.Load()
	if faults == nil {
		return nil
	}
	for _, a := range *faults {
		if a.fault.selects(r) && a.draws() {
			return &Hit{Kind: a.fault.Kind, set: s, fault: a}
		}
	}
	return nil
}

// draws decides whether a fault with a percentage hits this time.
func (a *active) draws() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.fault.Chance == 0 || a.chance.Float64() < a.fault.Chance
}

// Hit is a fault that has selected a command.
type Hit struct {
	Kind  Kind
	set   *Set
	fault *active
}

// Claim reports whether the fault takes effect. Of all commands that a one-shot fault selects, only one gets true. It
// may wait for other nodes.
func (h *Hit) Claim() bool {
	switch claim := h.set.opts.Claim; {
	case !h.fault.fault.OneShot:
		return true
	case claim != nil:
		return claim(h.fault.id)
	}
	return h.set.Spend(h.fault.id)
}

// Spend ends a one-shot fault on this node, and reports whether it was active.
func (s *Set) Spend(id string) bool {
	s.mu.Lock()
	s.healed[id] = time.Now() // its order may still be on the way
	s.mu.Unlock()
	return s.end(id, "it has happened once")
}

// Delay waits for the time of a DelayReply, or until ctx ends or the fault is healed.
func (h *Hit) Delay(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !h.fault.fault.OneShot { // Claim has ended that one already
		defer context.AfterFunc(h.fault.ctx, cancel)()
	}
	timing.Pause(ctx, h.fault.fault.Time)
}
