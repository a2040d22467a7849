//go:build long

package check

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/tests/cluster"
)

// TestPlantedAnomalies records runs of `raftkv check` with its default flags, workloads and faults. Each must pass, and must fail
// with any single anomaly. Runs follow until every kind of anomaly has had a place. The checks that need a live cluster have TestTeeth.
func TestPlantedAnomalies(t *testing.T) {
	const maxRuns, perKey = 8, 3
	c := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{"--enable-faults"}, Standalone: true})
	planted, caught := make([]int, len(anomalies)), make([]int, len(anomalies))
	for run := 0; run < maxRuns && slices.Contains(planted, 0) && !t.Failed(); run++ {
		parts, rnd := record(t, c), rand.New(rand.NewPCG(uint64(run), 1))
		for i, a := range anomalies {
			keys, count := regexp.MustCompile(a.keys), 0
			for _, key := range slices.Sorted(maps.Keys(parts)) {
				if !keys.MatchString(key) || count >= 10*perKey {
					continue
				}
				for _, p := range a.plantIn(parts[key], rnd, perKey) {
					count++
					report := check.Rejudge(t.Context(), p.ops, 0)
					if slices.ContainsFunc(report.Problems, func(p check.Problem) bool { return p.Check == a.check }) {
						caught[i]++
					} else {
						t.Errorf("%s: %s at %s, called at %d, is judged %s", a.workload, a.name, p.op, p.op.Call, report.Result)
					}
				}
			}
			planted[i] += count
		}
	}
	var allPlanted, allCaught int
	for i, a := range anomalies {
		t.Logf("%-12s %-28s %d of %d caught", a.workload, a.name, caught[i], planted[i])
		allPlanted, allCaught = allPlanted+planted[i], allCaught+caught[i]
		if planted[i] == 0 {
			t.Errorf("%s: no history had a place for: %s", a.workload, a.name)
		}
	}
	t.Logf("%d of %d anomalies of %d kinds caught", allCaught, allPlanted, len(anomalies))
	for _, w := range check.Workloads {
		if w != check.Watched && !slices.ContainsFunc(anomalies, func(a anomaly) bool { return a.workload == w }) {
			t.Errorf("the workload %s has no anomaly", w)
		}
	}
}

// record returns the history of a default run, split into the sets of keys that are used together, by the least key of each.
func record(t *testing.T, c *cluster.Cluster) map[string][]history.Operation {
	path := filepath.Join(t.ArtifactDir(), "history.jsonl")
	out, err := exec.CommandContext(t.Context(), cluster.Binary(t), "check", "--quiet", "--data", c.Dir(), "--out", t.ArtifactDir()).Output()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	ops, err := history.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	slices.SortStableFunc(ops, func(a, b history.Operation) int { return cmp.Compare(a.Call, b.Call) })
	parent := make(map[string]string)
	root := func(key string) string {
		for parent[key] != "" {
			key = parent[key]
		}
		return key
	}
	for _, o := range ops {
		for _, s := range o.Steps {
			if a, b := root(s.Key), root(o.Steps[0].Key); a != b {
				parent[max(a, b)] = min(a, b)
			}
		}
	}
	parts := make(map[string][]history.Operation)
	for _, o := range ops {
		key := root(o.Steps[0].Key)
		parts[key] = append(parts[key], o)
	}
	for key, part := range parts {
		if report := check.Rejudge(t.Context(), part, 0); len(report.Problems) > 0 {
			t.Fatalf("%s fails unchanged: %s", key, strings.Join(report.Problems[0].Describe(), "\n"))
		}
	}
	return parts
}

// plantIn returns up to n copies of a history, each with the anomaly at another operation.
func (a *anomaly) plantIn(ops []history.Operation, rnd *rand.Rand, n int) (planted []place) {
	var fresh []history.Operation
	for _, at := range rnd.Perm(len(ops)) {
		if len(planted) == n {
			break
		}
		if fresh == nil {
			fresh = slices.Clone(ops)
			for i := range fresh {
				fresh[i].Steps = slices.Clone(fresh[i].Steps)
			}
		}
		p := place{fresh, &fresh[at], &fresh[at].Steps[0]}
		if p.acknowledged() && a.plant(&p) {
			planted, fresh = append(planted, p), nil
		}
	}
	return planted
}
