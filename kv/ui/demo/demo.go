// Package demo is a guided demonstration of consensus. Each chapter asks the audience for a prediction, runs the
// experiment on a real cluster, and compares the result.
package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/kv/ui/controls"
)

// Options say what is shown, and how.
type Options struct {
	Cluster *operate.Target // with its processes, of three nodes and three groups
	Panel   *controls.Panel
	Out     io.Writer
	// Next is read up to a newline before the demo goes on. Nil: it goes on by itself.
	Next io.Reader
	// ReadingTime is the pause for reading when Next is nil; 0: none.
	ReadingTime time.Duration
	// Chapter is the number of the one chapter that is shown; 0: all.
	Chapter int
	// Logfilter is the path of that program; empty: the chapter on logs says how to get it.
	Logfilter string
}

// ErrCheckFailed means that a guarantee did not hold.
var ErrCheckFailed = errors.New("the demo cluster did not behave as expected")

// Chapter is a part of the demo.
type chapter struct {
	title       string
	intro       string   // what is about to happen
	question    string   // what the audience is to predict
	choices     []string // the answers it may choose from; one is right
	correct     int
	explanation string
	// run runs the experiment and returns its result. An error means that a check failed. Its faults stay active while
	// the audience looks at them.
	run func(context.Context, *runner) (result string, err error)
}

// Titles lists the chapters.
func Titles() (out []string) {
	for _, c := range chapters {
		out = append(out, c.title)
	}
	return out
}

// Run shows the chapters until all are over, or ctx ends. It fails with ErrCheckFailed if a check
// did not hold.
func Run(ctx context.Context, o Options) error {
	if o.Chapter < 0 || o.Chapter > len(chapters) {
		return fmt.Errorf("invalid demo chapter %d: must be between 1 and %d", o.Chapter, len(chapters))
	}
	s := newRunner(o)
	// Progress messages would interrupt the narration.
	ctx = nodeclient.WithWaitReporter(ctx, func(string) {})
	defer timing.Background(ctx, func(ctx context.Context) {
		// It ends with ctx alone: see never fails.
		_ = o.Panel.Follow(ctx, s.onScene)
	})()
	if err := s.await(ctx, 20*time.Second, "the cluster", isHealthy); err != nil {
		return err
	}
	if err := o.Panel.Traffic(ctx, true); err != nil {
		return err
	}
	// A fault before the first writes could lose nothing.
	if err := s.await(ctx, settleTime, "the test clients", func(now *summary.Scene) bool { return now.Traffic.Answers >= 100 }); err != nil {
		return err
	}
	var failed error
	for i := range chapters {
		if o.Chapter != 0 && o.Chapter != i+1 {
			continue
		}
		if err := s.runChapter(ctx, i); err != nil {
			if ctx.Err() != nil {
				return errors.Join(failed, ctx.Err())
			}
			failed = errors.Join(failed, fmt.Errorf("%w in chapter %d (%s): %w", ErrCheckFailed, i+1, chapters[i].title, err))
		}
	}
	return failed
}

// runner is a running demo. One goroutine drives it.
type runner struct {
	Options
	next   *bufio.Reader
	lesson summary.Lesson // what the page shows of the chapter
	// inconclusive is set by a chapter whose measurement does not support the expected answer.
	inconclusive bool

	mu      sync.Mutex // guards what follows
	now     summary.Scene
	changed timing.Bell
}

func newRunner(o Options) *runner {
	s := &runner{Options: o}
	if o.Next != nil {
		s.next = bufio.NewReader(o.Next)
	}
	return s
}

func (s *runner) onScene(now *summary.Scene) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = *now
	s.changed.Ring()
	return nil
}

func (s *runner) scene() (summary.Scene, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now, s.changed.Next()
}

