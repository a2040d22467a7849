package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// CheckSerializable follows Elle's list-append checker (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
// Experimental Observations", 2020):
//
//  1. Tokens are unique and lists only grow, so a read shows the position of each of its tokens. So does the reply to an
//     append. All must agree.
//  2. A transaction is committed if it was acknowledged, or if its outcome is unknown and a token of it was read.
//  3. The positions give the dependencies between committed transactions, and their times give more.
//  4. The history is strictly serializable only if these form no cycle.
//
// Every anomaly is a violation. If all lists are read together in the end, every violation also gives an anomaly.

// appended is a token in a list.
type appended struct {
	op       *Operation
	step     *Step
	position int64      // from 1 on; 0: not known
	witness  *Operation // showed the position
	later    *appended  // the transaction's next token in this list
}

// listRead is a read by an acknowledged transaction.
type listRead struct {
	op     *Operation
	step   *Step
	length int64
}

// txnList is all that is known of one list.
type txnList struct {
	tokens     []*appended // in the order of the history
	byValue    map[string]*appended
	byPosition map[int64]*appended
	reads      []listRead
	disputed   bool // its order is contradictory, so it gives no dependencies
}

type listChecker struct {
	byKey map[string]*txnList
	lists []*txnList // in the order of the history, so that the result is deterministic
	found anomalies
}

// CheckSerializable checks that the transactions on TxnList keys are strictly serializable, in O(n log n) time.
func CheckSerializable(ops []Operation) (counts Transactions, found []Anomaly) {
	c := listChecker{byKey: make(map[string]*txnList)}
	var transactions []*Operation
	for i := range ops {
		if o := &ops[i]; o.on(TxnList) {
			transactions = append(transactions, o)
			counts.count(o)
			c.indexTokens(o)
		}
	}
	for _, o := range transactions {
		if !o.Unknown && !o.Aborted {
			c.observe(o)
		}
	}
	committed := slices.DeleteFunc(transactions, func(o *Operation) bool { return o.Aborted || o.Unknown && !c.wasRead(o) })
	g, node := newGraph(committed), make(map[*Operation]int, len(committed))
	for i, o := range committed {
		node[o] = i
	}
	for _, l := range c.lists {
		if c.checkOwnOrder(l); !l.disputed {
			l.addDependencies(g, node)
		}
	}
	for _, edges := range g.edges {
		slices.SortStableFunc(edges, func(a, b edge) int { return cmp.Compare(a.kind, b.kind) }) // name a cycle by its strongest edges
	}
	g.addRealTime()
	for _, cycle := range g.cycles(maxAnomalies - len(c.found)) {
		c.found.addCycle(g, cycle)
	}
	return counts, c.found
}

// dispute reports the first contradiction in a list. Later ones are usually its consequences.
func (c *listChecker) dispute(l *txnList, name, text string, transactions ...*Operation) {
	if !l.disputed {
		l.disputed = true
		c.found.add(name, text, slices.Compact(transactions)...)
	}
}

// indexTokens notes the tokens that a transaction tried to append.
func (c *listChecker) indexTokens(o *Operation) {
	previous := make(map[*txnList]*appended)
	for i := range o.Steps {
		s := &o.Steps[i]
		l := c.byKey[s.Key]
		if l == nil {
			l = &txnList{byValue: make(map[string]*appended), byPosition: make(map[int64]*appended)}
			c.byKey[s.Key], c.lists = l, append(c.lists, l)
		}
		switch {
		case s.Kind == Get:
		case s.Kind != Append || l.byValue[s.Value] != nil:
			c.dispute(l, "invalid-history", s.Key+" may only be read, and get each token once", o)
		default:
			a := &appended{op: o, step: s}
			if p := previous[l]; p != nil {
				p.later = a
			}
			previous[l], l.byValue[s.Value], l.tokens = a, a, append(l.tokens, a)
		}
	}
}

// observe takes the positions of tokens from the replies to an acknowledged transaction.
func (c *listChecker) observe(o *Operation) {
	lengths := make(map[*txnList]int64) // after the transaction's previous step on the list
	for i := range o.Steps {
		s := &o.Steps[i]
		l := c.byKey[s.Key]
		before, after := s.Number-1, s.Number
		if s.Kind == Get {
			before = c.observeRead(l, o, s)
			after = before
		} else {
			c.place(l, s.Key, s.Value, s.Number, o)
		}
		if length, again := lengths[l]; again && length != before || before < 0 {
			c.dispute(l, "internal", fmt.Sprintf("the length of %s went from %d to %d within one transaction", s.Key, length, before), o)
		}
		lengths[l] = after
	}
}

