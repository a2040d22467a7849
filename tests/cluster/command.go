package cluster

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// Run runs raftkv and returns what it prints.
func Run(t testing.TB, args ...string) (string, error) {
	t.Helper()
	return StartCommand(t, args...).Wait()
}

// Must is Run for a command that must succeed.
func Must(t testing.TB, args ...string) string {
	t.Helper()
	out, err := Run(t, args...)
	if err != nil {
		t.Fatalf("raftkv %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// Command is a run of raftkv.
type Command struct {
	cmd   *exec.Cmd
	out   bytes.Buffer
	ended chan struct{}
	err   error
}

// StartCommand starts raftkv. Wait must be called.
func StartCommand(t testing.TB, args ...string) *Command {
	t.Helper()
	c := &Command{cmd: exec.Command(Binary(t), args...), ended: make(chan struct{})}
	c.cmd.Stdout, c.cmd.Stderr = &c.out, &c.out
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(c.ended)
		c.err = c.cmd.Wait()
	}()
	return c
}

// PollUntil waits until the condition holds or the command has ended. An interval of 0 occupies a processor: use it only
// if the window in which the test must kill the process is shorter than a millisecond.
func (c *Command) PollUntil(t testing.TB, interval time.Duration, so func() bool) {
	t.Helper()
	for deadline := time.Now().Add(Patience); !so(); time.Sleep(interval) {
		select {
		case <-c.ended:
			return
		default:
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s does not get so far in %v", c.cmd, Patience)
		}
	}
}

// Kill ends the command, if it has not ended.
func (c *Command) Kill() { _ = c.cmd.Process.Kill() }

// Signal sends the command a signal, if it has not ended.
func (c *Command) Signal(s os.Signal) { _ = c.cmd.Process.Signal(s) }

// Wait returns what the command has printed once it has ended.
func (c *Command) Wait() (string, error) {
	<-c.ended
	return c.out.String(), c.err
}

// RunWithRetries is Must for an idempotent command, which is repeated by the rule of RetryIfStalled.
func RunWithRetries(t testing.TB, args ...string) (out string) {
	t.Helper()
	RetryIfStalled(t, func() (err error) {
		if out, err = Run(t, args...); err != nil {
			return fmt.Errorf("raftkv %s: %w\n%s", strings.Join(args, " "), err, out)
		}
		return nil
	})
	return out
}
