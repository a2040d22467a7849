package controls

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

const (
	// strikeWait is how long Press waits for an order's refusal. What lasts goes on after that.
	strikeWait = 1500 * time.Millisecond
	// shownBy is after what time the cluster tells of an order that was carried out.
	shownBy = 5 * time.Second
	// echo is for how long scenes may begin to show a fault that has ended.
	echo = 500 * time.Millisecond
)

// order is what a press has begun and the scene does not show yet.
type order struct {
	text, command string
	undoes        bool               // it undoes another one
	fault         faultinject.Fault  // if it breaks something
	stop          context.CancelFunc // takes a fault of processes back at once

	done chan struct{} // closed when it was carried out; what follows may be read then
	id   string        // of the fault
	at   int64         // when that was, Unix time in ms
}

// isShown tells whether a scene shows what came of an order, given the fault that the button finds
// in it, or should by now.
func (o *order) isShown(broken *summary.Broken, now int64) bool {
	select {
	case <-o.done:
		return (broken == nil) == o.undoes || now > o.at+shownBy.Milliseconds()
	default:
		return broken != nil && !o.undoes
	}
}

// strike breaks what a button says.
func (s *Stage) strike(ctx context.Context, b *breaker, now *summary.Scene) error {
	quiet := !s.state().On
	if err := s.Traffic(ctx, true); err != nil && b.rule {
		return err // without anybody who asks, nobody is told what is wrong
	}
	line, why := b.line(now)
	if leader := s.busiest(now); b.rule && leader != "" {
		line, why = fmt.Sprintf(brokenRule, leader), ""
	}
	if why != "" {
		return fmt.Errorf("not now: %s", why)
	}
	line += " for " + lasts
	f, err := faultinject.Parse(line)
	if err != nil {
		return err
	}
	lasting, stop := context.WithCancel(s.lasting)
	o := &order{text: named(b.doing, f.Nodes), command: s.commandLine("fault " + line), fault: f, stop: stop}
	return s.carryOut(ctx, b.id, o, func() error {
		defer stop()
		if quiet {
			timing.Pause(lasting, time.Second) // else nobody would notice it
		}
		if lasting.Err() != nil {
			return nil // it was taken back
		}
		return s.breakIt(lasting, o)
	})
}

// breakIt carries an order out. A fault of processes is undone by this program, which waits for it.
func (s *Stage) breakIt(ctx context.Context, o *order) error {
	if o.fault.OfProcess() && s.opts.Apart != nil {
		err := apart(ctx, s.opts.Apart(append([]string{"fault"}, strings.Fields(o.fault.String())...)...))
		if ctx.Err() != nil {
			return nil // it was interrupted
		}
		return err
	}
	st, err := s.opts.Cluster.Break(ctx, o.fault, false)
	o.id = st.ID
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return nil // it was taken back before anything was done
	}
	return err
}

// apart runs a command that outlives this process, unless ctx ends before: then it undoes what it
// has done. What it complains of goes to a file without a name: a pipe would end it with us.
func apart(ctx context.Context, c *exec.Cmd) error {
	said, err := os.CreateTemp("", "raftkv-")
	if err != nil {
		return err
	}
	defer said.Close()
	if err := os.Remove(said.Name()); err != nil {
		return err
	}
	c.Stderr = said
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := c.Start(); err != nil {
		return err
	}
	// One that has ended already needs no signal.
	defer context.AfterFunc(ctx, func() { _ = c.Process.Signal(os.Interrupt) })()
	if err := c.Wait(); err != nil {
		text := make([]byte, 4096)
		n, _ := said.ReadAt(text, 0) // what is there
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(text[:n])))
	}
	return nil
}

// takeBack undoes an order of which the cluster has not told yet.
func (s *Stage) takeBack(ctx context.Context, b *breaker, o *order) error {
	if o.undoes {
		return nil // whoever clicks again wants nothing else
	}
	if o.fault.OfProcess() {
		o.stop()
	}
	undo := &order{text: named(b.undoing, o.fault.Nodes), command: s.commandLine("fault heal"), undoes: true}
	return s.carryOut(ctx, b.id, undo, func() error {
		<-o.done
		defer timing.Pause(s.lasting, echo)
		if o.id == "" || o.fault.OfProcess() {
			return nil // who broke it has undone it
		}
		return s.end(o.id)
	})
}

// heal undoes a fault, or starts a node that died without one.
func (s *Stage) heal(ctx context.Context, b *breaker, broken *summary.Broken) error {
	o := &order{undoes: true}
	if node, died := strings.CutPrefix(broken.ID, "node "); died {
		o.text, o.command = named(b.undoing, []string{node}), s.commandLine("node start "+node)
		return s.carryOut(ctx, b.id, o, func() error { return s.start(s.lasting, node) })
	}
	nodes := []string{broken.Node}
	if f, err := faultinject.Parse(broken.Fault); err == nil {
		nodes = f.Nodes
	}
	o.text, o.command = named(b.undoing, nodes), s.commandLine("fault heal "+broken.ID)
	return s.carryOut(ctx, b.id, o, func() error {
		return s.end(broken.ID)
	})
}