func (c *listChecker) observeRead(l *txnList, o *Operation, s *Step) (length int64) {
	last := ""
	for token := range strings.SplitAfterSeq(s.Got, "]") {
		if token != "" {
			length, last = length+1, token
			c.place(l, s.Key, token, length, o)
		}
	}
	if a := l.byValue[last]; a != nil && a.op != o && a.later != nil {
		text := fmt.Sprintf("intermediate read: %s was read with %s, but without %s of the same transaction", s.Key, last, a.later.step.Value)
		c.dispute(l, "G1b", text, a.op, o)
	}
	l.reads = append(l.reads, listRead{o, s, length})
	return length
}

// place notes that a reply to the witness showed a token at a position.
func (c *listChecker) place(l *txnList, key, token string, position int64, witness *Operation) {
	switch a, other := l.byValue[token], l.byPosition[position]; {
	case l.disputed || a != nil && a == other:
	case a == nil:
		c.dispute(l, "garbage-read", fmt.Sprintf("%s has %s, which no transaction appended", key, token), witness)
	case a.op.Aborted:
		c.dispute(l, "G1a", fmt.Sprintf("aborted read: %s has %s, whose transaction was refused", key, token), a.op, witness)
	case a.position != 0:
		text := fmt.Sprintf("%s has %s at position %d and at position %d", key, token, a.position, position)
		c.dispute(l, "incompatible-order", text, a.witness, witness)
	case other != nil:
		text := fmt.Sprintf("%s has both %s and %s at position %d", key, other.step.Value, token, position)
		c.dispute(l, "incompatible-order", text, other.witness, witness)
	default:
		a.position, a.witness, l.byPosition[position] = position, witness, a
	}
}

func (c *listChecker) wasRead(o *Operation) bool {
	return slices.ContainsFunc(o.Steps, func(s Step) bool {
		a := c.byKey[s.Key].byValue[s.Value]
		return a != nil && a.op == o && a.position != 0
	})
}

// checkOwnOrder checks that the tokens of each transaction are in the order of its steps, also if its outcome is unknown.
func (c *listChecker) checkOwnOrder(l *txnList) {
	for _, a := range l.tokens {
		if b := a.later; b != nil && b.position != 0 && (a.position == 0 || a.position > b.position) {
			text := fmt.Sprintf("%s has %s without %s of the same transaction before it", a.step.Key, b.step.Value, a.step.Value)
			c.dispute(l, "internal", text, a.op, b.witness)
		}
	}
}

// addDependencies adds the edges that the list causes. node has the committed transactions.
func (l *txnList) addDependencies(g *graph, node map[*Operation]int) {
	var placed, unplaced []*appended
	for _, a := range l.tokens {
		if a.position != 0 {
			placed = append(placed, a)
		} else if _, committed := node[a.op]; committed {
			unplaced = append(unplaced, a)
		}
	}
	slices.SortFunc(placed, func(a, b *appended) int { return cmp.Compare(a.position, b.position) })
	prefix := 0 // positions up to here are all known, so unplaced tokens come later. No read is longer
	for i, a := range placed {
		if a.position == int64(i+1) {
			prefix++
		}
		if i > 0 {
			g.add(node[placed[i-1].op], edge{node[a.op], writeWrite, placed[i-1].step, a.step})
		}
	}
	// Unplaced tokens have unknown outcomes and reads have known ones, so the junction joins no transaction to itself.
	unread := g.addJunction()
	for _, a := range unplaced {
		g.add(unread, edge{node[a.op], readWrite, nil, a.step})
		if prefix > 0 {
			g.add(node[placed[prefix-1].op], edge{node[a.op], writeWrite, placed[prefix-1].step, a.step})
		}
	}
	for _, r := range l.reads {
		if r.length > 0 {
			last := placed[r.length-1]
			g.add(node[last.op], edge{node[r.op], writeRead, last.step, r.step})
		}
		if r.length < int64(len(placed)) {
			next := placed[r.length]
			g.add(node[r.op], edge{node[next.op], readWrite, r.step, next.step})
		}
		g.add(node[r.op], edge{unread, readWrite, r.step, nil})
	}
}
