//go:build long

package locks

import (
	"fmt"
	"syscall"
	"testing"

	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// children are scripts whose work is a child. %s is the argument of workScript.
var children = map[string]string{
	"child":         "sh work.sh %s; true",
	"own group":     "set -m; sh work.sh %s & wait",
	"own session":   "setsid sh work.sh %s; true",
	"under timeout": "timeout 1000 sh work.sh %s; true",
}

// withAndWithoutTerminal runs two parallel subtests.
func withAndWithoutTerminal(t *testing.T, name string, test func(j *job, terminal bool)) {
	for _, terminal := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s/terminal=%v", name, terminal), func(t *testing.T) {
			j := newJob(t)
			t.Parallel()
			test(j, terminal)
		})
	}
}

// settle waits for a renewal. Without adoption of orphans, a child in another group must have been seen before its parent dies.
func (j *job) settle() {
	first := j.leaseEnd()
	for range 2 {
		cluster.Eventually(j.t, "a renewal", func() error {
			if end := j.leaseEnd(); end != first {
				first = end
				return nil
			}
			return fmt.Errorf("the lease ends at %d", first)
		})
	}
}

func TestWorkEndsAfterASignal(t *testing.T) {
	for name, script := range children {
		for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT} {
			withAndWithoutTerminal(t, name+"/"+s.String(), func(j *job, terminal bool) {
				j.must(syscall.Kill(j.startCommand(terminal, "$LOCK", fmt.Sprintf(script, "")), s))
				j.wantNextHolderAlone()
				if !terminal || s != syscall.SIGINT { // then raftkv dies by the signal, and the shell abandons its script
					j.sees("exit code 143.")
				}
			})
		}
	}
}

func TestWorkThatNeedsTimeKeepsTheLock(t *testing.T) {
	withAndWithoutTerminal(t, "raftkv is signalled", func(j *job, terminal bool) {
		j.must(syscall.Kill(j.startCommand(terminal, "$LOCK", "setsid sh work.sh stubborn; true"), syscall.SIGTERM))
		j.wantRenewals()
		j.sees("waiting for the command's processes to end")
		j.finishWork()
		j.sees("exit code 143.")
	})
	withAndWithoutTerminal(t, "the script exits on the signal", func(j *job, terminal bool) {
		j.must(syscall.Kill(j.startCommand(terminal, "$LOCK", "trap 'exit 7' TERM; sh work.sh stubborn & wait"), syscall.SIGTERM))
		j.wantRenewals()
		j.finishWork()
		j.sees("exit code 7.")
	})
	withAndWithoutTerminal(t, "the script is killed", func(j *job, terminal bool) {
		j.startCommand(terminal, "$LOCK", "sh work.sh stubborn & until [ -e work.pid ]; do :; done; kill -9 $$")
		j.wantRenewals()
		j.finishWork()
		j.sees("exit code 137.")
	})
}

func TestWorkEndsIfRaftkvCannotAct(t *testing.T) {
	for name, script := range children {
		for event, send := range map[string]func(raftkv int) error{
			"killed":        func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) },
			"group killed":  func(pid int) error { return syscall.Kill(-pid, syscall.SIGKILL) },
			"stopped":       func(pid int) error { return syscall.Kill(pid, syscall.SIGSTOP) },
			"group stopped": func(pid int) error { return syscall.Kill(-pid, syscall.SIGSTOP) },
		} {
			withAndWithoutTerminal(t, name+"/"+event, func(j *job, terminal bool) {
				raftkv := j.startCommand(terminal, "$LOCK", fmt.Sprintf(script, "stubborn"))
				j.settle()
				j.must(send(raftkv))
				j.wantNextHolderAlone()
				if event == "stopped" || event == "group stopped" {
					j.must(syscall.Kill(-raftkv, syscall.SIGCONT))
					j.sees("was lost, and the command was ended")
				}
			})
		}
	}
}

func TestWorkEndsIfTheLockIsLost(t *testing.T) {
	for name, script := range children {
		withAndWithoutTerminal(t, name, func(j *job, terminal bool) {
			j.startCommand(terminal, "$LOCK", fmt.Sprintf(script, "stubborn"))
			_, err := j.client.Do(cluster.Patient(j.t), "DEL", client.LockKey(j.lockName()))
			j.must(err)
			j.sees("was lost, and the command was ended")
			if j.working() {
				j.t.Error("the work still runs")
			}
			j.sees("exit code 1.")
		})
	}
}

func TestWorkEndsIfItsScriptOrGuardIsKilled(t *testing.T) {
	for name, script := range children {
		withAndWithoutTerminal(t, "script/"+name, func(j *job, terminal bool) {
			j.startCommand(terminal, "$LOCK", fmt.Sprintf(script, ""))
			j.settle()
			j.must(syscall.Kill(j.pid("job.pid"), syscall.SIGKILL))
			j.wantNextHolderAlone()
			j.sees("exit code 137.")
		})
	}
	withAndWithoutTerminal(t, "guard", func(j *job, terminal bool) {
		j.startCommand(terminal, "$LOCK", "sh work.sh stubborn; true")
		j.must(syscall.Kill(j.pid("parent.pid"), syscall.SIGKILL))
		j.wantNextHolderAlone()
		j.sees("exit code 1.")
	})
}

func TestWorkInTheBackgroundOutlivesANormalExit(t *testing.T) {
	withAndWithoutTerminal(t, "exit 3", func(j *job, terminal bool) {
		j.start(terminal, `$LOCK sh -c 'sh work.sh & until [ -e work.pid ]; do sleep 0.1; done; exit 3'; echo "exit code $?."; sleep 1000`)
		j.sees("exit code 3.")
		if j.leaseEnd() != 0 || !j.working() {
			j.t.Errorf("the lease ends at %d; the background process runs: %v", j.leaseEnd(), j.working())
		}
	})
}

func TestWorkEndsWithElect(t *testing.T) {
	for target, s := range map[string]syscall.Signal{"raftkv": syscall.SIGQUIT, "the command's parent": syscall.SIGTERM} {
		withAndWithoutTerminal(t, s.String(), func(j *job, terminal bool) {
			pid := j.startCommand(terminal, "$ELECT", "sh work.sh; true")
			if target != "raftkv" {
				pid = j.pid("parent.pid")
			}
			j.must(syscall.Kill(pid, s))
			j.wantNextHolderAlone()
			j.sees("exit code 0.")
		})
	}
}