// end ends a fault, which may have ended already: its time is over, or somebody else was quicker.
func (s *Stage) end(fault string) error {
	_, err := s.opts.Cluster.Heal(s.lasting, fault)
	if err == nil {
		return nil
	}
	active, unknown := s.opts.Cluster.Faults(s.lasting)
	if unknown == nil && !slices.ContainsFunc(active, func(f wire.FaultStatus) bool { return f.ID == fault }) {
		return nil
	}
	return err
}

func (s *Stage) start(ctx context.Context, node string) error {
	for _, o := range operate.ProcessOrders() {
		if o.Name == "start" {
			_, err := o.Do(ctx, s.opts.Cluster, node)
			return err
		}
	}
	return fmt.Errorf("%s cannot be started from here", node)
}

// carryOut does something that may take long, and returns when it has failed or is likely to
// succeed. Meanwhile the button says what is done.
func (s *Stage) carryOut(ctx context.Context, button string, o *order, do func() error) error {
	o.done = make(chan struct{})
	s.mu.Lock()
	s.doing[button], s.order = o, o.command
	s.mu.Unlock()
	done := make(chan error, 1)
	s.orders.Go(func() {
		err := do()
		o.at = time.Now().UnixMilli()
		close(o.done)
		if err != nil {
			s.mu.Lock()
			if s.doing[button] == o {
				delete(s.doing, button)
			}
			s.mu.Unlock()
		}
		done <- err
	})
	select {
	case err := <-done:
		return err
	case <-time.After(strikeWait):
	case <-ctx.Done():
	}
	return nil
}

// hotButton lets half of the traffic go to one key. It must be called with mu held.
func (s *Stage) hotButton() summary.Button {
	b := summary.Button{ID: "hot", Text: "Make a hot spot", Hint: "half of all load on one key", Doing: "Heating one key …", Command: s.commandLine("bench --dist zipf --zipf 2")}
	if s.hot > 0 {
		b.On, b.UntilMS, b.Text, b.Hint, b.Doing = true, s.hot, "Spread the load", "half of it goes to one key", "Spreading the load …"
	}
	return b
}

func (s *Stage) pressHot(ctx context.Context) error {
	if _, err := s.load(); err != nil {
		return err
	}
	s.mu.Lock()
	s.tried = true
	s.heat(time.Now().UnixMilli(), s.hot == 0)
	s.order = s.commandLine("bench --dist zipf --zipf 2")
	s.mu.Unlock()
	return s.Traffic(ctx, true)
}

// heat begins or ends a hot spot. It must be called with mu held, once there is traffic.
func (s *Stage) heat(now int64, on bool) {
	s.traffic.Hot(on)
	if s.hot = 0; on {
		s.hot = now + hotFor.Milliseconds()
		s.heats = append(s.heats, summary.Broken{ID: fmt.Sprintf("hot %d", now), Text: "hot spot", FromMS: now, UntilMS: s.hot})
	} else if n := len(s.heats); n > 0 {
		s.heats[n-1].ToMS = now
	}
}

// tellHeat adds hot spots to a scene: the watcher does not know that they are made on purpose. It
// must be called with mu held.
func (s *Stage) tellHeat(now *summary.Scene) {
	const memory = 10 * time.Minute
	s.heats = slices.DeleteFunc(s.heats, func(b summary.Broken) bool { return b.ToMS > 0 && b.ToMS < now.AtMS-memory.Milliseconds() })
	now.Broken = append(slices.Clone(now.Broken), s.heats...)
	if s.hot > 0 && now.Say.Mood == summary.AllWell {
		now.Say.Text, now.Say.More = "Half of all requests want one key. The cluster spreads the rest.", strings.TrimSpace(now.Say.Text+" "+now.Say.More)
	}
}

// hotFor is how long a hot spot stays, if nobody undoes it.
const hotFor = 40 * time.Second

// brokenRule is a leader that is cut off and answers from what it had, without asking whether it
// still leads: clients that ask it are told old values, which shows soonest of all.
const brokenRule = "isolate %s breaking stale-reads"

// busiest returns who leads most of the slots that the traffic uses: only there it can see what
// is wrong.
func (s *Stage) busiest(now *summary.Scene) (leader string) {
	load := s.loaded()
	if load == nil {
		return ""
	}
	owners := s.watcher.Load().Owners
	counts := make(map[string]int)
	for _, felt := range load.Felt() {
		for _, o := range owners {
			if o.From <= felt.Slot && felt.Slot <= o.To {
				counts[now.Leader(o.Group)]++
			}
		}
	}
	delete(counts, "")
	for _, id := range slices.Sorted(maps.Keys(counts)) {
		if leader == "" || counts[id] > counts[leader] {
			leader = id
		}
	}
	return leader
}
