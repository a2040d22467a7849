package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/recovery"
	"raftkv/kv/node"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/replication/dump"
	"raftkv/kv/replication/poison"
)

// reportPoison names the entry that crashed earlier starts of the node in dir.
func reportPoison(out io.Writer, dir string, p node.Poison) {
	say := func(format string, args ...any) {
		fmt.Fprintln(out, logline.ConsolePoison+sanitize.Line(fmt.Sprintf(format, args...)))
	}
	say("%d starts of this node died while applying entry %d of group %d (%s). It tries again.", p.Deaths, p.Entry.Index, p.Entry.Group, p.Commands)
	if !p.Skippable {
		say("The cluster depends on this entry, so it cannot be skipped. Give the node more memory, or restore a backup.")
		return
	}
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	say("If other nodes serve the group, give this one more memory. If all die, stop them and leave the entry out:")
	say("  %s recover --data %s --skip-entry %s", program(), localcluster.ShellQuote(dir), p.Entry)
}

// skipStatus is the JSON of `raftkv recover --skip-entry`.
type skipStatus struct {
	Entry string `json:"entry"`
	// Dropped is the entry with its commands; nil if no folder has it any more.
	Dropped *dump.Entry           `json:"dropped,omitempty"`
	Folders []recovery.SkipFolder `json:"folders"`
	// Elsewhere are the peer addresses of nodes whose folders were not given, and Answering those that run.
	Elsewhere []string `json:"elsewhere"`
	Answering []string `json:"answering"`
}

// skip is `raftkv recover --skip-entry`.
func (o *recoverFlags) skip(out io.Writer) error {
	id, err := poison.ParseID(o.skipEntry)
	if err != nil {
		return misuse{fmt.Errorf("--skip-entry: %w", err)}
	}
	if o.acceptLoss {
		return misuse{errors.New("--skip-entry cannot be combined with --accept-loss or --begin-empty, " +
			"which apply only when recovery creates a new cluster")}
	}
	if err := o.checkOwner(o.skipFolders()...); err != nil {
		return err
	}
	s, err := recovery.PlanSkip(id, o.skipFolders()...)
	if err != nil {
		return err
	}
	defer s.Close()
	is := skipStatus{Entry: id.String(), Folders: s.Folders, Elsewhere: append([]string{}, s.OtherNodes()...), Answering: append([]string{}, s.ReachableNodes()...)}
	if s.Entry != nil {
		entry := dump.NewEntry(s.Entry)
		is.Dropped = &entry
	}
	if !o.json {
		if err := is.print(out, s, id); err != nil {
			return err
		}
	}
	if err := is.checkNoLaterSnapshot(); err != nil && !o.force { // also in a dry run, and without the entry: other hosts may have it
		return err
	}
	done := func(f recovery.SkipFolder) bool { return f.State == recovery.Skipped || f.State == recovery.Passed }
	if s.Entry == nil && len(is.Elsewhere) == 0 && !slices.ContainsFunc(is.Folders, done) {
		return fmt.Errorf("no node has log entry %s: copy the entry ID exactly as it was printed (nothing was changed)", id)
	}
	if o.yes && s.Entry != nil {
		if err := is.checkNoneRunning(); err != nil && !o.force {
			return err
		}
		if err := s.Apply(); err != nil {
			return err
		}
	}
	if o.json {
		return json.NewEncoder(out).Encode(is)
	}
	return o.afterSkip(out, &is)
}

// skipFolders returns the folders that were named, each once. In a cluster of `raftkv up` it adds
// those of the other nodes.
func (o *recoverFlags) skipFolders() (dirs []string) {
	_, others := o.siblingFolders()
	seen := make(map[string]bool)
	for _, dir := range slices.Concat([]string{o.data}, o.also, others) {
		if abs, _ := filepath.Abs(dir); abs == "" || !seen[abs] { // PlanSkip reports a bad path
			dirs, seen[abs] = append(dirs, dir), true
		}
	}
	return dirs
}

