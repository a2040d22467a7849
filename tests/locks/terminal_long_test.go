//go:build long

package locks

import (
	"strings"
	"testing"
)

const (
	ctrlC = "\x03"
	ctrlZ = "\x1a"
)

func TestTerminalIsReadByTheCommand(t *testing.T) {
	for name, line := range map[string]string{
		"standard input":        `$LOCK sh -c 'echo asking; read a; echo "got $a"'`,
		"prompt behind a pipe":  `true | $LOCK sh -c 'echo asking; read a </dev/tty; echo "got $a"'`,
		"without job control":   `set +m; $LOCK sh -c 'echo asking; read a; echo "got $a"'`,
		"by the caller, later":  `set +m; $LOCK true; echo asking; read a; echo "got $a"`,
		"in the background, fg": `$LOCK sh -c 'read a; echo "got $a"' & until [ -n "$(jobs -s)" ]; do sleep 0.1; done; echo asking; fg`,
	} {
		t.Run(name, func(t *testing.T) {
			j := newJob(t)
			j.start(true, "set -m; "+line+`; echo "exit code $?."`)
			j.sees("asking")
			j.press("yes\n")
			j.sees("got yes")
			j.sees("exit code 0.")
		})
	}
}

func TestTerminalCtrlZHasNoEffect(t *testing.T) {
	j := newJob(t)
	j.startCommand(true, "$LOCK", `sh work.sh & read a; echo "got $a"; wait`)
	j.press(ctrlZ)
	j.wantRenewals()
	j.press("yes\n")
	j.sees("got yes")
	j.finishWork()
	j.sees("exit code 0.")
}

// A pager does that at Ctrl-Z, also as a child of the command.
func TestCommandThatSuspendsItselfGoesOn(t *testing.T) {
	withAndWithoutTerminal(t, "SIGSTOP", func(j *job, terminal bool) {
		j.start(terminal, `$LOCK sh -c 'sleep 1 & kill -STOP $! $$; wait; exit 3'; echo "exit code $?."`)
		j.sees("exit code 3.")
	})
}

func TestTerminalCtrlCEndsElect(t *testing.T) {
	j := newJob(t)
	j.startCommand(true, "$ELECT", "sh work.sh & wait") // a background process ignores SIGINT
	j.press(ctrlC)
	j.wantNextHolderAlone()
	j.sees("exit code 0.")
}

func TestTerminalCtrlCKeepsTheLockForChildren(t *testing.T) {
	j := newJob(t)
	j.startCommand(true, "$LOCK", "trap 'exit 5' INT TERM; sh work.sh stubborn & wait")
	j.press(ctrlC)
	j.wantRenewals()
	j.finishWork()
	j.sees("exit code 5.")
}

// The child stands for the cleanup of a script's trap, which begins at the same moment as raftkv reacts.
func TestTerminalCtrlCLetsAScriptCleanUp(t *testing.T) {
	j := newJob(t)
	j.startCommand(true, "$LOCK", "trap : INT TERM; sh work.sh & until wait; do :; done; exit 5")
	j.press(ctrlC)
	j.wantRenewals()
	j.finishWork()
	j.sees("exit code 5.")
}

func TestTerminalCtrlCEndsACallingLoop(t *testing.T) {
	for _, shell := range []string{"sh", "bash"} {
		t.Run(shell, func(t *testing.T) {
			j := newJob(t)
			j.start(true, `trap : INT; `+shell+` -c 'for i in 1 2; do $LOCK sh work.sh; echo went on; rm -f wanted; done'; echo "exit code $?."`)
			j.pid("work.pid")
			j.press(ctrlC)
			j.sees("exit code")
			if strings.Contains(j.printed(), "went on") {
				t.Error("the loop went on")
			}
		})
	}
}

func TestTerminalIsSharedWithAPager(t *testing.T) {
	j := newJob(t)
	j.start(true, `set -m; $LOCK sh -c 'seq -f line%g 500; sh work.sh' | less; echo "exit codes ${PIPESTATUS[*]}."`)
	j.pid("work.pid")
	j.sees("line1")
	j.press("300g") // less reads this while the command runs
	j.sees("line300")
	j.finishWork()
	j.press("q")
	j.sees("exit codes 0 0.")
}

func TestTerminalCtrlCLeavesThePager(t *testing.T) {
	j := newJob(t)
	j.start(true, `trap : INT; $LOCK sh -c 'seq -f line%g 500; sh work.sh & wait' | less; echo "exit codes ${PIPESTATUS[*]}."`)
	j.pid("work.pid")
	j.sees("line1")
	j.press(ctrlC)
	j.wantNextHolderAlone()
	j.press("300g")
	j.sees("line300")
	j.press("q")
	j.sees("exit codes 130 0.")
}
