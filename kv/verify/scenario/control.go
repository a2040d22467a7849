package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/platform/timing"
)

// Limits of repeat, and of statements that run in the background at one time.
const (
	maxRounds     = 100_000
	maxBackground = maxStatements
)

// cutTime takes "KEYWORD TIME" off the end of a statement.
func cutTime(words []word, keyword string) (rest []word, d time.Duration, found bool, err error) {
	n := len(words)
	if n < 2 || !words[n-2].is(keyword) {
		return words, 0, false, nil
	}
	d, err = parseDuration(words[n-1].text)
	return words[:n-2], d, true, err
}

func (p *parser) parseWait(args []word) (action, error) {
	if len(args) == 0 || !args[0].is("until") {
		return nil, errSyntax
	}
	args, limit, limited, err := cutTime(args[1:], "within")
	if err != nil {
		return nil, err
	}
	holds, err := p.parseCondition(args)
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		limit := limit
		if !limited {
			limit = e.opts.Timeout
		}
		return "", e.await(ctx, limit, "the condition holds", func() error { return holds(ctx, e) })
	}), err
}

func (p *parser) parseAssert(args []word) (action, error) {
	args, length, _, err := cutTime(args, "for")
	if err != nil {
		return nil, err
	}
	holds, err := p.parseCondition(args)
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		for end := time.Now().Add(length); ; timing.Pause(ctx, min(time.Until(end), 100*time.Millisecond)) {
			last := !time.Now().Before(end)
			var wrong error // a missing value is waited for, a wrong one is not
			err := e.await(ctx, e.opts.Timeout, "the condition holds", func() error {
				err := holds(ctx, e)
				if errors.As(err, new(mismatch)) {
					wrong, err = err, nil
				}
				return err
			})
			if err = errors.Join(err, wrong, context.Cause(ctx)); err != nil || last {
				return "", err
			}
		}
	}), err
}

type sleep time.Duration

func (p *parser) parseSleep(args []word) (action, error) {
	if len(args) != 1 {
		return nil, errSyntax
	}
	d, err := parseDuration(args[0].text)
	return sleep(d), err
}

func (s sleep) run(ctx context.Context, _ *env) (string, error) {
	timing.Pause(ctx, time.Duration(s))
	return "", context.Cause(ctx)
}

func (p *parser) parseRepeat(args []word) (action, error) {
	head, rest, ok := cutHead(args)
	if !ok || len(head) != 1 {
		return nil, errSyntax
	}
	rounds, err := parseNumber(head[0].text, 1, maxRounds)
	if err != nil {
		return nil, err
	}
	if _, taken := p.samples["i"]; taken {
		return nil, errors.New("the `repeat` counter $i conflicts with an existing variable: " +
			"rename the variable, or use `for` as the outer loop")
	}
	p.samples["i"] = "1"
	defer delete(p.samples, "i")
	inner, err := p.parse(rest)
	return actionFunc(func(ctx context.Context, e *env) (outcome string, err error) {
		for round := 1; round <= rounds && err == nil; round++ {
			each := *e
			each.round = round
			if outcome, err = inner.run(ctx, &each); err == nil {
				err = context.Cause(ctx)
			}
		}
		return outcome, err
	}), err
}

// background runs a statement beside the following ones, after a delay or when a condition holds.
type background struct {
	delay time.Duration
	when  condition // may be nil
	inner action
	// immediate says that the statement uses its variables once, at its start. Assignments after it must not race with that.
	immediate bool
}

func newBackground(delay time.Duration, inner action) *background {
	if f, ok := inner.(*fault); ok {
		f.scheduled = f.timed && f.seeded
	}
	return &background{delay: delay, inner: inner}
}

func (p *parser) parseMeanwhile(args []word) (action, error) {
	inner, err := p.parse(args)
	b := newBackground(0, inner)
	b.immediate = len(args) > 0 && !slices.ContainsFunc([]string{"wait", "assert", "repeat"}, args[0].is)
	return b, err
}

func (p *parser) parseAfter(args []word) (action, error) {
	head, rest, ok := cutHead(args)
	if !ok || len(head) != 1 {
		return nil, errSyntax
	}
	delay, errDelay := parseDuration(head[0].text)
	inner, err := p.parse(rest)
	return newBackground(delay, inner), errors.Join(errDelay, err)
}

func (p *parser) parseWhen(args []word) (action, error) {
	head, rest, ok := cutHead(args)
	if !ok {
		return nil, errSyntax
	}
	when, err := p.parseCondition(head)
	if err != nil {
		return nil, err
	}
	inner, err := p.parse(rest)
	return &background{when: when, inner: inner}, err
}

// scheduled returns the fault of "after TIME: FAULT for TIME seed N", or nil. That is an item of a random schedule. It may
// find its node dead or the run over, which is no failure.
func (b *background) scheduled() *fault {
	if f, ok := b.inner.(*fault); ok && f.scheduled {
		return f
	}
	return nil
}

func (b *background) run(_ context.Context, e *env) (string, error) {
	if e.running.Add(1) > maxBackground {
		return "", mistake{fmt.Errorf("too many background statements: at most %d may run at once", maxBackground)}
	}
	own := &env{Runner: e.Runner, statement: e.statement, round: e.round, client: e.newClient("")}
	if b.immediate {
		own.captured = e.capture()
	}
	group, ctx := &e.pending, e.ctx
	if b.scheduled() != nil {
		group, ctx = &e.timers, e.timersCtx
	}
	group.Go(func() {
		defer e.running.Add(-1)
		defer own.client.close()
		outcome, err := b.execute(ctx, own)
		switch {
		case ctx.Err() != nil:
		case err != nil && b.scheduled() != nil:
			own.note("not injected: " + err.Error())
		case err != nil:
			own.fail(err)
		default:
			own.note("done: " + outcome)
		}
	})
	return "", nil
}

func (b *background) execute(ctx context.Context, e *env) (string, error) {
	if timing.Pause(ctx, b.delay); ctx.Err() != nil {
		return "", ctx.Err()
	}
	// The event may be far away. Its time limit begins only when the scenario waits for it.
	for b.when != nil {
		last := e.joining.Load()
		limit := time.Second
		if last {
			limit = e.opts.Timeout
		}
		err := e.await(ctx, limit, "the condition holds", func() error { return b.when(ctx, e) })
		if err == nil {
			break
		}
		if last || !errors.As(err, new(mismatch)) {
			return "", err
		}
	}
	return b.inner.run(ctx, e)
}

func (p *parser) parseJoin(args []word) (action, error) {
	if len(args) > 0 || p.depth > 1 {
		return nil, errors.New("the `join` statement must be on a line of its own")
	}
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		defer context.AfterFunc(ctx, func() { e.cancel(context.Cause(ctx)) })()
		e.join()
		return "", context.Cause(ctx)
	}), nil
}

// join waits for the background statements.
func (r *Runner) join() {
	r.joining.Store(true)
	r.pending.Wait()
	r.joining.Store(false)
}
