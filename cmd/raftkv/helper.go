package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/node"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// A helper is a process that must outlive its parent. It runs in a session of its own, and acts when its standard input
// ends: when the parent closes the pipe, or dies.
//
//	helper destroy DIR     deletes the cluster of `raftkv exec`
//	helper stop DIR        stops it, and keeps its folder
//	helper fault DIR LINE  carries out a fault for a node or for kvtest, and undoes one of processes after its time
func newHelper() *cobra.Command {
	return &cobra.Command{
		Use:     "helper ACTION DIR [LINE]",
		Short:   "Act on a local cluster when standard input ends; for raftkv's own use",
		Example: "  raftkv helper stop FOLDER",
		Hidden:  true,
		Args:    rangeArgs(2, 3, "ACTION DIR [LINE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // the reader of the output may be dead

			// A CI job that is cancelled signals all its processes, and the cleanup must still run.
			handleSignals(cmd.Context())
			local := &localCluster{data: args[1]}
			switch {
			case args[0] == "fault" && len(args) == 3:
				return helpWithFault(cmd, local, args[2])
			case args[0] != "destroy" && args[0] != "stop":
				return misuse{fmt.Errorf("unknown action %q: expected fault, stop or destroy", args[0])}
			case !local.begun(): // never delete another kind of folder
				return fmt.Errorf("%s: %w", local.data, localcluster.ErrNoCluster)
			}
			c, err := local.open("")
			if err != nil {
				return err
			}
			if !c.Temporary() {
				return fmt.Errorf("cannot clean up the cluster in %s: it is not temporary; stop it with `%s down`", local.data, program())
			}
			_, _ = io.Copy(io.Discard, cmd.InOrStdin())
			return endCluster(c, args[0] == "stop")
		},
	}
}

func endCluster(c *localcluster.Cluster, keep bool) error {
	if !keep {
		return c.Destroy()
	}
	_, err := c.Stop(operate.StopGrace)
	return err
}

// helperCommand returns a helper for localcluster.StartDetached, and the pipe to its standard input.
func helperCommand(password string, words ...string) (*exec.Cmd, io.Closer, error) {
	c := command(password, append([]string{"helper", "--"}, words...)...)
	trigger, err := c.StdinPipe()
	return c, trigger, err
}

// faultReport is a line of the output of `helper fault`. The first comes just before the fault kills or pauses processes, the
// second when it is in effect. A rolling restart has only the second. Faults that the nodes carry out have no lines, unless they fail.
type faultReport struct {
	Status wire.FaultStatus `json:"status"`
	Error  string           `json:"error,omitempty"`
}

func helpWithFault(cmd *cobra.Command, local *localCluster, line string) error {
	report := func(r faultReport) { _ = json.NewEncoder(cmd.OutOrStdout()).Encode(r) }
	var f faultinject.Fault
	c, err := local.target(os.Getenv(passwordVariable))
	if err == nil { // an earlier fault may keep all nodes down for a time
		err = operate.Await(cmd.Context(), time.Minute, "a node that knows the cluster", func(ctx context.Context) (bool, error) {
			m := new(shard.Map)
			_, err := c.Fetch(ctx, "/v1/map", m)
			return len(m.Nodes) > 0 || err != nil && !errors.Is(err, operate.ErrNoAnswer), err
		})
	}
	if err == nil {
		f, err = c.ParseFault(cmd.Context(), strings.Fields(line))
	}
	if err == nil {
		err = c.Local.SetRevival(localcluster.ReviveOnce)
	}
	if err == nil {
		var noted faultReport
		c.ForNode = true
		c.Noted = func(st wire.FaultStatus) { noted.Status = st }
		c.BeforeStrike = func() {
			report(noted)
			awaitEOF(cmd.InOrStdin(), replyTimeout)
		}
		c.AfterStrike = func() { report(faultReport{}) }
		_, err = c.InjectFault(cmd.Context(), f, false)
	}
	if err != nil {
		report(faultReport{Error: err.Error()})
	}
	return err
}

// replyTimeout bounds the wait for a node to answer its client before a fault. The node may be paused, and the command that resumes
// it needs the lock that the helper holds.
const replyTimeout = 3 * time.Second

// awaitEOF waits until the input ends, or for the timeout. Then the read stays blocked until the process exits, because a read of
// standard input cannot be interrupted.
func awaitEOF(input io.Reader, timeout time.Duration) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, input)
	}()
	select {
	case <-ended:
	case <-time.After(timeout):
	}
}

// target returns a handle on the cluster that reports no progress.
func (l *localCluster) target(password string) (*operate.Target, error) {
	c, err := l.open(password)
	return &operate.Target{Addrs: l.addrs, Web: l.web(), Local: c, Password: password, Command: l.command, Progress: func(string) {}}, err
}

// siblings are the processes of the local cluster that a node belongs to.
type siblings struct {
	localCluster
	config *node.Config
}

var _ faultcontrol.Processes = (*siblings)(nil)

func (s *siblings) Prepare(_ context.Context, f faultinject.Fault) (wire.FaultStatus, func() error, error) {
	helper, trigger, err := helperCommand(s.config.Passwords.Newest(), "fault", s.data, f.String())
	if err != nil {
		return wire.FaultStatus{}, nil, err
	}
	output, err := helper.StdoutPipe()
	if err == nil {
		err = localcluster.StartDetached(helper)
	}
	if err != nil {
		return wire.FaultStatus{}, nil, err
	}
	reap := func() { go helper.Wait() } //nolint:errcheck // it may outlive the node, and has reported its errors
	reports := json.NewDecoder(output)
	next := func() (r faultReport, err error) {
		if err = reports.Decode(&r); err != nil {
			err = fmt.Errorf("the helper process for the fault %q has exited: %w", f, err)
		} else if r.Error != "" {
			err = errors.New(strings.TrimSpace(r.Error))
		}
		return r, err
	}
	noted, err := next()
	if err != nil {
		reap()
		return noted.Status, nil, err
	}
	return noted.Status, func() error {
		defer reap()
		trigger.Close()
		_, err := next()
		return err
	}, nil
}

func (s *siblings) Revives() bool {
	c, err := s.open("")
	return err == nil && c.Revives()
}

func (s *siblings) Heal(ctx context.Context, id string) ([]string, error) {
	c, err := s.target(s.config.Passwords.Newest())
	if err != nil {
		return nil, err
	}
	healed, err := c.Heal(ctx, id)
	if err == nil && id == "" {
		err = c.Local.SetRevival(localcluster.NoRevival)
	}
	return healed.Healed, err
}
