package history

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// Add changes an Account by Number. A transfer is an operation with two of them.
const Add Kind = "add"

// CheckBalances checks the operations on Account keys. A Set opens an account before any other operation on it, a missing
// key holds 0, and each read is of all accounts between which transfers happen. Every read must show the total of the
// opening balances, and no negative balance. A lost or repeated transfer leaves the total as it is, so a read must also show
// each transfer that returned before it, none that was called after it, and each of the others once or not at all.
func CheckBalances(ops []Operation) (counts Transactions, found []Anomaly) {
	var wrong anomalies
	for _, p := range partition(slices.DeleteFunc(slices.Clone(ops), func(o Operation) bool { return !o.on(Account) || o.Aborted })) {
		slices.SortStableFunc(p.ops, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
		b := bank{opening: make(map[string]int64), moved: make(map[string]int64)}
		var reads []*Operation
		for i := range p.ops {
			o := &p.ops[i]
			if o.Steps[0].Kind != Set {
				counts.count(o)
			}
			if o.Writes() {
				b.addWrite(o)
			} else if !o.Unknown {
				reads = append(reads, o)
			}
		}
		for _, o := range reads {
			if name, text := b.checkRead(o); name != "" {
				wrong.add(name, text, o)
				break // a wrong balance usually stays
			}
		}
	}
	return counts, wrong
}

// bank follows a set of accounts through its reads, in the order of their calls.
type bank struct {
	opening map[string]int64
	moved   map[string]int64 // by the transfers that returned before the read
	begun   []*Operation     // the other transfers that were called before a read returned
	later   []*Operation     // in the order of their calls
}

func (b *bank) addWrite(o *Operation) {
	b.later = append(b.later, o)
	for _, s := range o.Steps {
		if s.Kind == Set {
			b.opening[s.Key], _ = strconv.ParseInt(s.Value, 10, 64) // reads show a balance that is no number
		}
	}
}

// advance moves on to a read, and returns the transfers that it may or may not show.
func (b *bank) advance(read *Operation) (optional []*Operation) {
	for len(b.later) > 0 && b.later[0].Call <= read.Return {
		b.begun, b.later = append(b.begun, b.later[0]), b.later[1:]
	}
	for _, o := range b.begun {
		if o.Return < read.Call {
			for _, s := range o.Steps {
				b.moved[s.Key] += s.Number
			}
		} else if o.Call <= read.Return {
			optional = append(optional, o)
		}
	}
	b.begun = slices.DeleteFunc(b.begun, func(o *Operation) bool { return o.Return < read.Call })
	return optional
}

// checkRead returns the name and text of a read's anomaly, or empty strings.
func (b *bank) checkRead(o *Operation) (name, text string) {
	optional := b.advance(o)
	var total, opening int64
	var expected, differences []int64
	for _, s := range o.Steps {
		balance, err := strconv.ParseInt(s.Got, 10, 64)
		if s.Found && (err != nil || balance < 0) {
			return "invalid-balance", fmt.Sprintf("%s holds %q", s.Key, s.Got)
		}
		total, opening = total+balance, opening+b.opening[s.Key]
		certain := b.opening[s.Key] + b.moved[s.Key]
		expected, differences = append(expected, certain), append(differences, balance-certain)
	}
	if total != opening {
		return "wrong-total", fmt.Sprintf("%s and the keys read with it hold %d in total, not %d", o.Steps[0].Key, total, opening)
	}
	if !maySumTo(differences, effects(optional, o)) {
		return "wrong-balance", fmt.Sprintf("earlier transfers leave %v in %s and the keys read with it, and the %d concurrent or "+
			"unknown ones cannot add %v", expected, o.Steps[0].Key, len(optional), differences)
	}
	return "", ""
}

// effects returns the amounts that each transfer adds to the accounts of a read. They are sorted by account, so that maySumTo
// completes one account after the other.
func effects(transfers []*Operation, read *Operation) (all [][]int64) {
	for _, o := range transfers {
		amounts := make([]int64, len(read.Steps))
		for i := range amounts {
			for j := range o.Steps {
				if o.Steps[j].Key == read.Steps[i].Key {
					amounts[i] += o.Steps[j].Number
				}
			}
		}
		all = append(all, amounts)
	}
	largestFirst := func(x, y int64) int { return cmp.Compare(max(y, -y), max(x, -x)) }
	slices.SortFunc(all, func(a, b []int64) int { return slices.CompareFunc(a, b, largestFirst) })
	return all
}

// maxSubsetSteps bounds the search of maySumTo, which is exponential.
const maxSubsetSteps = 5000

// maySumTo returns false only if no subset of the vectors sums to the target. It always does if one component is out of their reach.
func maySumTo(target []int64, vectors [][]int64) bool {
	// Row i has the bounds of the sums of vectors[i:], and the rest of the target for these.
	n := len(target)
	size := (len(vectors) + 1) * n
	low, high, rest := make([]int64, size), make([]int64, size), make([]int64, size)
	for at := size - n - 1; at >= 0; at-- {
		amount := vectors[at/n][at%n]
		low[at], high[at] = low[at+n]+min(amount, 0), high[at+n]+max(amount, 0)
	}
	copy(rest, target)
	steps := 0
	var from func(i int) bool
	from = func(i int) bool {
		for at := i * n; at < (i+1)*n; at++ {
			if rest[at] < low[at] || rest[at] > high[at] {
				return false
			}
		}
		steps++
		if i == len(vectors) || steps > maxSubsetSteps {
			return true
		}
		for times := range int64(2) {
			for j, amount := range vectors[i] {
				rest[(i+1)*n+j] = rest[i*n+j] - times*amount
			}
			if from(i + 1) {
				return true
			}
		}
		return false
	}
	return from(0)
}
