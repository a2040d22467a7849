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
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

const (
	// refusalWait is how long Press waits for an action to fail. A longer action continues in the background.
	refusalWait = 1500 * time.Millisecond
	// maxShowDelay is the time within which the cluster reports a completed action.
	maxShowDelay = 5 * time.Second
	// staleFaultWindow is how long scenes may still begin to show a fault that has already ended.
	staleFaultWindow = 500 * time.Millisecond
)

// action is the effect of a button press that the scene does not show yet.
type action struct {
	text, command string
	undoes        bool               // it undoes another one
	fault         faultinject.Fault  // if it breaks something
	stop          context.CancelFunc // takes a fault of processes back at once

	done chan struct{} // closed when it was carried out; what follows may be read then
	id   string        // of the fault
	at   int64         // when that was, Unix time in ms
}

// isShown reports whether the scene shows the action's result, or should by now. broken is the button's fault in that
// scene.
func (o *action) isShown(broken *summary.FaultRecord, now int64) bool {
	select {
	case <-o.done:
		return (broken == nil) == o.undoes || now > o.at+maxShowDelay.Milliseconds()
	default:
		return broken != nil && !o.undoes
	}
}

// inject injects a button's fault.
func (s *Panel) inject(ctx context.Context, b *faultButton, now *summary.Scene) error {
	quiet := !s.trafficState().On
	if err := s.Traffic(ctx, true); err != nil && b.rule {
		return err // without test clients, no violation could be observed
	}
	line, why := b.line(now, s.opts.Node)
	if leader := s.busiestLeader(now); b.rule && leader != "" {
		line, why = fmt.Sprintf(staleReadFault, leader), ""
	}
	if why != "" {
		return fmt.Errorf("the action is currently unavailable: %s", why)
	}
	line += " for " + faultDuration
	f, err := faultinject.Parse(line)
	if err != nil {
		return err
	}
	lasting, stop := context.WithCancel(s.lifetime)
	o := &action{text: withNodeNames(b.doing, f.Nodes), command: s.commandLine("fault " + line), fault: f, stop: stop}
	return s.runAction(ctx, b.id, o, func() error {
		defer stop()
		if quiet {
			timing.Pause(lasting, time.Second) // else nobody would notice it
		}
		if lasting.Err() != nil {
			return nil // it was taken back
		}
		return s.runFault(lasting, o)
	})
}

// runFault performs an action. This program undoes a process fault itself, and waits for that.
func (s *Panel) runFault(ctx context.Context, o *action) error {
	if o.fault.OfProcess() && s.opts.DetachedCommand != nil {
		err := runDetached(ctx, s.opts.DetachedCommand(append([]string{"fault"}, strings.Fields(o.fault.String())...)...))
		if ctx.Err() != nil {
			return nil // it was interrupted
		}
		return err
	}
	st, err := s.opts.Cluster.InjectFault(ctx, o.fault, false)
	o.id = st.ID
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return nil // it was taken back before anything was done
	}
	return err
}

// runDetached runs a command that outlives this process. If ctx ends first, the command undoes its work. Its errors go
// to an unlinked file, because a pipe would kill it when this process dies.
func runDetached(ctx context.Context, c *exec.Cmd) error {
	said, err := os.CreateTemp("", "raftkv-")
	if err != nil {
		return err
	}
	defer said.Close()
	if err := os.Remove(said.Name()); err != nil {
		return err
	}
	c.Stderr = said
	if err := localcluster.StartDetached(c); err != nil {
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

// cancelAction undoes an action that the cluster has not reported yet.
func (s *Panel) cancelAction(ctx context.Context, b *faultButton, o *action) error {
	if o.undoes {
		return nil // a repeated click asks for the same thing
	}
	if o.fault.OfProcess() {
		o.stop()
	}
	undo := &action{text: withNodeNames(b.undoing, o.fault.Nodes), command: s.commandLine("fault heal"), undoes: true}
	return s.runAction(ctx, b.id, undo, func() error {
		<-o.done
		defer timing.Pause(s.lifetime, staleFaultWindow)
		if o.id == "" || o.fault.OfProcess() {
			return nil // the action has undone its own fault
		}
		return s.endFault(o.id)
	})
}

// heal undoes a fault, or starts a node that died without one.
func (s *Panel) heal(ctx context.Context, b *faultButton, broken *summary.FaultRecord) error {
	o := &action{undoes: true}
	if node, died := strings.CutPrefix(broken.ID, "node "); died {
		o.text, o.command = withNodeNames(b.undoing, []string{node}), s.commandLine("node start "+node)
		return s.runAction(ctx, b.id, o, func() error { return s.start(s.lifetime, node) })
	}
	nodes := []string{broken.Node}
	if f, err := faultinject.Parse(broken.Spec); err == nil {
		nodes = f.Nodes
	}
	o.text, o.command = withNodeNames(b.undoing, nodes), s.commandLine("fault heal "+broken.ID)
	return s.runAction(ctx, b.id, o, func() error {
		return s.endFault(broken.ID)
	})
}

// endFault ends a fault. It is no error if the fault has already expired or been healed.
func (s *Panel) endFault(fault string) error {
	_, err := s.opts.Cluster.Heal(s.lifetime, fault)
	if err == nil {
		return nil
	}
	active, unknown := s.opts.Cluster.Faults(s.lifetime)
	if unknown == nil && !slices.ContainsFunc(active, func(f wire.FaultStatus) bool { return f.ID == fault }) {
		return nil
	}
	return err
}

func (s *Panel) start(ctx context.Context, node string) error {
	for _, o := range operate.ProcessActions() {
		if o.Name == "start" {
			_, err := o.Do(ctx, s.opts.Cluster, node)
			return err
		}
	}
	return fmt.Errorf("cannot start node %s from this web UI: start the node on its host machine", node)
}

// runAction starts a possibly long action, and returns when it has failed or is likely to succeed. The button shows it
// as pending meanwhile.
func (s *Panel) runAction(ctx context.Context, button string, o *action, do func() error) error {
	o.done = make(chan struct{})
	done := make(chan error, 1)
	s.mu.Lock()
	if s.lifetime.Err() != nil { // Close may already be waiting for the background
		s.mu.Unlock()
		return errors.New("the web UI is shutting down")
	}
	s.pending[button], s.lastCommand = o, o.command
	if key := faultKey(o.fault.String()); !o.undoes && key != "" {
		s.injected[key] = button
	}
	s.background.Go(func() {
		err := do()
		o.at = time.Now().UnixMilli()
		close(o.done)
		if err != nil {
			s.mu.Lock()
			if s.pending[button] == o {
				delete(s.pending, button)
			}
			s.mu.Unlock()
		}
		done <- err
	})
	s.mu.Unlock()
	select {
	case err := <-done:
		return err
	case <-time.After(refusalWait):
	case <-ctx.Done():
	}
	return nil
}

// staleReadFault isolates a leader and lets it serve reads without confirming its leadership. Its stale reads are the
// violation that the checker finds soonest.
const staleReadFault = "isolate %s breaking stale-reads"

// busiestLeader returns the node that leads most of the test load's slots. The load can detect violations only on its
// own slots.
func (s *Panel) busiestLeader(now *summary.Scene) (leader string) {
	load := s.currentTraffic()
	if load == nil {
		return ""
	}
	owners := s.watcher.Load().Owners
	counts := make(map[string]int)
	for _, felt := range load.Availability() {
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