// Skipping may lose acknowledged writes if a node has applied the entry: a rewritten log wins every election against
// one that is not.

// checkNoneRunning returns an error if another node is running.
func (is *skipStatus) checkNoneRunning() error {
	if len(is.Answering) == 0 {
		return nil
	}
	return fmt.Errorf("cannot skip the log entry while a node is running at %s: stop all nodes first. "+
		"Overriding this check with --force can lose writes; see docs/recovery.md", strings.Join(is.Answering, " and "))
}

// checkNoLaterSnapshot returns an error if a folder has a snapshot from after the entry.
func (is *skipStatus) checkNoLaterSnapshot() error {
	for _, f := range is.Folders {
		if f.State == recovery.Passed {
			return fmt.Errorf("cannot skip the log entry: it is already included in a snapshot on %s, "+
				"so skipping the entry on any host can lose later writes. "+
				"Nothing was changed; see docs/recovery.md", f.Node)
		}
	}
	return nil
}

// shownCommands bounds the commands that are listed, and shownWidth the bytes of each.
const (
	shownCommands = 20
	shownWidth    = 160
)

var skipStates = map[recovery.SkipState]string{
	recovery.NoReplica: "has no replica of the group",
	recovery.Absent:    "does not have the entry",
	recovery.Present:   "has the entry",
	recovery.Skipped:   "has skipped the entry",
	recovery.Passed:    "has a snapshot from after the entry",
}

func (is *skipStatus) print(out io.Writer, s *recovery.Skip, id poison.ID) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "NODE\tFOLDER\tENTRY %d OF GROUP %d\n", id.Index, id.Group)
	for _, f := range is.Folders {
		state := skipStates[f.State]
		if f.State == recovery.Present {
			state += fmt.Sprintf(", and %d behind it", f.Later)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\n", f.Node, sanitize.Line(f.Dir), state)
	}
	if err := t.Flush(); err != nil || is.Dropped == nil {
		return err
	}
	fmt.Fprintf(out, "\nSkipping drops all commands of the entry (%s):\n", poison.Summary(s.Entry))
	lines := is.Dropped.Details()
	for _, line := range lines[:min(len(lines), shownCommands)] {
		if len(line) > shownWidth {
			line = strings.ToValidUTF8(line[:shownWidth], "") + " ..."
		}
		fmt.Fprintln(out, "  "+sanitize.Line(line))
	}
	if more := len(lines) - shownCommands; more > 0 {
		fmt.Fprintf(out, "  and %s; --json lists all\n", humanize.Count(more, "more command"))
	}
	if len(poison.RestoreDrops(s.Entry)) > 0 {
		fmt.Fprintln(out, "The keys that a restore has brought into these slots are dropped, too. Restore them again after the upgrade.")
	}
	_, err := fmt.Fprintln(out, "Later entries stay, but their results may change: they run without these commands.")
	return err
}

// afterSkip describes the result and the operator's next steps.
func (o *recoverFlags) afterSkip(out io.Writer, is *skipStatus) error {
	fmt.Fprintln(out)
	switch {
	case is.Dropped == nil:
		fmt.Fprintln(out, "Nothing was changed: no folder here has the entry to skip.")
	case !o.yes:
		fmt.Fprintf(out, "Nothing was changed. This skips the entry:\n  %s\n", o.command(true, false))
	default:
		fmt.Fprintln(out, "The entry is skipped. The group's original files and its history are kept in:")
		for _, f := range is.Folders {
			if f.OldFiles != "" {
				fmt.Fprintln(out, "  "+sanitize.Line(f.OldFiles))
			}
		}
	}
	var err error
	if len(is.Elsewhere) > 0 {
		_, err = fmt.Fprintf(out, "Start no node until the same command has run on the folders of the nodes at %s.\n", strings.Join(is.Elsewhere, ", "))
	} else if o.yes && is.Dropped != nil {
		_, err = fmt.Fprintln(out, "Start the nodes as before.")
	}
	return err
}