// await waits until a scene is as wanted.
func (s *runner) await(ctx context.Context, limit time.Duration, what string, wanted func(*summary.Scene) bool) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		now, changed := s.scene()
		if now.AtMS > 0 && wanted(&now) {
			return nil
		}
		select {
		case <-changed:
		case <-timer.C:
			return fmt.Errorf("timed out after %v waiting for %s; cluster status: %s", limit, what, now.Headline.Text)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// isHealthy reports whether nothing is broken, all nodes are up and all groups are led.
func isHealthy(s *summary.Scene) bool {
	faulty := slices.ContainsFunc(s.Faults, func(b summary.FaultRecord) bool { return b.ToMS == 0 })
	down := slices.ContainsFunc(s.Nodes, func(n summary.Node) bool { return n.State != summary.Up })
	return !faulty && !down && allGroupsHaveLeaders(s) && len(s.Nodes) > 0
}

// allGroupsHaveLeaders reports whether all groups are led.
func allGroupsHaveLeaders(s *summary.Scene) bool {
	return len(s.Groups) > 0 && !slices.ContainsFunc(s.Groups, func(g summary.Group) bool { return g.Leader == "" })
}

func (s *runner) say(format string, args ...any) { fmt.Fprintf(s.Out, "  "+format+"\n", args...) }

// reportResult shows a result of the chapter in the terminal and on the page.
func (s *runner) reportResult(format string, args ...any) {
	s.say(format, args...)
	s.lesson.Observations = append(s.lesson.Observations, fmt.Sprintf(format, args...))
	s.Panel.ShowLesson(s.lesson)
}

// pause lets people read, and answer: until Enter. It returns what they type.
func (s *runner) pause(ctx context.Context, prompt string) (answer string, err error) {
	if s.next == nil {
		timing.Pause(ctx, s.ReadingTime)
		return "", ctx.Err()
	}
	fmt.Fprintf(s.Out, "  %s ", prompt)
	type line struct {
		text string
		err  error
	}
	read := make(chan line, 1)
	go func() { // it ends with the next line, or with the program
		text, err := s.next.ReadString('\n')
		read <- line{text, err}
	}()
	select {
	case l := <-read:
		return strings.TrimSpace(l.text), l.err
	case <-ctx.Done():
		fmt.Fprintln(s.Out)
		return "", ctx.Err()
	}
}

// compare says which answer was right, and what it makes of the audience's.
func (c *chapter) compare(answer string) string {
	right := string(rune('a' + c.correct))
	switch answer = strings.ToLower(strings.Trim(answer, ".)")); {
	case answer == right:
		return fmt.Sprintf("You said %s, which is right. %s", right, c.explanation)
	case len(answer) == 1 && answer[0] >= 'a' && int(answer[0]-'a') < len(c.choices):
		return fmt.Sprintf("You said %s, but the answer is %s. %s", answer, right, c.explanation)
	}
	return fmt.Sprintf("Answer: %s. %s", right, c.explanation)
}

// runChapter shows one.
func (s *runner) runChapter(ctx context.Context, i int) error {
	c := &chapters[i]
	fmt.Fprintf(s.Out, "\n%d of %d   %s\n", i+1, len(chapters), c.title)
	s.lesson = summary.Lesson{Title: fmt.Sprintf("%d of %d: %s", i+1, len(chapters), c.title), Intro: c.intro, Question: c.question, Choices: c.choices, Correct: -1}
	s.Panel.ShowLesson(s.lesson)
	s.say("%s", c.intro)
	s.say("%s", c.question)
	for k, answer := range c.choices {
		s.say("  %c  %s", 'a'+k, answer)
	}
	answer, err := s.pause(ctx, fmt.Sprintf("What do you think? [a to %c, Enter]", 'a'+len(c.choices)-1))
	if err != nil {
		return err
	}
	s.inconclusive = false
	result, err := c.run(ctx, s)
	if err != nil {
		if ctx.Err() == nil {
			s.reportResult("CHECK FAILED: %v", err)
			err = errors.Join(err, s.restoreCluster(ctx))
		}
		return err
	}
	if s.inconclusive {
		s.reportResult("%s", result)
		s.reportResult("This measurement does not decide the question. Repeat it with `raftkv demo --chapter %d`.", i+1)
	} else {
		s.lesson.Correct, s.lesson.Explanation = c.correct, c.explanation
		s.reportResult("%s", result)
		s.say("%s", c.compare(answer))
	}
	if _, err = s.pause(ctx, "[Enter]"); err != nil {
		return err
	}
	if err := s.restoreCluster(ctx); err != nil {
		return err
	}
	if now, _ := s.scene(); now.Traffic.LastViolation != nil && now.Traffic.LastViolation.Why != "" { // no news for the chapters that follow
		return errors.Join(s.Panel.Traffic(ctx, false), s.Panel.Traffic(ctx, true))
	}
	return nil
}

// restoreCluster undoes all faults, and waits until the cluster is as before.
func (s *runner) restoreCluster(ctx context.Context) error {
	if err := s.heal(ctx); err != nil {
		return err
	}
	return s.await(ctx, settleTime, "all nodes to serve again", isHealthy)
}

// settleTime is how long a cluster may take until it is as before.
const settleTime = 30 * time.Second
