//go:build long

package queues

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

var (
	which   = flag.String("libraries", "bullmq,sidekiq", "which libraries work, or all")
	divided = flag.Bool("divided", true, "use three groups whose slots move, instead of one group")
	lasts   = flag.Duration("for", time.Minute, "how long leaders die")
	every   = flag.Duration("every", 50*time.Millisecond, "the pause of a producer between two jobs")
	grace   = flag.Duration("grace", 0, "how long libraries have in the end to find jobs again, before the rest counts as missing")
)

// reign is the time between two deaths.
const reign = 5 * time.Second

func TestMain(m *testing.M) { cluster.Main(m) }

// Libraries work unchanged while a leader dies every five seconds. Those that keep a job in the store until it is
// done lose none, and the others no more than they held when leaders died.
func TestWorkersWhileLeadersDie(t *testing.T) {
	opts := cluster.Options{Standalone: true}
	if *divided {
		opts.Groups = 3
	}
	c := cluster.Start(t, opts)
	var nodes []string
	for _, id := range c.IDs() {
		nodes = append(nodes, c.At(id).Standalone)
	}
	b := balance(t, nodes)
	apps := start(t, b.port)
	c.Eventually("a delayed job of each library", func() error { return finished(apps, make([]int, len(apps)), 0) })
	deaths := killLeaders(t, c, b)
	var last []int
	for _, a := range apps {
		last = append(last, a.newest())
	}
	defer func() { report(t, apps, last, deaths) }()
	for end := time.Now().Add(*grace); time.Now().Before(end) && finished(apps, last, 0) != nil; {
		time.Sleep(time.Second)
	}
	c.Eventually("all jobs", func() error { return finished(apps, last, deaths) })
}

// Libraries with their default settings notice nothing if their own node survives.
func TestWorkersAtASurvivingNode(t *testing.T) {
	const deaths = 15
	t.Setenv("DEFAULT_SETTINGS", "1")
	c := cluster.Start(t, cluster.Options{Standalone: true, Groups: 3})
	cluster.RunWithRetries(t, "balance", "off", "--data", c.Dir())
	_, port, _ := strings.Cut(c.At("n1").Standalone, ":")
	apps := start(t, port)
	c.Eventually("a delayed job of each library", func() error { return finished(apps, make([]int, len(apps)), 0) })
	for i := range deaths {
		victim := c.IDs()[1+i%2]
		for group := range 4 {
			cluster.RunWithRetries(t, "leader", "move", "--group", fmt.Sprint(group), "--to", victim, "--data", c.Dir())
		}
		time.Sleep(time.Second)
		if err := c.Kill(victim); err != nil {
			t.Fatal(err)
		}
		c.Leader(victim)
		c.StartAll()
	}
	var last []int
	for _, a := range apps {
		last = append(last, a.newest())
	}
	defer report(t, apps, last, deaths)
	c.Eventually("all jobs", func() error { return finished(apps, last, 0) })
	for i, a := range apps {
		twice := a.tally(last[i]).twice
		a.mu.Lock()
		if twice > 0 || a.failed > 0 || a.restarts > 0 {
			t.Errorf("%s: %d jobs were done twice, %d pushes have failed, %d processes have ended", a.name, twice, a.failed, a.restarts)
		}
		a.mu.Unlock()
	}
}

// start starts the applications behind one port. In a divided cluster all use database 0, because each other one lies in
// a single group.
func start(t *testing.T, port string) (apps []*application) {
	dir, logs := t.TempDir(), t.ArtifactDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	for db, l := range libraries {
		if *which != "all" && !slices.Contains(strings.Split(*which, ","), l.name) {
			continue
		}
		if *divided {
			db = 0
		}
		prepare := exec.CommandContext(t.Context(), l.prepare[0], l.prepare[1:]...)
		prepare.Dir = dir
		if out, err := prepare.CombinedOutput(); err != nil {
			t.Fatalf("NOT TRIED: %s is missing (see tests/clients/README.md). %s: %v\n%s", l.name, prepare, err, out)
		}
		apps = append(apps, &application{library: l, dir: dir, logs: logs, args: []string{port, strconv.Itoa(db)}, done: make(map[int]int)})
	}
	if len(apps) == 0 {
		t.Fatalf("-libraries %s names none", *which)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
	for _, a := range apps {
		running.Go(func() { a.supervise(ctx, t, "produce", a.produce) })
		running.Go(func() { a.supervise(ctx, t, "work", a.work) })
	}
	return apps
}

// killLeaders kills one leader after the other, and starts it again when it has a successor.
func killLeaders(t *testing.T, c *cluster.Cluster, b *balancer) (deaths int) {
	pace := time.NewTicker(reign)
	defer pace.Stop()
	for end := time.Now().Add(*lasts); time.Until(end) > reign/2; deaths++ {
		<-pace.C
		leader := c.Leader()
		if *divided { // each node leads a group, and one of them coordinates
			leader = c.IDs()[deaths%len(c.IDs())]
			c.BeginMove(deaths)
		}
		if err := c.Kill(leader); err != nil {
			t.Fatal(err)
		}
		b.starting.Store(c.At(leader).Standalone, true)
		c.Leader(leader)
		c.StartAll()
		b.starting.Clear()
	}
	return deaths
}

// finished returns an error until each application has done its jobs up to a number, but for those that it may
// lose with some deaths, and a later one.
func finished(apps []*application, last []int, deaths int) error {
	var errs []error
	for i, a := range apps {
		if jobs := a.tally(last[i]); !jobs.goesOn {
			errs = append(errs, fmt.Errorf("%s does no new jobs: see %s", a.name, a.log("*")))
		} else if len(jobs.missing) > a.holds*deaths {
			errs = append(errs, fmt.Errorf("%s has not done the jobs %v", a.name, jobs.missing))
		}
	}
	return errors.Join(errs...)
}

func report(t *testing.T, apps []*application, last []int, deaths int) {
	table := fmt.Sprintf("%d leaders died\n| library | acknowledged | missing | done twice | pushes that failed | restarts | longest pause |\n", deaths)
	for i, a := range apps {
		jobs := a.tally(last[i])
		a.mu.Lock()
		table += fmt.Sprintf("| %s | %d | %d | %d | %d | %d | %.1f s |\n", a.name, jobs.pushed, len(jobs.missing), jobs.twice, a.failed, a.restarts, a.pause.Seconds())
		a.mu.Unlock()
	}
	t.Log(table)
}
