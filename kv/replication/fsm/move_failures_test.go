package fsm

import (
	"context"
	"errors"
	"slices"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
	"raftkv/shard/migrate"
)

// Each step is sent with each argument malformed, in the phase in which it would otherwise take effect.
func TestMalformedStepsChangeNothing(t *testing.T) {
	for m, steps := range map[*machine][]string{
		newMachine():                  {"export", "freeze", "seal", "delete"},
		newMachine():                  {"export", "freeze", "thaw", "cancel"},
		{FSM: New(Options{Group: 2})}: {"install", "wipe", "activate"},
	} {
		for _, step := range steps {
			before := m.LiveHashes()
			EachCommand(moveSteps[step], func(args [][]byte) {
				for i := 1; i < len(args); i++ {
					malformed := slices.Replace(slices.Clone(args), i, i+1, []byte("x"))
					if r := m.apply(Admin, 0, resp.AppendCommand(nil, malformed...))[0]; r.Kind != kv.Error || m.LiveHashes() != before {
						t.Errorf("%q is answered with %s, and leads to %+v", malformed, r, m.Migration(7))
					}
				}
			})
			if err := m.apply(Admin, 0, moveSteps[step])[0].Err(); err != nil {
				t.Fatalf("%s: %v", step, err)
			}
		}
	}
}

func TestMoveTakesNoOtherAdminCommand(t *testing.T) {
	target := quiet(t, 0).groups[1]
	if _, err := Move(t.Context(), &plain{target}, 7, OwnSlots(9, shard.Range{0, 0})); err == nil || target.m.Serves(0) {
		t.Errorf("the command was executed: %v", err)
	}
}

// A round that went on would count as complete without the part.
func TestRoundEndsAtAFailedPart(t *testing.T) {
	m := newMachine()
	m.partRecords = 1
	m.apply(Admin, 0, moveSteps["export"])
	m.apply(Commands, 0, cmd("FLUSHALL"), cmd("SET", "{a}1", "v"), cmd("RAFTKV.ONCE", "a", "client", "1", "INCR", "a"))
	view, _ := m.Export(7)
	for failing := 1; failing <= 4; failing++ { // the wipe, two keys and the session
		sent := 0
		err := view.Parts(0, func(migrate.Part) error {
			sent++
			if sent == failing {
				return kv.ErrUncertain
			}
			return nil
		})
		if !errors.Is(err, kv.ErrUncertain) || sent != failing {
			t.Errorf("part %d fails, and the round returns %v after %d parts", failing, err, sent)
		}
	}
}

// loseFirstActivations returns a target that does not get so many activations.
func (w *world) loseFirstActivations(count int) Target {
	return (&network{w: w, before: func(_ context.Context, name string) error {
		if name != adminActivate || count == 0 {
			return nil
		}
		count--
		return kv.ErrUncertain
	}}).target()
}

func TestDriverFreezesOnlyMaxAttemptsTimes(t *testing.T) {
	w := quiet(t, 3)
	err := w.drive(w.loseFirstActivations(5), migrate.Options{MaxAttempts: 2})
	if st := w.groups[0].m.Migration(7); !errors.Is(err, kv.ErrUncertain) || st.Attempt != 3 || w.owner() != w.groups[0] {
		t.Errorf("%v, and the source is %+v", err, st)
	}
}

// The seal of an earlier driver commits just before this driver's thaw.
func TestLateSealIsFencedBeforeTheThaw(t *testing.T) {
	w, fenced := quiet(t, 3), false
	err := w.drive(w.target(), migrate.Options{Before: func(s migrate.Step) {
		w.canceled, fenced = w.canceled || s == migrate.StepSeal, fenced || s == migrate.StepFence
		if s == migrate.StepThaw {
			w.groups[0].apply(Admin, SealSlots(7, 1))
		}
	}})
	if err != nil || !fenced {
		t.Fatalf("%v, fenced: %t", err, fenced)
	}
	w.verify()
}

// Replicas of older releases need up to twice as many entries. Keys that they kept would return with the slot.
func TestMixedReleasesRepeatTheRemoval(t *testing.T) {
	for _, removal := range []migrate.Step{migrate.StepDelete, migrate.StepAbort} {
		w, steps := quiet(t, 3), map[migrate.Step]int{}
		err := w.drive(w.target(), migrate.Options{Mixed: true, Before: func(s migrate.Step) {
			steps[s]++
			w.canceled = removal == migrate.StepAbort && steps[migrate.StepChunk] > 0
		}})
		if err != nil || steps[removal] != 2 {
			t.Errorf("%s: %v after %d entries, want 2", removal, err, steps[removal])
		}
		w.verify()
	}
}

// A driver repeats a step whose outcome it does not know.
func TestRepeatedStepsSucceed(t *testing.T) {
	m := newMachine()
	for _, step := range []string{"export", "freeze", "seal", "thaw fenced", "cancel"} {
		m.apply(Admin, 0, moveSteps[step])
		before := m.LiveHashes()
		if err := m.apply(Admin, 0, moveSteps[step])[0].Err(); err != nil || m.LiveHashes() != before {
			t.Errorf("%s again: %v, and the migration is %+v", step, err, m.Migration(7))
		}
	}
}

// The target still has the flushed keys, so the round must not count.
func TestFailedWipeEndsTheHandover(t *testing.T) {
	w := quiet(t, 3)
	n := &network{w: w, before: func(_ context.Context, name string) error {
		if name == adminWipe {
			return migrate.ErrRefused
		}
		return nil
	}}
	err := w.drive(n.target(), migrate.Options{Before: func(s migrate.Step) {
		switch s {
		case migrate.StepFreeze:
			w.groups[0].apply(Commands, cmd("FLUSHALL"))
		case migrate.StepSeal:
			t.Error("the slots are sealed")
		}
	}})
	if !errors.Is(err, migrate.ErrRefused) || w.owner() != w.groups[0] {
		t.Errorf("%v, and the source is %+v", err, w.groups[0].m.Migration(7))
	}
}

// sealedSource loses the cancel that follows the target's abort.
type sealedSource struct{ Source }

func (s sealedSource) Cancel(ctx context.Context, number uint64, fenced bool) error {
	if fenced {
		return kv.ErrUncertain
	}
	return s.Source.Cancel(ctx, number, fenced)
}

// A sealed source without a record counts as moved: the next driver would delete the only copy of the keys.
func TestRecordStaysUntilASealedSourceHasCanceled(t *testing.T) {
	w := quiet(t, 3)
	w.groups[0].apply(Admin, ExportSlots(w.m), FreezeSlots(7, 1), SealSlots(7, 1))
	w.canceled = true
	err := migrate.Run(t.Context(), w.m, sealedSource{Source{&plain{w.groups[0]}}}, w.target(), w, migrate.Options{})
	if !errors.Is(err, kv.ErrUncertain) || w.aborted {
		t.Fatalf("%v; the record has ended: %t", err, w.aborted)
	}
	if err := w.drive(w.target(), migrate.Options{}); err != nil {
		t.Fatal(err)
	}
	w.verify()
}
