package faultcontrol

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/transport"
	"raftkv/kv/wire"
)

// errNoFaults refuses everything about faults on a node that must not be broken.
const errNoFaults = kv.ReplyError("ERR faults are not enabled on this node: start it with `raftkv serve --enable-faults`, or a local cluster with `raftkv up`")

// nodeAt returns which node has a peer address, or "".
func (inj *Injector) nodeAt(peer string) string {
	for _, info := range inj.Cluster.Map().Nodes {
		if info.Peer == peer {
			return info.ID
		}
	}
	if name, ok := inj.peerNames.Load(peer); ok {
		return name.(string) // no map has come yet
	}
	return ""
}

// Fault injects the fault of a line. With noted it is a fault of processes that the caller carries out, and the nodes
// only record it; for others of processes see breakProcesses. Nodes that do not answer have no part in the fault.
func (inj *Injector) Fault(ctx context.Context, line string, noted bool) (wire.FaultStatus, error) {
	return inj.inject(ctx, line, noted, false)
}

// ScriptedFault is Fault for a scenario: see faultinject.Order.Scripted.
func (inj *Injector) ScriptedFault(ctx context.Context, line string) (wire.FaultStatus, error) {
	return inj.inject(ctx, line, false, true)
}

// Scripted reports whether a scenario holds or discards messages, and has not said "balance on".
func (inj *Injector) Scripted() bool {
	return inj.set != nil && inj.set.Scripted() && !inj.Cluster.Map().Balance
}

func (inj *Injector) inject(ctx context.Context, line string, noted, scripted bool) (out wire.FaultStatus, err error) {
	if inj.set == nil {
		return out, errNoFaults
	}
	f, err := inj.parse(ctx, line)
	if err != nil {
		return out, kv.Refused("%v", err)
	}
	if err := checkBreakable(f.Rule); err != nil {
		return out, err
	}
	switch {
	case f.OfProcess() && !noted:
		return inj.breakProcesses(ctx, f)
	case noted && !f.OfProcess():
		return out, kv.Refused("%s is not a process fault, so it must be injected by the nodes and cannot just be recorded", f.Kind)
	}
	if f.Seed == 0 && f.ByChance() {
		f.Seed = 1 + rand.Uint64N(1_000_000)
	}
	m := inj.Cluster.Map()
	if m.Node(inj.Cluster.Self) == nil {
		return out, kv.Refused("%v", calls.ErrStarting)
	}
	world := faultinject.World{Leader: inj.Cluster.LeaderOf}
	for _, info := range m.Nodes {
		world.Nodes = append(world.Nodes, info.ID)
	}
	if f, err = f.Resolve(world); err != nil {
		return out, kv.Refused("%v", err)
	}
	order := faultinject.Order{ID: kv.RandomHex(3), Fault: f.String(), Scripted: scripted}
	out = f.Status(order.ID, time.Now())
	payload, err := json.Marshal(order)
	if err != nil {
		return out, err
	}
	var failed []error
	for _, a := range inj.askAll(ctx, calls.Fault, payload) {
		switch {
		case diedOf(&f, &a):
			out.Nodes = append(out.Nodes, a.node)
			out.Result = faultinject.DiedFirst
		case a.err == nil && f.Once() && !f.Concerns(a.node):
		case a.err == nil:
			out.Nodes = append(out.Nodes, a.node)
			out.Result = cmp.Or(out.Result, string(a.answer))
		case f.Once() && f.Concerns(a.node) && !f.EndsProcess() && timedOut(a.err): // healing cannot take it back
			return out, kv.ErrUncertain + kv.ReplyError(fmt.Sprintf(" (%s has not confirmed %s within %v; `raftkv events` shows its end)",
				a.node, f.Kind, calls.Timeout))
		case refusal(a.err) || mustHave(&f, a.node):
			failed = append(failed, fmt.Errorf("%s: %w", a.node, a.err))
		}
	}
	if len(failed) > 0 {
		inj.askAll(ctx, calls.Heal, []byte(order.ID))
		return out, kv.Refused("no fault was injected: %v", errors.Join(failed...))
	}
	return out, nil
}

// parse reads a line in which names such as "leader" may stand for nodes.
func (inj *Injector) parse(ctx context.Context, line string) (faultinject.Fault, error) {
	return faultinject.ParseNamed(ctx, strings.Fields(line), func(ctx context.Context) (wire.Status, error) { return inj.Status(ctx), nil })
}

// diedOf tells whether a node has taken a fault that ends it in its next write, and come to that
// before it answered.
func diedOf(f *faultinject.Fault, a *said) bool {
	dies := f.DiesInWrite()
	ended := errors.Is(a.err, io.EOF) || errors.Is(a.err, io.ErrUnexpectedEOF) || errors.Is(a.err, syscall.ECONNRESET)
	return dies && ended && f.Concerns(a.node)
}

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// mustHave tells whether a fault is nothing without this node.
func mustHave(f *faultinject.Fault, node string) bool {
	return !f.OfLinks() && !f.OfProcess() && f.Step == "" && len(f.Nodes) > 0 && f.Concerns(node)
}

// refusal tells whether a node has answered, and would not.
func refusal(err error) bool {
	var reply kv.ReplyError
	var remote transport.RemoteError
	return errors.As(err, &reply) || errors.As(err, &remote)
}

