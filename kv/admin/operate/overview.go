package operate

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Overview is the cluster at one moment: the scene that the page shows, too.
type Overview struct {
	summary.Scene
	paused []string // local nodes whose process is paused
}

// newOverview adds the process states of a local cluster. Over the network, a paused node looks like a hung one.
func (c *Target) newOverview(s summary.Scene) Overview {
	o := Overview{Scene: s}
	for _, n := range s.Nodes {
		if c.Local == nil || n.State != summary.Unresponsive {
			continue
		}
		local, err := c.Local.Node(n.ID)
		if err == nil && local.State() == localcluster.Paused {
			o.paused = append(o.paused, n.ID)
			o.Headline.Advice = cmp.Or(o.Headline.Advice, c.Command("node", "resume", n.ID))
		}
	}
	return o
}

// Overview returns the current state of the cluster. It fails if no node answers.
func (c *Target) Overview(ctx context.Context) (Overview, error) {
	if err := c.checkReachable(ctx); err != nil {
		return Overview{}, err
	}
	s, err := c.watcher().FirstScene(ctx)
	return c.newOverview(s), err
}

// withCause adds the headline and its advice to a transient error, unless the cluster is well.
func (c *Target) withCause(ctx context.Context, err error) error {
	o, failed := c.Overview(ctx)
	switch {
	case failed != nil || o.Headline.Severity == summary.Healthy:
		return err
	case o.Headline.Advice == "":
		return fmt.Errorf("%w\n%s", err, o.Headline.Text)
	}
	return fmt.Errorf("%w\n%s\nTo fix: %s", err, o.Headline.Text, o.Headline.Advice)
}

// watchInterval is how often Watch shows the cluster.
const watchInterval = time.Second

// Watch shows the cluster every second until ctx ends, which is no error, or show fails.
// It fails if no node answers when it begins; later that is what it shows.
func (c *Target) Watch(ctx context.Context, show func(Overview) error) error {
	if err := c.checkReachable(ctx); err != nil {
		return err
	}
	var last time.Time
	var events []summary.Event // since the last look
	return c.watcher().Follow(ctx, func(s *summary.Scene) error {
		events = append(events, s.Events...)
		if time.Since(last) < watchInterval {
			return nil
		}
		last = time.Now()
		s.Events, events = events, nil
		return show(c.newOverview(*s))
	})
}

// Poll calls show at the given interval until ctx ends, which is no error, or show fails. It sends fewer requests than
// Watch.
func (c *Target) Poll(ctx context.Context, every time.Duration, show func(*summary.Scene) error) error {
	o := c.watcherOptions()
	o.Interval = every
	return summary.NewWatcher(o).Follow(ctx, show)
}

func (c *Target) watcher() *summary.Watcher { return summary.NewWatcher(c.watcherOptions()) }

func (c *Target) watcherOptions() summary.Options {
	return summary.Options{Source: c, ExitReason: c.ExitReason, Decorate: c.Advise}
}

// ExitReason returns how a node's process has ended, if it was started here.
func (c *Target) ExitReason(id string) wire.ExitKind {
	if c.Local == nil {
		return ""
	}
	n, err := c.Local.Node(id)
	if err != nil {
		return ""
	}
	return n.ExitReason()
}

// Advise rewrites the scene's suggested command in the form that this operator would type.
func (c *Target) Advise(s *summary.Scene) {
	words := strings.Fields(s.Headline.Advice)
	switch {
	case len(words) < 2 || words[0] != "raftkv":
	case words[1] == "recover":
		s.Headline.Advice = c.recoverCommand(s)
	case c.Local == nil && words[1] == "node":
		s.Headline.Advice = "" // the process is out of reach from here
	default:
		s.Headline.Advice = c.Command(words[1:]...)
	}
}

// recoverCommand returns a recover command that uses the intact data of all nodes' folders, the most complete folder
// first.
func (c *Target) recoverCommand(s *summary.Scene) string {
	if c.Local == nil {
		return "raftkv recover --data DIR --also DIR,DIR"
	}
	nodes := slices.Clone(s.Nodes)
	slices.SortStableFunc(nodes, func(a, b summary.Node) int { return cmp.Compare(len(a.Damaged), len(b.Damaged)) })
	var dirs []string
	for _, n := range nodes {
		dirs = append(dirs, filepath.Join(c.Local.Dir(), n.ID))
	}
	program, _, _ := strings.Cut(c.Command(), " ")
	return fmt.Sprintf("%s && %s recover --data %s --also %s", c.Command("down"), program, dirs[0], strings.Join(dirs[1:], ","))
}

// checkReachable fails, with advice, if no node answers.
func (c *Target) checkReachable(ctx context.Context) error {
	_, err := c.Fetch(ctx, "/v1/map", new(shard.Map))
	return err
}
