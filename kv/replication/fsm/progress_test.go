package fsm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"raftkv/snapshot"
)

// A read waits until an entry or a snapshot reaches its index, and otherwise gets an error.
func TestWaitApplied(t *testing.T) {
	ahead := newMachine()
	for range 5 {
		ahead.apply(Tick, 0)
	}
	for name, c := range map[string]struct {
		event func(m *machine, cancel func())
		want  error
	}{
		"entry":    {func(m *machine, _ func()) { m.apply(Tick, 0) }, nil},
		"snapshot": {func(m *machine, _ func()) { m.Restore(io.NopCloser(bytes.NewReader(ahead.snapshot(t)))) }, nil},
		"failure":  {func(m *machine, _ func()) { m.Restore(io.NopCloser(new(bytes.Buffer))) }, snapshot.ErrDamaged},
		"cancel":   {func(_ *machine, cancel func()) { cancel() }, context.Canceled},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, results := newMachine(), make(chan error, 2)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			for range 2 {
				go func() { results <- m.WaitApplied(ctx, 3) }()
			}
			synctest.Wait()
			m.apply(Tick, 0)
			synctest.Wait()
			if len(results) > 0 {
				t.Fatalf("a wait for index 3 ends at %d", m.Applied())
			}
			c.event(m, cancel)
			synctest.Wait()
			if len(results) != 2 || !errors.Is(<-results, c.want) || !errors.Is(<-results, c.want) || m.applied.waiting.Load() != 0 {
				t.Errorf("%s: the waits have not all ended with %v", name, c.want)
			}
		})
	}
}
