package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/timing"
	"raftkv/kv/ui/controls"
	"raftkv/kv/ui/demo"
)

// demoOptions are the flags of demo.
type demoOptions struct {
	chapter int
	pace    string
	every   time.Duration // parsed from pace
	report  string
	port    int
}

func newDemo() *cobra.Command {
	var o demoOptions
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Break a cluster chapter by chapter, and see what consensus does",
		Long: `Start a cluster in a temporary folder and demonstrate consensus, in the terminal and
in the browser. Each chapter asks you to predict the outcome, then runs the experiment.
Press Enter to continue or Ctrl-C to quit. The cluster is deleted afterwards.

` + chapterList(),
		Example: `  raftkv demo
  raftkv demo --chapter 2
  raftkv demo --pace 8s                        # advance automatically
  raftkv demo --pace auto --report run.html    # run without pauses and save a recording`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if every, err := time.ParseDuration(o.pace); err == nil && every > 0 {
				o.every = every
			} else if o.pace != "enter" && o.pace != "auto" {
				return misuse{fmt.Errorf(`invalid --pace %q: expected "enter", "auto", or a duration such as 8s`, o.pace)}
			}
			if o.chapter < 0 || o.chapter > len(demo.Titles()) {
				return misuse{fmt.Errorf("--chapter %d: must be between 1 and %d", o.chapter, len(demo.Titles()))}
			}
			err := o.run(cmd)
			switch {
			case cmd.Context().Err() == nil, errors.Is(err, demo.ErrCheckFailed):
				return err
			case o.pace == "auto":
				return errors.New("the demo was interrupted before all of its checks had run")
			}
			return nil // Ctrl-C
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.chapter, "chapter", 0, "show only this chapter; 0: all")
	f.StringVar(&o.pace, "pace", "enter",
		"how to advance: enter (wait for Enter), a delay such as 8s, or auto (no pauses; exits 0 only if every check passes)")
	f.StringVar(&o.report, "report", "", "write a recording of the run to this HTML file")
	addPagePort(f, &o.port)
	return cmd
}

func chapterList() string {
	var b strings.Builder
	for i, title := range demo.Titles() {
		fmt.Fprintf(&b, "  %d  %s\n", i+1, title)
	}
	return strings.TrimRight(b.String(), "\n")
}

func (o *demoOptions) run(cmd *cobra.Command) (err error) {
	out := cmd.OutOrStdout()
	spec := localcluster.Spec{Nodes: 3, Groups: 3, Flags: []string{"--" + faultsFlag + "=true"}}
	t, err := newTemporary(spec, "raftkv-demo-", "", false)
	if err != nil {
		return err
	}
	begun := time.Now()
	defer func() {
		t.keep = errors.Is(err, demo.ErrCheckFailed)
		if t.close(cmd.ErrOrStderr()); t.keep {
			fmt.Fprintf(out, "\nThe nodes' folders are kept. To see what went wrong in their logs:\n  %s\n", t.local.why(begun))
		}
	}()
	fmt.Fprintln(out, "Starting three nodes in a temporary folder ...")
	if err := t.start(cmd.Context()); err != nil {
		return err
	}
	cluster := t.Target
	options := demo.Options{Cluster: cluster, Out: coloursOf(out).writer(out), Chapter: o.chapter, ReadingTime: o.every, Logfilter: findLogfilter()}
	if o.pace == "enter" {
		options.Next = cmd.InOrStdin()
	}
	p, err := openPage(cluster, loopback, cmp.Or(o.port, pagePort))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	options.Panel = p.panel
	if o.port != 0 {
		p.reportMove(out, o.port)
		fmt.Fprintf(out, "Watch it at %s\n", p.url())
	}
	if o.report == "" {
		return demo.Run(cmd.Context(), options)
	}
	write := recordRun(cmd.Context(), p.panel, o.report)
	err = demo.Run(cmd.Context(), options)
	if failed := write(); failed != nil {
		return errors.Join(err, failed)
	}
	fmt.Fprintf(out, "\nRecording saved to %s; open it in any browser.\n", o.report)
	return err
}

// recordRun records a run. The returned function stops the recording and writes it to a file.
func recordRun(ctx context.Context, s *controls.Panel, path string) (write func() error) {
	var recorder controls.Recorder
	end := timing.Background(ctx, func(ctx context.Context) {
		// It ends with ctx: a recorder never fails.
		_ = s.Record(ctx, &recorder)
	})
	return func() error {
		end()
		f, err := descriptor.Create(path)
		if err != nil {
			return err
		}
		if err := errors.Join(recorder.Write(f), f.Close()); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		return nil
	}
}

// findLogfilter looks for logfilter beside this program, then in PATH.
func findLogfilter() string {
	if self, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(self), "logfilter")
		if _, err := os.Stat(beside); err == nil {
			return beside
		}
	}
	path, err := exec.LookPath("logfilter")
	if err != nil {
		return ""
	}
	return path
}
