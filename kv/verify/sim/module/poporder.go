//go:build wasip1

package module

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/verify/sim/protocol"
)

const blockedKeepOrder = "blocked clients keep their order"

// checkOrderOfPops sends pops to a leader while the earlier ones are still uncommitted, and the list's elements do not suffice for all.
// The elements are ascending numbers, so later clients must get larger ones. The order holds only under one leader.
func (a *activeFault) checkOrderOfPops(slot uint16) {
	const clients, gap = 4, 25 * ms // far more than the latency of a client
	before := a.shardMap(a.ctx)
	if before == nil || len(before.Migrations) > 0 {
		return
	}
	leader, list := a.leader(before.Owner[slot]), a.keyIn(slot)
	term := func() uint64 { return a.ask([]string{leader}, nodeRequest{})[leader].Leads[before.Owner[slot]] }
	push := func(from, count int) bool {
		words := []string{"RPUSH", list}
		for i := range count {
			words = append(words, strconv.Itoa(from+i))
		}
		_, ok := a.sendWithin(time.Second, leader, words)
		return ok
	}
	if leader == "" || len(a.others(leader)) == 0 {
		return
	}
	began, backlog := term(), 1+a.rnd.IntN(clients)
	if !push(1, backlog) {
		return
	}
	repair := impair(protocol.Links{From: []string{leader}, To: a.others(leader)}, clients*gap)
	got, pops := make([]int, clients), make([]string, clients)
	var popping sync.WaitGroup
	for i := range pops {
		pops[i] = a.pick([]string{"BLPOP $list 5", "BLPOP $list 5", "BLMPOP 5 1 $list LEFT COUNT 2"})
		popping.Go(func() {
			if reply, ok := a.sendWithin(6*time.Second, leader, commandsOf(pops[i], "$list", list)...); ok {
				got[i] = lastNumber(reply)
			}
		})
		a.wait(gap)
	}
	a.wait(clients * gap)
	repair()
	a.wait(clients * gap)
	push(1+backlog, 2*clients)
	popping.Wait()
	after := a.mapOf(a.ctx, leader)
	if term() == began && after != nil && after.Epoch == before.Epoch && !slices.Contains(got, 0) && !slices.IsSorted(got) {
		violate(blockedKeepOrder, "the pops %q have reached %s in this order, but their last elements are %v", pops, leader, got)
	}
}

// lastNumber returns the last element of a pop's reply, or 0.
func lastNumber(reply kv.Reply) int {
	for len(reply.Elems) > 0 {
		reply = reply.Elems[len(reply.Elems)-1]
	}
	n, _ := strconv.Atoi(string(reply.Str))
	return n
}
