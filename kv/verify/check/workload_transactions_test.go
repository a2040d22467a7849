package check

import (
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/shard"
)

func TestTransactionKeysSpanGroups(t *testing.T) {
	for groups := 1; groups <= 5; groups++ {
		m := new(shard.Map)
		for slot := range m.Owner {
			m.Owner[slot] = uint32(1 + slot*groups/shard.Slots)
		}
		for number := range 20 {
			w := newWindow(7, number, 1+number%3, false)
			w.addTransactionKeys(7, m)
			slots, owners := make(map[uint16]bool), make(map[uint32]bool)
			for _, key := range w.transactions.bank.accounts {
				slot := shard.Slot([]byte(key))
				slots[slot], owners[m.Owner[slot]] = true, true
			}
			if len(slots) != transactionTags || len(owners) != min(groups, transactionTags) || !slots[w.tags[0].slot] {
				t.Errorf("%d groups: the accounts are in the slots %v of the groups %v", groups, slots, owners)
			}
			token := w.transactions.token.accounts
			if groups > 1 && m.Owner[shard.Slot([]byte(token[0]))] == m.Owner[shard.Slot([]byte(token[1]))] {
				t.Errorf("%d groups: %q are in one group", groups, token)
			}
		}
	}
}

// Transactions are judged by their own checks only, and refused ones are no operations.
func TestTransactionsAreJudgedAgain(t *testing.T) {
	const list, account = "l" + history.TxnList, "a" + history.Account
	refused := op(1, 2, history.Step{Kind: history.Append, Key: list, Value: "[1]"})
	refused.Aborted = true
	r := Rejudge(t.Context(), []history.Operation{
		refused, final(list, "[1]"), op(1, 2, history.Step{Kind: history.Set, Key: account, Value: "5"}), final(account, "4"),
	}, 0)
	var found []string
	for _, p := range r.Problems {
		name, _, _ := strings.Cut(p.Text, ":")
		if found = append(found, p.Check+" "+name); len(p.Proof) == 0 {
			t.Errorf("%s has no proof", p.Text)
		}
	}
	if r.Result != history.Violated || r.Operations != 3 || !slices.Equal(found, []string{"serializable G1a", "balances wrong-total"}) {
		t.Errorf("%s, %d operations: %q", r.Result, r.Operations, found)
	}
}
