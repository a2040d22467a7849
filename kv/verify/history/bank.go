package history

import (
	"fmt"
	"strconv"
)

// Add changes an Account by Number. A transfer is an operation with two of them.
const Add Kind = "add"

// account sums up the writes of one Account.
type account struct {
	opening   int64
	low, high int64 // bounds of the sum of the transfers, some of which have unknown outcomes
	settled   int64 // when the last acknowledged write returned
}

// CheckBalances checks the operations on Account keys. A Set opens an account before any other operation on it, a missing
// key holds 0, and each read is of all accounts between which transfers happen. Every read must show the total of the
// opening balances, and no negative balance. A read after the last acknowledged transfer of an account must also show the
// effect of each transfer once: a whole transfer that is lost or repeated leaves the total as it is.
func CheckBalances(ops []Operation) (counts Transactions, found []Anomaly) {
	accounts := make(map[string]account)
	var reads []*Operation
	for i := range ops {
		o := &ops[i]
		if !o.on(Account) || o.Aborted {
			continue
		}
		if o.Steps[0].Kind != Set {
			counts.count(o)
		}
		if o.Writes() {
			for j := range o.Steps {
				s := &o.Steps[j]
				accounts[s.Key] = accounts[s.Key].after(o, s)
			}
		} else if !o.Unknown {
			reads = append(reads, o)
		}
	}
	var wrong anomalies
	reported := make(map[string]bool) // a wrong total usually stays, so only the first read of each bank is reported
	for _, o := range reads {
		if name, text := checkBalancesRead(o, accounts); name != "" && !reported[o.Steps[0].Key] {
			reported[o.Steps[0].Key] = true
			wrong.add(name, text, o)
		}
	}
	return counts, wrong
}

// after returns the account with one more write.
func (a account) after(o *Operation, s *Step) account {
	switch {
	case s.Kind == Set:
		a.opening, _ = strconv.ParseInt(s.Value, 10, 64) // reads show a balance that is no number
	case o.Unknown:
		a.low, a.high = a.low+min(s.Number, 0), a.high+max(s.Number, 0)
	default:
		a.low, a.high, a.settled = a.low+s.Number, a.high+s.Number, max(a.settled, o.Return)
	}
	return a
}

// checkBalancesRead returns the name and text of a read's anomaly, or empty strings.
func checkBalancesRead(o *Operation, accounts map[string]account) (name, text string) {
	var total, opening int64
	for _, s := range o.Steps {
		balance, err := strconv.ParseInt(s.Got, 10, 64)
		if s.Found && (err != nil || balance < 0) {
			return "invalid-balance", fmt.Sprintf("%s holds %q", s.Key, s.Got)
		}
		a := accounts[s.Key]
		total, opening = total+balance, opening+a.opening
		if low, high := a.opening+a.low, a.opening+a.high; o.Call > a.settled && (balance < low || balance > high) {
			name, text = "wrong-balance", fmt.Sprintf("%s holds %d, but its transfers leave between %d and %d", s.Key, balance, low, high)
		}
	}
	if total != opening {
		return "wrong-total", fmt.Sprintf("%s and the keys read with it hold %d in total, not %d", o.Steps[0].Key, total, opening)
	}
	return name, text
}
