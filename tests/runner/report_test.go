package main

import (
	"strings"
	"testing"
	"time"
)

// What has failed is told as `go test` tells it, and what has passed is not.
func TestShow(t *testing.T) {
	const events = `{"ImportPath":"c","Action":"build-output","Output":"c.go:1: undefined: x\n"}
{"Package":"c","Action":"output","Output":"FAIL\tc [build failed]\n"}
{"Package":"c","Action":"fail"}
{"Package":"a","Test":"TestGood","Action":"output","Output":"    a_test.go:1: hidden\n"}
{"Package":"a","Test":"TestGood","Action":"output","Output":"--- PASS: TestGood (2.00s)\n"}
{"Package":"a","Test":"TestGood","Action":"pass","Elapsed":2}
{"Package":"a","Action":"output","Output":"PASS\n"}
{"Package":"a","Action":"output","Output":"ok  \ta\t2.1s\n"}
{"Package":"a","Action":"pass","Elapsed":2.1}
{"Package":"b","Test":"TestGood","Action":"output","Output":"    b_test.go:1: hidden\n"}
{"Package":"b","Test":"TestGood","Action":"output","Output":"WARNING: DATA RACE\n"}
{"Package":"b","Test":"TestGood","Action":"pass","Elapsed":1}
{"Package":"b","Test":"TestBad","Action":"output","Output":"=== RUN   TestBad\n"}
{"Package":"b","Test":"TestBad","Action":"output","Output":"    b_test.go:2: wrong\n"}
{"Package":"b","Test":"TestBad","Action":"output","Output":"--- FAIL: TestBad (3.00s)\n"}
{"Package":"b","Test":"TestBad","Action":"fail","Elapsed":3}
{"Package":"b","Test":"TestEnds","Action":"output","Output":"    b_test.go:3: it was here\n"}
{"Package":"b","Test":"TestEnds","Action":"output","Output":"panic: test timed out after 10m0s\n"}
{"Package":"b","Action":"output","Output":"FAIL\tb\t600.1s\n"}
{"Package":"b","Action":"fail","Elapsed":600.1}
`
	const want = `c.go:1: undefined: x
FAIL	c [build failed]
ok  	a	2.1s
WARNING: DATA RACE
--- FAIL: TestBad (3.00s)
    b_test.go:2: wrong
    b_test.go:3: it was here
panic: test timed out after 10m0s
FAIL	b	600.1s
`
	var said strings.Builder
	tests := show(strings.NewReader(events), &said)
	if said.String() != want {
		t.Errorf("it shows\n%swant\n%s", &said, want)
	}
	if len(tests) != 3 || tests[2].Test != "TestBad" || tests[2].Elapsed != 3 {
		t.Errorf("the tests are %+v", tests)
	}
}

func TestSummaryEndsWithTheResult(t *testing.T) {
	for _, c := range []struct {
		action string
		passed bool
		want   string
	}{
		{"pass", true, "PASS in 9 s. Go on.\n"},
		{"skip", true, "skipped: b  TestB\nPASS in 9 s. Go on.\n"},
		{"fail", false, "failed: b  TestB\nFAIL after 9 s\n"},
	} {
		tests := []event{{Action: "pass", Package: "a", Test: "TestA", Elapsed: 1}, {Action: c.action, Package: "b", Test: "TestB", Elapsed: 2}}
		var said strings.Builder
		summarize(&said, tests, 9*time.Second, c.passed, "Go on.")
		if want := "\nThe slowest tests:\n   2.0 s  b  TestB\n   1.0 s  a  TestA\n\n" + c.want; said.String() != want {
			t.Errorf("it shows\n%swant\n%s", &said, want)
		}
	}
}

func TestSummaryNamesRetriesAndUntriedCases(t *testing.T) {
	const events = `{"Package":"a","Test":"TestA","Action":"output","Output":"    a_test.go:1: RETRIED after a stall\n"}
{"Package":"a","Test":"TestA/ring","Action":"output","Output":"    a_test.go:2: NOT TRIED on this kernel\n"}
{"Package":"a","Test":"TestA/ring","Action":"pass"}
{"Package":"a","Test":"TestA/root","Action":"skip"}
{"Package":"a","Test":"TestA","Action":"pass"}
{"Package":"a","Action":"pass"}
`
	const want = `note: a  TestA: RETRIED after a stall
note: a  TestA/ring: NOT TRIED on this kernel
note: a  TestA/root: skipped
PASS in 1 s.
`
	var said strings.Builder
	summarize(&said, show(strings.NewReader(events), &said), time.Second, true, "")
	if !strings.HasSuffix(said.String(), want) {
		t.Errorf("it shows\n%swant\n%s", &said, want)
	}
}
