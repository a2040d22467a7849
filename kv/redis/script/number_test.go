package script

import "testing"

func TestNumbersAsArguments(t *testing.T) {
	for f, want := range map[float64]string{ // as redis-server 7.2 writes them
		3:              "3",
		-7:             "-7",
		1e18:           "1000000000000000000",
		0.1:            "0.1",
		-0.5:           "-0.5",
		10.0 / 3:       "3.3333333333333335",
		0.00001:        "0.00001",
		0.0009765625:   "9.765625e-4",
		1e300:          "1e+300",
		1.5e-9:         "1.5e-9",
		1234567.890625: "1234567.890625",
	} {
		if got := argumentText(f); got != want {
			t.Errorf("%g: %s, want %s", f, got, want)
		}
	}
}

func TestResultsAreThoseOfAMD64(t *testing.T) {
	for expression, want := range map[string]string{
		`('abc'):sub(1, math.huge)`:           "",
		`('abc'):sub(0/0)`:                    "abc",
		`('abc'):sub(1.9, '2.9')`:             "ab",
		`select('#', ('abc'):byte(1, 1e19))`:  "0",
		`(pcall(select, math.huge, 1))`:       "false",
		`math.ldexp(1, 1e19)`:                 "0",
		`0/0`:                                 "-nan",
		`-(0/0)`:                              "nan",
		`string.format('%+f', math.huge * 0)`: "-nan",
	} {
		if got := newLocal().eval("return tostring("+expression+")", "0"); string(got.Str) != want {
			t.Errorf("%s is %q, want %q", expression, got.Str, want)
		}
	}
}
