package scenario

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/trial"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// withValues makes the action of a statement whose arguments are all values. check, if set, gets their samples.
func (p *parser) withValues(args []word, least, most int, check func([]string) error,
	run func(ctx context.Context, r *Runner, args []string) (string, error),
) (action, error) {
	if len(args) < least || len(args) > most {
		return nil, errSyntax
	}
	values, samples, err := p.parseValues(args)
	if err == nil && check != nil {
		err = check(samples)
	}
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		texts, err := e.evaluate(ctx, values...)
		if err != nil {
			return "", err
		}
		if check != nil {
			if err := check(texts); err != nil {
				return "", mistake{err}
			}
		}
		return run(ctx, e.Runner, texts)
	}), err
}

// parseMove's statement returns when the slots are there. It asks again if a migration was undone.
func (p *parser) parseMove(args []word) (action, error) {
	check := func(args []string) error {
		_, errSlots := shard.ParseRanges(args[0])
		_, errGroup := groupOf(args, 1)
		return errors.Join(errSlots, errGroup)
	}
	return p.withValues(args, 2, 2, check, func(ctx context.Context, r *Runner, args []string) (string, error) {
		slots, _ := shard.ParseRanges(args[0])
		to, _ := groupOf(args, 1)
		return "", r.await(ctx, r.opts.Timeout, "the slots move", func() error {
			m, err := r.shardMap(ctx)
			if err != nil {
				return err
			}
			if m.Group(to) == nil || to == shard.Controller {
				return mistake{fmt.Errorf("cannot move slots to group %d: no such data group", to)}
			}
			there := true
			for slot := range shard.Each(slots) {
				if m.Migrating(slot) != nil {
					return fmt.Errorf("slot %d is still being migrated", slot)
				}
				there = there && m.Owner[slot] == to
			}
			if there {
				return nil
			}
			// The controller's leader is asked first, because a node that is cut off takes seconds to fail.
			first, _, _ := r.leadership(ctx, shard.Controller) // without one, any node will do
			rest := slices.DeleteFunc(nodeIDs(r.cluster.Nodes()), func(id string) bool { return id == first })
			body := map[string]any{"slots": slots, "to": to, "reason": "scenario"}
			err = r.askAny(ctx, http.MethodPost, "/v1/migrations", body, nil, rest...)
			return errors.Join(errors.New("the slot migration has not finished"), err)
		})
	})
}

func (p *parser) parseLead(args []word) (action, error) {
	check := func(args []string) error {
		_, err := groupOf(args, 1)
		return err
	}
	return p.withValues(args, 1, 2, check, func(ctx context.Context, r *Runner, args []string) (string, error) {
		group, _ := groupOf(args, 1)
		if _, err := r.node(args[0]); err != nil {
			return "", err
		}
		return "", r.await(ctx, r.opts.Timeout, args[0]+" leads", func() error {
			leader, _, err := r.leadership(ctx, group)
			if err != nil || leader == args[0] {
				return err
			}
			err = r.askAny(ctx, http.MethodPost, fmt.Sprintf("/v1/groups/%d/leader", group), map[string]string{"node": args[0]}, nil)
			return errors.Join(fmt.Errorf("the leadership transfer has not finished: the leader is still %s", leader), err)
		})
	})
}

func (p *parser) parseBalance(args []word) (action, error) {
	if len(args) != 1 || !args[0].is("on") && !args[0].is("off") {
		return nil, errSyntax
	}
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		return "", e.order(ctx, http.MethodPut, "/v1/balance", map[string]bool{"on": args[0].is("on")}, nil)
	}), nil
}

func (p *parser) parseAddNode(args []word) (action, error) {
	return p.withValues(args, 0, 0, nil, func(ctx context.Context, r *Runner, _ []string) (string, error) {
		if r.added.Add(1)+int64(r.scenario.Nodes) > trial.MaxNodes {
			return "", mistake{fmt.Errorf("a scenario may have at most %d nodes, including removed ones", trial.MaxNodes)}
		}
		id, err := r.cluster.Add(ctx)
		if err != nil {
			return "", err
		}
		return id, r.await(ctx, r.opts.Timeout, id+" serves", func() error {
			n, err := r.node(id)
			if err != nil {
				return err
			}
			return r.ask(ctx, n, "", "/readyz", nil, nil)
		})
	})
}

// parseRemoveNode's statement drains a node, ends its process, and removes it.
func (p *parser) parseRemoveNode(args []word) (action, error) {
	return p.withValues(args, 1, 1, nil, func(ctx context.Context, r *Runner, args []string) (string, error) {
		id := args[0]
		if _, err := r.node(id); err != nil {
			return "", err
		}
		if err := r.order(ctx, http.MethodPost, "/v1/nodes/"+id+"/drain", nil, nil, id); err != nil {
			return "", err
		}
		if err := r.await(ctx, r.opts.Timeout, id+" is empty", func() error { return r.drained(ctx, id) }); err != nil {
			return "", err
		}
		gone := &activeFault{line: "remove-node " + id, kind: faultinject.Kill, nodes: []string{id}, began: r.now()}
		kill := faultinject.Fault{Kind: gone.kind, Nodes: gone.nodes}
		if err := errors.Join(r.faults.strike(r.cluster, kill, gone), r.cluster.Forget(id)); err != nil {
			return "", err
		}
		if err := r.end(ctx, func(a *activeFault) bool { return a == gone }); err != nil {
			return "", err
		}
		// The cluster refuses until it has missed the node for a while.
		return "", r.await(ctx, r.opts.Timeout, id+" is removed", func() error {
			return r.askAny(ctx, http.MethodDelete, "/v1/nodes/"+id, nil, nil)
		})
	})
}

func (r *Runner) drained(ctx context.Context, id string) error {
	var status wire.DrainStatus
	if err := r.askAny(ctx, http.MethodGet, "/v1/nodes/"+id+"/drain", nil, &status); err != nil {
		return err
	}
	if !status.Empty {
		return fmt.Errorf("%s %s", id, status.Waits)
	}
	return nil
}
