package main

import (
	"reflect"
	"strings"
	"testing"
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
	var failed []string
	show(strings.NewReader(events), &said, func(r result) { failed = append(failed, r.Failed...) })
	if said.String() != want {
		t.Errorf("it shows\n%swant\n%s", &said, want)
	}
	if !reflect.DeepEqual(failed, []string{"did not build, timed out or crashed", "TestBad"}) {
		t.Errorf("the failures are %q", failed)
	}
}

// summary returns the verdict on the events of the package m/a.
func summary(events string) string {
	one := tier{hint: "Go on.", batches: []batch{{name: "one", packages: "./a"}}}
	var said strings.Builder
	records := openRecords(one, &said)
	records.seed = ""
	show(strings.NewReader(events), &said, func(r result) { records.add(one.batches[0], r) })
	records.add(one.batches[0], result{Seconds: 9})
	judge(one, []string{"./a"}, records).print(&said, true)
	return said.String()
}

func TestSummaryEndsWithTheResult(t *testing.T) {
	const events = `{"Package":"m/a","Test":"TestA","Action":"pass","Elapsed":1}
{"Package":"m/a","Test":"TestB","Action":"ACTION","Elapsed":2}
{"Package":"m/a","Action":"ACTION"}
`
	for action, want := range map[string]string{
		"pass": "PASS in 9 s. Go on.\n",
		"skip": "skipped: ./a  TestB\nPASS in 9 s, with 1 skipped. Go on.\n",
		"fail": "failed: ./a  TestB (batch one)\nFAIL after 9 s.\n",
	} {
		want = "\nThe slowest tests:\n   2.0 s  ./a  TestB\n   1.0 s  ./a  TestA\n\n" + want
		if said := summary(strings.ReplaceAll(events, "ACTION", action)); said != want {
			t.Errorf("it shows\n%swant\n%s", said, want)
		}
	}
}

func TestSummaryNamesRetriesAndUntriedCases(t *testing.T) {
	const events = `{"Package":"m/a","Test":"TestA","Action":"output","Output":"    a_test.go:1: RETRIED after a stall\n"}
{"Package":"m/a","Test":"TestA/ring","Action":"output","Output":"    a_test.go:2: NOT TRIED on this kernel\n"}
{"Package":"m/a","Test":"TestA/ring","Action":"pass"}
{"Package":"m/a","Test":"TestA/root","Action":"skip"}
{"Package":"m/a","Test":"TestA","Action":"pass"}
{"Package":"m/a","Action":"pass"}
`
	const want = `note: ./a  TestA: RETRIED after a stall
note: ./a  TestA/ring: NOT TRIED on this kernel
note: ./a  TestA/root: skipped
PASS in 9 s. Go on.
`
	if said := summary(events); !strings.HasSuffix(said, want) {
		t.Errorf("it shows\n%swant\n%s", said, want)
	}
}
