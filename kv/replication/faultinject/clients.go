package faultinject

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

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
func (f *Fault) OfClients() bool { return f.form().family == clientFault }

// OfReplies reports whether a fault of clients lets the command execute, and acts on its reply.
func (k Kind) OfReplies() bool { return k == LoseReply || k == DelayReply || k == Uncertain }

// onlyWrites reports whether the fault spares reads, which never end with UNCERTAIN.
func (f *Fault) onlyWrites() bool { return f.Kind == Uncertain || f.Kind == UncertainLost }

func mayWrite(spec *command.Spec) bool {
	return spec.Write() || spec.Scripts() && !spec.Reads() || spec.Name == "exec" || spec.Name == command.Once
}

// parseFilter reads the words of a fault of clients that are no options: the delay, commands and a percentage.
func (f *Fault) parseFilter(form *form, words []string) (err error) {
	if form.value == aDelayAndFilter {
		if len(words) == 0 {
			return errors.New("missing delay: expected a duration such as 100ms")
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
			err = fmt.Errorf("syntax error at %q: separate command names with commas, or write \"key %s\" to match a key", word, word)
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
			return fmt.Errorf("unknown Redis command %q", name)
		case spec.Name == "raftkv.fault" || spec.Name == "client" || strings.HasSuffix(spec.Name, "subscribe"):
			return fmt.Errorf("faults cannot be injected into the %s command", name)
		case f.onlyWrites() && !mayWrite(spec):
			return fmt.Errorf("cannot inject an UNCERTAIN reply into %s: it is not a write command", name)
		default:
			f.Commands = append(f.Commands, spec.Name)
		}
	}
	return nil
}

func parsePattern(word string) (string, error) {
	if fields := strings.Fields(word); len(fields) != 1 || fields[0] != word {
		return "", errors.New("invalid pattern: must not be empty or contain spaces (use ? to match a space)")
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
	Client  string // its name
	Addr    net.Addr
	Command command.Parsed
	Queued  []command.Parsed // of an EXEC: a filter that selects one of them selects the EXEC
}

func (r *Request) commands() []command.Parsed {
	return append([]command.Parsed{r.Command}, r.Queued...)
}

// selects reports whether the filter selects a request, and for which key, if it has any.
func (f *Fault) selects(r *Request) (key []byte, selected bool) {
	if f.Client != "" && !command.Match([]byte(f.Client), []byte(r.Client)) {
		return nil, false
	}
	for _, cmd := range r.commands() {
		named := func(spec *command.Spec) bool { return slices.Contains(f.Commands, spec.Name) }
		inner := cmd.Unwrap().Spec
		switch {
		case f.onlyWrites() && !mayWrite(inner), f.Commands == nil && !inner.OnKeys():
			continue
		case f.Commands != nil && !named(cmd.Spec) && !named(inner) && !named(r.Command.Spec):
			continue
		}
		for _, key := range cmd.TouchedKeys() {
			if f.Key == "" || command.Match([]byte(f.Key), database.Name(key)) {
				return key, true
			}
		}
		selected = selected || f.Key == ""
	}
	return nil, selected
}

func (r *Request) target(key []byte) Target {
	client := r.Client
	if client == "" && r.Addr != nil {
		client = r.Addr.String()
	}
	return Target{strings.ToUpper(r.Command.Spec.Name), string(key[:min(len(key), MaxLoggedName)]), client[:min(len(client), MaxLoggedName)]}
}

// AffectsClients reports whether commands must pass SelectOnArrival and SelectOnReply. It does not block.
func (s *Set) AffectsClients() bool { return s.clients.Load() != nil || s.held.Load() != nil }

// HoldClients makes SelectOnArrival wait until release is called. A node that has confirmed its own kill or pause must not
// execute the client's next command before the signal arrives.
func (s *Set) HoldClients() (release func()) {
	released := make(chan struct{})
	s.held.Store(&released)
	return func() {
		s.held.CompareAndSwap(&released, nil)
		close(released)
	}
}

// SelectOnArrival returns the faults that hit a request (see Hit), or nil. Faults of replies are left to SelectOnReply if
// the command can block. newest is the number of the last fault that was considered. It waits while clients are held,
// or until ctx ends.
func (s *Set) SelectOnArrival(ctx context.Context, r *Request) (hit *Hit, newest uint64) {
	if released := s.held.Load(); released != nil {
		select {
		case <-*released:
		case <-ctx.Done():
		}
	}
	blocking := r.Command.Spec.Waits(r.Command.Args)
	return s.selectAmong(r, func(a *active) bool { return !blocking || !a.fault.Kind.OfReplies() })
}

// SelectOnReply returns the faults of replies that hit a request, or nil. It considers only the faults after the
// one with the given number, so that a percentage is drawn once.
func (s *Set) SelectOnReply(r *Request, after uint64) *Hit {
	hit, _ := s.selectAmong(r, func(a *active) bool { return a.number > after && a.fault.Kind.OfReplies() })
	return hit
}

func (s *Set) selectAmong(r *Request, eligible func(*active) bool) (hit *Hit, newest uint64) {
	faults := s.clients.Load()
	if faults == nil {
		return nil, 0
	}
	var delays *Hit
	for _, a := range *faults {
		newest = a.number
		if !eligible(a) {
			continue
		}
		switch key, selected := a.fault.selects(r); {
		case !selected:
			s.recordUnselected(a, r)
		case hit != nil && a.fault.Kind != DelayReply:
			s.recordMiss(a, r.Command.Spec.Name, "an older fault took it", nil)
		case a.draws():
			drawn := &Hit{Kind: a.fault.Kind, OneShot: a.fault.OneShot, set: s, fault: a, target: r.target(key)}
			if drawn.Kind == DelayReply {
				drawn.Next, delays = delays, drawn
			} else {
				hit = drawn
			}
		default:
			s.recordMiss(a, r.Command.Spec.Name, "spared by chance", nil)
		}
	}
	if hit == nil {
		return delays, newest
	}
	hit.Next = delays
	return hit, newest
}

// draws decides whether a fault with a percentage hits this time.
func (a *active) draws() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.fault.Chance == 0 || a.chance.Float64() < a.fault.Chance
}

