package history

import "testing"

func TestBalances(t *testing.T) {
	const a, b = "a" + Account, "b" + Account
	opening := Operation{Call: 1, Return: 2, Steps: []Step{{Kind: Set, Key: a, Value: "10"}}}
	transfer := func(end int64) Operation {
		steps := []Step{{Kind: Add, Key: a, Number: -4}, {Kind: Add, Key: b, Number: 4}}
		return Operation{Call: 3, Return: end, Unknown: end == Never, Steps: steps}
	}
	later := transfer(8)
	later.Call = 7
	refused := transfer(4)
	refused.Aborted = true
	for _, c := range []struct {
		name, want string
		transfer   Operation
		a, b       string // as read from 5 to 6
	}{
		{"after a transfer", "", transfer(4), "6", "4"},
		{"during a transfer", "", transfer(9), "10", ""},
		{"an unknown outcome that happened", "", transfer(Never), "6", "4"},
		{"an unknown outcome that did not", "", transfer(Never), "10", ""},
		{"half a transfer", "wrong-total", transfer(9), "6", ""},
		{"the other half", "wrong-total", transfer(Never), "10", "4"},
		{"all keys missing", "wrong-total", transfer(9), "", ""},
		{"a lost transfer", "wrong-balance", transfer(4), "10", ""},
		{"a repeated transfer", "wrong-balance", transfer(Never), "2", "8"},
		{"a refused transfer that happened", "wrong-balance", refused, "6", "4"},
		{"a part of an unknown amount", "wrong-balance", transfer(Never), "9", "1"},
		{"an overdraft", "invalid-balance", transfer(9), "-1", "11"},
		{"no number", "invalid-balance", transfer(9), "10", "x"},
	} {
		read := Operation{Call: 5, Return: 6, Steps: []Step{
			{Kind: Get, Key: a, Found: c.a != "", Got: c.a}, {Kind: Get, Key: b, Found: c.b != "", Got: c.b},
		}}
		if counts, found := CheckBalances([]Operation{opening, c.transfer, read, later}); anomalyNames(found) != c.want || counts.Reads != 1 {
			t.Errorf("%s: want %q, got %q, %+v", c.name, c.want, found, counts)
		}
	}
}
