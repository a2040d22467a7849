package manual

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// pageRunner follows a page: types its commands and compares.
type pageRunner struct {
	dir      string // new and empty, the page's alone
	programs string // folder with raftkv and logfilter
	source   string // the source tree
	places   portMapping
	timeout  time.Duration // with one command
	log      func(format string, args ...any)

	shell  *shell
	jobs   []*job
	killed bool // by the last command, a node
}

// runPage does all that a page says. It returns one error for each thing that is not
// as the page says.
func (r *pageRunner) runPage(page string) (failures []error) {
	blocks, _, err := blocksOf(page)
	if err != nil {
		return []error{err}
	}
	var commands []command
	for _, b := range blocks {
		more, err := commandsOf(b)
		if err != nil {
			return []error{err}
		}
		commands = append(commands, more...)
	}
	if len(commands) == 0 {
		return nil
	}
	r.places.machines = machine.MatchString(page)
	if err := r.open(); err != nil {
		return []error{err}
	}
	for _, c := range commands {
		began := time.Now()
		err := r.do(c)
		r.log("line %d: %s (%v)", c.line, c.text, time.Since(began).Round(time.Millisecond))
		if err != nil {
			failures = append(failures, err)
		}
		if errors.Is(err, errStuck) {
			break
		}
	}
	began := time.Now()
	failures = append(failures, r.close()...)
	r.log("the end of the page (%v)", time.Since(began).Round(time.Millisecond))
	return failures
}

// open prepares the folder and the shell.
func (r *pageRunner) open() error {
	// `make up` builds into .build and starts what is there. It is built already, so
	// that nothing is left of building but the name.
	if err := os.Symlink(r.programs, filepath.Join(r.dir, ".build")); err != nil {
		return err
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return strings.HasPrefix(name, "RAFTKV_") || strings.HasSuffix(strings.ToLower(name), "_proxy")
	})
	env = append(env,
		markVariable+"="+r.dir,
		"PATH="+r.programs+":"+os.Getenv("PATH"),
		"MAKEFILES="+filepath.Join(r.source, "Makefile"), "GO=true",
		"PAGER=cat", "NO_COLOR=1",
		fmt.Sprint("RAFTKV_STANDALONE_PORT=", r.places.port(6, 1)),
		fmt.Sprint("RAFTKV_REDIS_PORT=", r.places.port(7, 1)),
		fmt.Sprint("RAFTKV_HTTP_PORT=", r.places.port(8, 1)),
		fmt.Sprint("RAFTKV_PEER_PORT=", r.places.port(9, 1)),
	)
	var err error
	r.shell, err = openShell(r.dir, env)
	return err
}

// noBuild is what make says instead of building; see open.
var noBuild = regexp.MustCompile(`(?m)^true build `)

// seen is what the page's reader would see where this one has seen text.
func (r *pageRunner) seen(text string) string {
	return r.places.toDocumented(noBuild.ReplaceAllString(plain(text), "go build "))
}

// errStuck: the page cannot go on.
var errStuck = errors.New("the rest of the page was not tried")

// do types one command.
func (r *pageRunner) do(c command) error {
	text := r.places.toLocal(c.text)
	if place := elsewhere(text); place != "" {
		return fmt.Errorf("line %d: %s is not on this machine: put <!-- not run: reason --> before the block", c.line, place)
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.timeout)
	defer cancel()
	if c.isForeground() {
		return r.runForeground(ctx, c, text)
	}
	if r.killed {
		r.awaitReady(ctx)
	}
	r.killed = kills.MatchString(text)
	printed, code, err := r.shell.run(ctx, text)
	printed = r.seen(printed)
	if err == nil && c.compared && logs.MatchString(text) {
		printed, code, err = r.retry(ctx, c, text, printed, code)
	}
	if err != nil {
		return c.mismatch(printed, err.Error(), errStuck)
	}
	if !c.compared {
		if code != 0 {
			return c.mismatch(printed, fmt.Sprint("exit code ", code), nil)
		}
		return nil
	}
	if line, differ := differs(c.output, printed); differ {
		return c.mismatch(printed, difference(line, code), nil)
	}
	return nil
}

// serves is what a node or cluster says when a reader can go on.
var serves = regexp.MustCompile(`\bCluster ready: |\bnodes? (\S+ )?serves?\b`)

// runForeground starts a command that stays in the foreground, and waits until it has printed
// what the page shows; if that is nothing, until it serves.
func (r *pageRunner) runForeground(ctx context.Context, c command, text string) error {
	j, err := r.shell.begin(ctx, c, text)
	if err != nil {
		return fmt.Errorf("line %d: %s: %w", c.line, c.text, err)
	}
	r.jobs = append(r.jobs, j)
	printed, ok := j.screen.await(ctx, func(text string) bool {
		return begins(c.output, r.seen(text)) && (c.compared || serves.MatchString(text))
	})
	if !ok {
		printed = r.seen(printed)
		line, _ := differs(append(slices.Clone(c.output), anything), printed)
		return c.mismatch(printed, difference(line, 0), nil)
	}
	return nil
}

// close presses Ctrl-C where something stays in the foreground, and then sees that
// nothing of the page runs on.
func (r *pageRunner) close() (failures []error) {
	for _, j := range slices.Backward(r.jobs) {
		ctx, cancel := context.WithTimeout(context.Background(), r.timeout)
		printed, code, err := r.shell.interrupt(ctx, j)
		cancel()
		if err != nil {
			left, _ := leftovers(r.dir) // to say more of what has failed already
			failures = append(failures, j.mismatch(r.seen(printed), fmt.Sprintf("after Ctrl-C: %v; there run %v", err, left), nil))
			break
		}
		// A shell says 130 of what Ctrl-C has ended.
		if code != 0 && code != 130 {
			failures = append(failures, j.mismatch(r.seen(printed), fmt.Sprintf("after Ctrl-C it ended with exit code %d", code), nil))
		}
	}
	r.shell.close()
	// Nodes that run without a terminal are the reader's to keep, and not the test's.
	if err := killLeftovers(r.dir); err != nil {
		failures = append(failures, err)
	}
	return failures
}