// Hit is a fault that has selected a command. A command has one outcome, so only the oldest fault that changes it hits. All delays
// hit too, and follow it in a list.
type Hit struct {
	Kind    Kind
	OneShot bool
	Next    *Hit // a DelayReply, or nil

	set        *Set
	fault      *active
	target     Target
	claimed    time.Time
	healsOfAll uint64 // of the set, when the fault was claimed
}

// Claim reports whether the fault takes effect. Of all commands that a one-shot fault selects, only one gets true. It
// may wait for other nodes.
func (h *Hit) Claim() bool {
	claim := h.set.opts.Claim
	if claim == nil {
		claim = h.set.Spend
	}
	h.claimed, h.healsOfAll = time.Now(), h.set.healsOfAll.Load()
	if h.OneShot && !claim(h.fault.id) {
		return false
	}
	h.set.recordHit(h.fault, h.target)
	return true
}

// Pass leaves the fault for another command, for a reason such as "timed out".
func (h *Hit) Pass(reason string) {
	h.set.recordMiss(h.fault, h.target.Command, reason, nil)
}

// PassOneShots calls Pass for the one-shot faults of a list, which may be nil, and returns the others.
func (h *Hit) PassOneShots(reason string) *Hit {
	if h == nil {
		return nil
	}
	h.Next = h.Next.PassOneShots(reason)
	if !h.OneShot {
		return h
	}
	h.Pass(reason)
	return h.Next
}

// Spend ends a one-shot fault on this node, and reports whether it was active.
func (s *Set) Spend(id string) bool {
	s.mu.Lock()
	s.healed[id] = time.Now() // its order may still be on the way
	s.mu.Unlock()
	return s.end(id, spent)
}

// DelayLeft returns how much longer a claimed DelayReply holds its reply back. That is 0 once the fault is healed.
func (h *Hit) DelayLeft() time.Duration {
	ended := h.fault.ctx.Err() != nil
	if h.OneShot { // Claim has ended it already
		ended = h.set.healsOfAll.Load() > h.healsOfAll
	}
	if ended {
		return 0
	}
	return max(h.fault.fault.Time-time.Since(h.claimed), 0)
}

// HidePatterns returns a text that ends with a fault's line, without the patterns of keys and clients. The line still parses.
func HidePatterns(text string) string {
	words := strings.Split(text, " ")
	from := slices.IndexFunc(words, func(word string) bool { return (&Fault{Kind: Kind(word)}).OfClients() })
	for i := from; from >= 0 && i+1 < len(words); i++ {
		if words[i] == "key" || words[i] == "client" {
			i++
			words[i] = "(hidden)"
		}
	}
	return strings.Join(words, " ")
}
