package clusterreply

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/shard"
)

// SlotTable maps slots to the addresses of their masters.
type SlotTable struct {
	Addrs []string           // each master once; never empty
	Owner [shard.Slots]int16 // index into Addrs; -1: no node serves the slot
}

// ParseSlots parses the reply to CLUSTER SLOTS of the node at the address from.
func ParseSlots(reply kv.Reply, from string) (*SlotTable, error) {
	if len(reply.Elems) == 0 {
		return nil, errors.New("CLUSTER SLOTS: no slots are currently served by any node")
	}
	t := new(SlotTable)
	for slot := range t.Owner {
		t.Owner[slot] = -1
	}
	for _, e := range reply.Elems {
		if len(e.Elems) < 3 || len(e.Elems[2].Elems) < 2 {
			return nil, errors.New("malformed CLUSTER SLOTS reply: an entry lacks its slot range or node address")
		}
		first, last, master := e.Elems[0].Int, e.Elems[1].Int, e.Elems[2].Elems
		if first < 0 || last >= shard.Slots || first > last {
			return nil, fmt.Errorf("CLUSTER SLOTS: invalid slot range %d-%d", first, last)
		}
		addr := Addr(string(master[0].Str), strconv.FormatInt(master[1].Int, 10), from)
		at := slices.Index(t.Addrs, addr)
		if at < 0 {
			at, t.Addrs = len(t.Addrs), append(t.Addrs, addr)
		}
		for slot := first; slot <= last; slot++ {
			t.Owner[slot] = int16(at)
		}
	}
	return t, nil
}

// ParseMoved parses a redirect, "MOVED slot host:port", of the node at the address from. ok is false for any other
// error. There is no parser for ASK, because raftkv never sends it.
func ParseMoved(e kv.ReplyError, from string) (slot uint16, addr string, ok bool) {
	words := strings.Fields(string(e))
	if len(words) != 3 || words[0] != "MOVED" {
		return 0, "", false
	}
	n, err := strconv.ParseUint(words[1], 10, 16)
	host, port, ok := kv.SplitAddr(words[2])
	if err != nil || n >= shard.Slots || !ok {
		return 0, "", false
	}
	return uint16(n), Addr(host, port, from), true
}

// Addr joins a host and a port that the node at the address from has named. An empty or unknown ("?") host stands for
// the host of from.
func Addr(host, port, from string) string {
	own, _, err := net.SplitHostPort(from)
	if err == nil && (host == "" || host == "?") {
		host = own
	}
	return net.JoinHostPort(host, port)
}
