//go:build long

package locks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

const jobTTL = 4 * time.Second

// workScript stands for the child of a script, such as pg_dump. It keeps a FIFO open, whose end shows that it has died, also if it
// stays a zombie. It works until the file "wanted" is deleted. With the argument "stubborn" it ignores signals.
const workScript = `
[ "$1" != stubborn ] || trap '' TERM INT HUP QUIT
exec 9>alive
echo $$ >work.tmp && mv work.tmp work.pid
while [ -e wanted ]; do sleep 0.1; done
`

// A job is a bash script that calls raftkv, in a session and a folder of its own. In it, $LOCK and $ELECT are raftkv with its
// arguments up to the command, and work.sh is workScript.
type job struct {
	t        *testing.T
	cluster  *cluster.Cluster
	client   *client.Client
	dir      string
	alive    int // the reading end of the FIFO
	keyboard *os.File

	mu     sync.Mutex
	output []byte
}

// newJob must be called before t.Parallel, because cluster.Shared deletes all keys.
func newJob(t *testing.T) *job {
	j := &job{t: t, cluster: cluster.Shared(t), dir: t.TempDir()}
	j.client = j.cluster.GoClient(t)
	j.write("work.sh", workScript)
	j.write("wanted", "")
	j.must(syscall.Mkfifo(j.path("alive"), 0o600))
	var err error
	j.alive, err = syscall.Open(j.path("alive"), syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	j.must(err)
	t.Cleanup(func() { syscall.Close(j.alive) })
	return j
}

func (j *job) must(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatal(err)
	}
}

func (j *job) path(name string) string { return filepath.Join(j.dir, name) }
func (j *job) write(name, text string) { j.must(os.WriteFile(j.path(name), []byte(text), 0o600)) }
func (j *job) lockName() string        { return strings.NewReplacer("/", "-", "$", "").Replace(j.t.Name()) }

// Write collects the job's output.
func (j *job) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.output = append(j.output, p...)
	return len(p), nil
}

func (j *job) printed() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return string(j.output)
}

// start runs a script, and returns its shell.
func (j *job) start(terminal bool, script string) *exec.Cmd {
	shell := exec.Command("bash", "-c", script)
	arguments := fmt.Sprintf("--addr=%s --ttl=%v %s --", j.cluster.At("n1").HTTP, jobTTL, j.lockName())
	raftkv := cluster.Binary(j.t)
	shell.Env = append(os.Environ(), "LOCK="+raftkv+" lock "+arguments, "ELECT="+raftkv+" elect "+arguments, "TERM=xterm", "LESS=")
	shell.Dir, shell.SysProcAttr = j.dir, &syscall.SysProcAttr{Setsid: true, Setctty: terminal}
	ours, theirs, err := os.Pipe()
	j.must(err)
	if terminal {
		ours.Close()
		theirs.Close()
		ours, theirs, err = pty.Open()
		j.must(err)
		j.keyboard, shell.Stdin = ours, theirs
	}
	shell.Stdout, shell.Stderr = theirs, theirs
	j.must(shell.Start())
	theirs.Close()
	var copying sync.WaitGroup
	copying.Go(func() { _, _ = io.Copy(j, ours) })
	j.t.Cleanup(func() {
		j.finishWork()
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
		ours.Close()
		copying.Wait()
		if j.t.Failed() {
			j.t.Logf("the job printed:\n%s", j.printed())
		}
	})
	return shell
}

// startCommand runs a bash script under $LOCK or $ELECT, as an interactive shell would: in a process group of its own. It returns
// raftkv's pid when the work has begun.
func (j *job) startCommand(terminal bool, raftkv, script string) int {
	for _, program := range []string{"setsid", "timeout"} {
		if _, err := exec.LookPath(program); err != nil && runtime.GOOS == "darwin" && strings.HasPrefix(script, program) {
			j.t.Skipf("macOS comes without %s", program)
		}
	}
	j.write("job.sh", "echo $$ >job.pid; echo $PPID >parent.pid\n"+script+"\n")
	// The shell stays, because it would end a stopped job at its exit or exec.
	j.start(terminal, `ulimit -c 0; set -m; trap : INT; `+raftkv+` bash job.sh; echo "exit code $?."; set +m; sleep 1000; exit`)
	j.pid("work.pid")
	holder, err := j.client.LockHolder(cluster.Patient(j.t), j.lockName())
	j.must(err)
	pid, err := strconv.Atoi(strings.Split(holder+":", ":")[1])
	j.must(err)
	return pid
}

// pid waits for a file with a pid.
func (j *job) pid(name string) (pid int) {
	j.t.Helper()
	cluster.Eventually(j.t, name, func() error {
		text, err := os.ReadFile(j.path(name))
		if err == nil {
			pid, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	return pid
}

func (j *job) press(keys string) {
	_, err := io.WriteString(j.keyboard, keys)
	j.must(err)
}

func (j *job) sees(text string) {
	j.t.Helper()
	cluster.Eventually(j.t, fmt.Sprintf("the output %q", text), func() error {
		if !strings.Contains(j.printed(), text) {
			return errors.New("it is missing")
		}
		return nil
	})
}

func (j *job) finishWork() { _ = os.Remove(j.path("wanted")) }

func (j *job) working() bool {
	_, err := syscall.Read(j.alive, make([]byte, 1))
	return errors.Is(err, syscall.EAGAIN)
}

// wantNextHolderAlone takes the lock, and fails if the work still runs at that moment.
func (j *job) wantNextHolderAlone() {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), cluster.Patience)
	defer cancel()
	l, err := j.client.Lock(ctx, j.lockName(), jobTTL)
	j.must(err)
	if j.working() {
		j.t.Error("the first holder's work runs beside the next holder")
	}
	unlock(j.t, l)
}

// leaseEnd returns when the lease ends in Unix ms, or 0 if the lock was released.
func (j *job) leaseEnd() int64 {
	text, _, err := j.client.Get(cluster.Patient(j.t), client.LockKey(j.lockName()))
	j.must(err)
	var lock struct{ Ends int64 }
	j.must(json.Unmarshal([]byte(text), &lock))
	return lock.Ends
}

// wantRenewals waits until the lock has been held for longer than its present lease, with the work still running.
func (j *job) wantRenewals() {
	j.t.Helper()
	first := j.leaseEnd()
	cluster.Eventually(j.t, "the lease is renewed", func() error {
		end := j.leaseEnd()
		if end == 0 || !j.working() {
			j.t.Fatalf("released: %v; the work runs: %v", end == 0, j.working())
		}
		if end < first+jobTTL.Milliseconds() {
			return errors.New("not for long enough")
		}
		return nil
	})
}
