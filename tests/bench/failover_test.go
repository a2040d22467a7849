package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/verify/loadgen"
)

// handover is a system that always serves, and whose leadership moves from node 0 to node 1 at a given time.
type handover struct {
	system
	at time.Time
}

func (handover) alive() error                                             { return nil }
func (handover) await(context.Context, loadgen.Kind, ...int) (int, error) { return 0, nil }

func (h handover) leader(context.Context) (int, error) {
	if time.Now().Before(h.at) {
		return 0, nil
	}
	return 1, nil
}

func TestFaultHitsTheCurrentLeader(t *testing.T) {
	for after := time.Duration(0); after < 3*time.Second; after += 20 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			fault := leaderFault{
				inject: func(ctx context.Context, s system, node int) error {
					leader, err := s.leader(ctx)
					if node != leader {
						t.Errorf("with a handover after %v, the fault hits node %d while node %d leads", after, node, leader)
					}
					return err
				},
				undo: func(context.Context, system, int) error { return nil },
			}
			read := func(context.Context, ...int) (int, error) { return 0, nil }
			if _, _, err := failOver(t.Context(), handover{at: time.Now().Add(after)}, fault, read); err != nil {
				t.Fatal(err)
			}
		})
	}
}
