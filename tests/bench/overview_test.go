package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// measured is an overview in which raftkv is fast, etcd slow, and nats has failed everywhere.
func measured() *overview {
	v := &overview{Load: load{Keys: 1000, Value: 100}, Runs: 1, Systems: []string{raftkvWAL, etcdName, natsName}}
	for _, p := range overviewPoints() {
		for system, rate := range map[string]float64{raftkvWAL: 50_000, etcdName: 5000} {
			if p.Due > 0 {
				rate = min(rate, p.Due)
			}
			v.Measurements = append(v.Measurements, measurement{point: p, System: system, Rate: rate, P50: time.Millisecond, P99: 2 * time.Millisecond, P999: 3 * time.Millisecond})
		}
	}
	v.Footprints = []footprint{{System: raftkvWAL, Key: 300, Restarts: []time.Duration{time.Second}}}
	return v
}

// The pages that an update may change, and their text before it.
const (
	benchPage, oldBenchPage             = "tests/bench/README.md", "before\n" + tableBegins + "old\n" + tableEnds + "after\n"
	performancePage, oldPerformancePage = "docs/performance.md", "before\n" + summaryBegins + "old\n" + tableEnds + "after\n"
	readmePage, oldReadmePage           = "README.md", "| writes a second, 64 clients | 9 with three; 1 with one group | 2 | 3 alone |\n"
)

// updated saves an overview, and draws it with -update into a new tree. It returns the tree's root and its pages.
func updated(t *testing.T, v *overview) (root string, pages map[string]string) {
	t.Helper()
	root = t.TempDir()
	pages = map[string]string{benchPage: oldBenchPage, performancePage: oldPerformancePage, readmePage: oldReadmePage}
	for name, text := range pages {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	results := filepath.Join(root, "results.json")
	if err := v.write(results); err != nil {
		t.Fatal(err)
	}
	if err := table(t.Context(), []string{"-draw", "-update", "-results", results, "-root", root}, io.Discard); err != nil {
		t.Fatal(err)
	}
	for name := range pages {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		pages[name] = string(text)
	}
	return root, pages
}

// expectTable checks that a page has all that is wanted, and that its last table is gone.
func expectTable(t *testing.T, page string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if strings.Contains(page, "old\n") {
		t.Error("the last table is still there")
	}
}

// A summary replaces the table of Performance and the README's figures, and nothing else.
func TestSummaryUpdatesTheManual(t *testing.T) {
	v := measured()
	v.Summary = true
	_, pages := updated(t, v)
	expectTable(t, pages[performancePage], "before\n"+summaryBegins, tableEnds+"after\n", "| SET/s, 64 clients | 50k | 5k | - |\n")
	if rows := strings.Count(pages[performancePage], "\n| ") - 1; rows != len(summaryPoints) {
		t.Errorf("%d rows instead of %d:\n%s", rows, len(summaryPoints), pages[performancePage])
	}
	if want := "| writes a second, 64 clients | 9 with three; 50k with one group | 5k | - alone |\n"; pages[readmePage] != want {
		t.Errorf("the README is %q", pages[readmePage])
	}
	if pages[benchPage] != oldBenchPage {
		t.Errorf("the whole table has changed:\n%s", pages[benchPage])
	}
}

// The whole table and the picture replace the last ones, and nothing else.
func TestOverviewUpdatesThePage(t *testing.T) {
	root, pages := updated(t, measured())
	expectTable(t, pages[benchPage],
		"before\n"+tableBegins, tableEnds+"after\n",
		"|  | raftkv | etcd | NATS KV |\n",
		"| SET/s, 64 clients | 50k | 5k | - |\n",
		"| GET at 20k/s: p50, p99, p99.9 in ms | 1.00, 2.00, 3.00 | too slow | - |\n",
		"| restart with 1k keys, s | 1.00 | - | - |\n",
	)
	if pages[performancePage] != oldPerformancePage || pages[readmePage] != oldReadmePage {
		t.Errorf("the manual has changed:\n%s\n%s", pages[performancePage], pages[readmePage])
	}
	picture, err := os.Open(filepath.Join(root, "tests", "bench", "table.svg"))
	if err != nil {
		t.Fatal(err)
	}
	defer picture.Close()
	for d := xml.NewDecoder(picture); ; {
		if _, err := d.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("the picture is no XML: %v", err)
		}
	}
}

func TestOverviewShowsRanges(t *testing.T) {
	v := measured()
	for _, m := range measured().Measurements {
		m.Run, m.Rate, m.P99 = 1, 3*m.Rate, 3*m.P99
		v.Measurements = append(v.Measurements, m)
	}
	var table strings.Builder
	v.writeTable(&table)
	for _, want := range []string{"| SET/s, 64 clients | 100k (50k..150k) |", "| 1.00, 4.00 (2.00..6.00), 3.00 |"} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, &table)
		}
	}
}

func TestVerdict(t *testing.T) {
	for _, c := range []struct {
		ahead, pairs int
		want         string
	}{{15, 15, "faster"}, {12, 15, "faster"}, {11, 15, ""}, {7, 15, ""}, {4, 15, ""}, {3, 15, "slower"}, {0, 15, "slower"}, {3, 3, ""}} {
		if got := verdict(c.ahead, c.pairs); got != c.want {
			t.Errorf("ahead in %d of %d pairs: %q, want %q", c.ahead, c.pairs, got, c.want)
		}
	}
}

func TestQuartiles(t *testing.T) {
	if low, middle, high := quartiles([]float64{5, 1, 4, 2, 3}); low != 2 || middle != 3 || high != 4 {
		t.Errorf("%v, %v, %v", low, middle, high)
	}
}

func TestPairPoints(t *testing.T) {
	if todo, err := pairPoints([]string{"pipelined"}); err != nil || len(todo) != 2 {
		t.Errorf("%v, %v", todo, err)
	}
	if todo, err := pairPoints([]string{"set", "get", "pipelined", "values"}); err != nil || len(todo) != 16 {
		t.Errorf("%d points, %v", len(todo), err)
	}
	if _, err := pairPoints([]string{"set", "put"}); err == nil {
		t.Error("there is no operation put")
	}
}

// What large values leave behind must not be there while small ones are measured, in any run.
func TestLargeValuesComeAfterAllOtherRuns(t *testing.T) {
	const runs = 3
	seen, large := make(map[step]bool), false
	for _, s := range schedule(overviewPoints(), runs) {
		if large && s.Value == 0 {
			t.Errorf("run %d of %s %s comes after large values", s.run+1, s.Op, s.label())
		}
		seen[s], large = true, large || s.Value > 0
	}
	if want := runs * len(overviewPoints()); len(seen) != want || !large {
		t.Errorf("%d different steps instead of %d; large values: %t", len(seen), want, large)
	}
}
