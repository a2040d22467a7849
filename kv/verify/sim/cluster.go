package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"raftkv/kv"
	"raftkv/kv/verify/sim/host"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

// Cluster is a simulated cluster under the caller's control. Virtual time passes only within its methods, so the same
// seed and the same calls give the same run. Its nodes are n1, n2 and so on. It is not safe for concurrent use.
type Cluster struct{ world *host.World }

// Start returns a new cluster when all of its nodes serve.
func (m *Module) Start(ctx context.Context, seed uint64, shape trial.Cluster) (*Cluster, error) {
	if err := shape.Check(); err != nil {
		return nil, err
	}
	c := &Cluster{host.New(m, seed)}
	startDriver(c.world, trial.ModeServe, shape)
	if _, err := c.command(ctx, trial.Command{}); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Close frees the cluster's memory.
func (c *Cluster) Close() { c.world.Close() }

// Do sends a Redis command to a node's standalone port, on a connection of its own. An error means that no reply came.
func (c *Cluster) Do(ctx context.Context, node string, words ...string) (kv.Reply, error) {
	answer, err := c.command(ctx, trial.Command{Node: node, Words: words})
	return answer.Reply, err
}

// Inject starts a fault that lasts until Heal, and returns its line with the nodes that were chosen. LEADER stands for
// the leader of group 1, NODE for another node. A killed node's disk loses writes that were not synced.
func (c *Cluster) Inject(ctx context.Context, line string) (string, error) {
	answer, err := c.command(ctx, trial.Command{Fault: line})
	return answer.Fault, err
}

// Heal ends all faults, and starts the nodes that they killed.
func (c *Cluster) Heal(ctx context.Context) error {
	_, err := c.command(ctx, trial.Command{Heal: true})
	return err
}

// Advance lets virtual time pass.
func (c *Cluster) Advance(ctx context.Context, d time.Duration) error {
	return runUntil(ctx, c.world, c.world.Now()+d, nil)
}

// Events returns a node's log so far, as JSON lines. The caller must not change it.
func (c *Cluster) Events(node string) []byte { return c.world.Logs(node)["node.jsonl"] }

func (c *Cluster) command(ctx context.Context, command trial.Command) (answer trial.Answer, err error) {
	payload, _ := json.Marshal(command) // plain data always encodes
	var result *protocol.Result
	c.world.Do(protocol.Order{Op: protocol.Ask, Machine: trial.Driver, Payload: payload}, func(r protocol.Result) { result = &r })
	if err := runUntil(ctx, c.world, c.world.Now()+overtime, func() bool { return result != nil }); err != nil {
		return answer, err
	}
	if result == nil || result.Payload == nil {
		return answer, fmt.Errorf("the simulator's driver does not answer: %s", c.world.Logs(trial.Driver)[host.Console])
	}
	if err := json.Unmarshal(result.Payload, &answer); err != nil || answer.Error == "" {
		return answer, err
	}
	return answer, errors.New(answer.Error)
}
