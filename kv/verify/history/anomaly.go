package history

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"raftkv/shard"
)

// A key whose name ends in one of these belongs to transactions over many keys, for which the search for an order would
// take too long.
const (
	TxnList = ".txn"     // a list that only gets unique tokens; see CheckSerializable
	Account = ".account" // a number; see CheckBalances
)

func (o *Operation) on(ending string) bool {
	return len(o.Steps) > 0 && path.Ext(o.Steps[0].Key) == ending
}

// Transactional reports whether CheckSerializable or CheckBalances checks the operation.
func (o *Operation) Transactional() bool { return o.on(TxnList) || o.on(Account) }

// Transactions counts the acknowledged operations that one of these two has checked.
type Transactions struct {
	Reads       int // that write nothing
	Writes      int
	AcrossSlots int // of both
}

// Add adds the counts of another part of the history.
func (t *Transactions) Add(more Transactions) {
	t.Reads, t.Writes, t.AcrossSlots = t.Reads+more.Reads, t.Writes+more.Writes, t.AcrossSlots+more.AcrossSlots
}

func (t *Transactions) count(o *Operation) {
	if o.Unknown || o.Aborted {
		return
	}
	if o.Writes() {
		t.Writes++
	} else {
		t.Reads++
	}
	slot := shard.Slot([]byte(o.Steps[0].Key))
	if slices.ContainsFunc(o.Steps[1:], func(s Step) bool { return shard.Slot([]byte(s.Key)) != slot }) {
		t.AcrossSlots++
	}
}

// Anomaly is a violation that transactions show.
type Anomaly struct {
	Name  string   // Adya's and Elle's, where they have one, such as "G1a" and "G-single-realtime"
	Text  string   // one line
	Proof []string // the transactions as T1, T2 and so on, and for a cycle why each precedes the next
	Keys  []string // of the transactions
}

// maxAnomalies bounds the anomalies of one check: a broken rule causes thousands.
const maxAnomalies = 20

type anomalies []Anomaly

// add notes an anomaly with the transactions that show it.
func (a *anomalies) add(name, text string, transactions ...*Operation) {
	if len(*a) == maxAnomalies {
		return
	}
	found := Anomaly{Name: name, Text: text}
	for i, o := range transactions {
		for _, s := range o.Steps {
			if !slices.Contains(found.Keys, s.Key) {
				found.Keys = append(found.Keys, s.Key)
			}
		}
		end := "outcome unknown"
		if !o.Unknown {
			end = "returned at " + moment(o.Return)
		}
		if o.Aborted {
			end = "refused"
		}
		found.Proof = append(found.Proof,
			fmt.Sprintf("T%d: client %d at %s, called at %s, %s", i+1, o.Client, cmp.Or(o.Node, "any node"), moment(o.Call), end),
			"    "+o.String())
	}
	*a = append(*a, found)
}

func moment(ns int64) string {
	return strconv.FormatFloat(time.Duration(ns).Seconds(), 'f', 6, 64) + " s"
}

// addCycle names a cycle and explains each of its edges.
func (a *anomalies) addCycle(g *graph, cycle []hop) {
	if len(*a) == maxAnomalies {
		return
	}
	first := slices.MinFunc(cycle, func(x, y hop) int { return cmp.Compare(g.transactions[x.from].Call, g.transactions[y.from].Call) })
	at := slices.Index(cycle, first)
	var transactions []*Operation
	var reasons []string
	var kinds [realTime + 1]int
	for i, h := range slices.Concat(cycle[at:], cycle[:at]) {
		kinds[h.kind]++
		transactions = append(transactions, g.transactions[h.from])
		from, to := fmt.Sprint("T", i+1), fmt.Sprint("T", (i+1)%len(cycle)+1)
		reasons = append(reasons, fmt.Sprintf("%s precedes %s: %s", from, to, h.reason(from, to)))
	}
	name, meaning := "G0", "write cycle"
	switch {
	case kinds[readWrite] > 1:
		name, meaning = "G2", "anti-dependency cycle"
	case kinds[readWrite] == 1 && kinds[realTime] > 0:
		name, meaning = "G-single", "stale read"
	case kinds[readWrite] == 1:
		name, meaning = "G-single", "read skew"
	case kinds[writeRead] > 0:
		name, meaning = "G1c", "circular information flow"
	}
	if kinds[realTime] > 0 {
		name += "-realtime"
	}
	a.add(name, fmt.Sprintf("%s: the dependencies of %d transactions form a cycle", meaning, len(cycle)), transactions...)
	found := &(*a)[len(*a)-1]
	found.Proof = append(found.Proof, reasons...)
}

func (e *edge) reason(from, to string) string {
	switch e.kind {
	case writeWrite:
		return fmt.Sprintf("%s appended %s to %s behind %s of %s", to, e.after.Value, e.after.Key, e.before.Value, from)
	case writeRead:
		return fmt.Sprintf("%s read %s with %s, which %s appended", to, e.after.Key, e.before.Value, from)
	case readWrite:
		return fmt.Sprintf("%s read %s without %s, which %s appended", from, e.before.Key, e.after.Value, to)
	}
	return fmt.Sprintf("%s returned before %s was called", from, to)
}