// Heal ends the faults that id selects (see faultinject.Heals), on all nodes that answer. It
// returns their lines.
func (inj *Injector) Heal(ctx context.Context, id string) ([]string, error) {
	if inj.set == nil {
		return nil, errNoFaults
	}
	known, err := inj.Faults(ctx)
	if err != nil {
		return nil, err
	}
	healed, ids := []string{}, []string{}
	for _, st := range known {
		if faultinject.Heals(id, st.ID, st.Fault) {
			healed, ids = append(healed, st.Fault), append(ids, st.ID)
		}
	}
	if id == "" || len(ids) == 0 { // an order may still be on its way
		ids = []string{id}
	}
	for _, id := range ids {
		inj.set.Heal(id) // first of all: a node that starts meanwhile asks, or is told
		inj.askAll(ctx, calls.Heal, []byte(id))
	}
	if id != "" && len(healed) == 0 {
		return nil, kv.Refused("no active fault matches %q; see `raftkv fault list`", id)
	}
	return healed, nil
}

// Faults lists the faults that are active, by what all nodes that answer know.
func (inj *Injector) Faults(ctx context.Context) ([]wire.FaultStatus, error) {
	if inj.set == nil {
		return nil, errNoFaults
	}
	var lists [][]wire.FaultStatus
	for _, a := range inj.askAll(ctx, calls.Faults, nil) {
		var list []wire.FaultStatus
		if a.err == nil && json.Unmarshal(a.answer, &list) == nil {
			lists = append(lists, list)
		}
	}
	return faultinject.Merge(lists...), nil
}

// claim ends a one-shot fault on all nodes. Several nodes may do so at the same time: the winner is the caller that
// ends it on the first node by name that answers.
func (inj *Injector) claim(id string) bool {
	first := said{node: inj.Cluster.Self}
	for _, a := range inj.askAll(inj.ctx, calls.SpendFault, []byte(id)) {
		if a.err == nil && a.node != "" && a.node <= first.node {
			first = a
		}
	}
	return string(first.answer) == "true"
}

// said is what a node has answered.
type said struct {
	node   string
	answer []byte
	err    error
}

// askAll calls all nodes, this one included, on connections that no fault
// touches. The map alone would not do: a node that has just started has none yet.
func (inj *Injector) askAll(ctx context.Context, method uint8, payload []byte) []said {
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	peers := inj.Peers()
	out := make([]said, len(peers), len(peers)+1)
	var asking sync.WaitGroup
	for i, peer := range peers {
		asking.Go(func() {
			out[i].node = inj.nodeAt(peer)
			out[i].answer, out[i].err = inj.Cluster.Transport.Control(ctx, peer, method, payload)
		})
	}
	answer, err := inj.Serve(method, payload)
	asking.Wait()
	return append(out, said{inj.Cluster.Self, answer, err})
}

// Serve answers another node about the faults here.
func (inj *Injector) Serve(method uint8, payload []byte) ([]byte, error) {
	if inj.set == nil {
		return nil, errNoFaults
	}
	switch method {
	case calls.Heal:
		return json.Marshal(inj.set.Heal(string(payload)))
	case calls.SpendFault:
		return json.Marshal(inj.set.Spend(string(payload)))
	case calls.Faults:
		return json.Marshal(inj.set.List())
	case calls.PersistentFaults:
		return json.Marshal(lasting{Node: inj.Cluster.Self, Orders: inj.set.Lasting(), Healed: inj.set.Healed()})
	}
	var order faultinject.Order
	if err := json.Unmarshal(payload, &order); err != nil {
		return nil, fmt.Errorf("malformed fault request: %w", err)
	}
	result, err := inj.set.Start(order)
	return []byte(result), err
}

// lasting is a node's answer to calls.PersistentFaults.
type lasting struct {
	Node   string                 `json:"node"`
	Orders []faultinject.Order    `json:"orders"`
	Healed []faultinject.Recovery `json:"healed"`
}

// Learn asks the others for the faults that this node has had before it ended:
// a link that is cut stays so when a process at its end starts again.
//
// A fault may be healed meanwhile. Who heals it has remembered that before it told
// others, and this node could be told before it asks: so it hears of it in one way or
// the other, and begins nothing before all have answered.
func (inj *Injector) Learn(ctx context.Context) {
	if inj.set == nil {
		return
	}
	var orders []faultinject.Order
	for _, peer := range inj.Peers() {
		ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
		answer, err := inj.Cluster.Transport.Control(ctx, peer, calls.PersistentFaults, nil)
		cancel()
		var has lasting
		if err != nil || json.Unmarshal(answer, &has) != nil {
			continue
		}
		inj.peerNames.Store(peer, has.Node)
		inj.set.LearnHealed(has.Healed)
		orders = append(orders, has.Orders...)
	}
	for _, order := range orders {
		if _, err := inj.set.Start(order); err != nil {
			inj.Log.Warn("a fault of other nodes could not be injected here", "topic", "fault", "fault", order.Fault, "error", err)
		}
	}
}

// Order begins faults, lists or heals them; see the command's summary.
func (inj *Injector) Order(ctx context.Context, words []string) ([]string, error) {
	switch strings.ToLower(words[0]) {
	case "list":
		list, err := inj.Faults(ctx)
		out := []string{}
		for _, st := range list {
			out = append(out, st.ID+" "+st.Fault)
		}
		return out, err
	case "heal":
		return inj.HealAndRevive(ctx, strings.Join(words[1:], " "))
	}
	line := strings.Join(words, " ")
	if last := len(words) - 1; strings.EqualFold(words[last], "force") {
		line = strings.Join(words[:last], " ")
	} else if err := inj.MayLose(ctx, line); err != nil {
		return nil, err
	}
	st, err := inj.Fault(ctx, line, false)
	if err != nil {
		return nil, err
	}
	out := []string{st.ID + " " + st.Fault}
	if st.Result != "" {
		out = append(out, st.Result)
	}
	return out, nil
}
