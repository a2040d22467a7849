package reference

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/node/metrics"
	"raftkv/kv/wire"
	"raftkv/tests/reference/page"
)

func TestReferenceMetrics(t *testing.T) {
	p := page.New("Metrics", "All metrics that a node shows to Prometheus under `/metrics`.")
	p.Paragraph("Labels are in braces. Each metric also has the label `node`. " +
		"`/metrics` also has the usual metrics of Go (`go_*`) and of the process (`process_*`).")
	var rows [][]string
	for _, f := range gathered(t) {
		if !strings.HasPrefix(f.GetName(), "raftkv_") {
			continue
		}
		var labels []string
		for _, l := range f.Metric[0].Label {
			if l.GetName() != "node" {
				labels = append(labels, l.GetName())
			}
		}
		name := f.GetName()
		if len(labels) > 0 {
			name += "{" + strings.Join(labels, ",") + "}"
		}
		rows = append(rows, []string{page.Code(name), strings.ToLower(f.GetType().String()), page.Prose(f.GetHelp())})
	}
	p.Table([]string{"metric", "type", "meaning"}, rows...)
	p.Check(t, "metrics.md", *update)
}

// gathered returns all metrics of a node that has something to say of each. It fails if one
// is sent that Describe does not announce, or announced and not sent.
func gathered(t *testing.T) []*dto.MetricFamily {
	t.Helper()
	m := metrics.New("n1", "v1")
	sources := metrics.Sources{
		Groups: func() []metrics.GroupState {
			return []metrics.GroupState{{
				ID: 1, Serving: true, Status: wire.ReplicaStatus{Role: wire.RoleLeader}, Matches: map[string]uint64{"n2": 1},
				Pipelined: map[string]uint64{"entry": 1},
			}}
		},
		Cluster:         func() metrics.ShardMap { return metrics.ShardMap{} },
		Conditions:      func(emit func(metrics.Condition)) { emit(metrics.Condition{Name: "slow_disk"}) },
		Commands:        func(emit func(command, outcome string, n uint64)) { emit("get", "ok", 1) },
		Transactions:    func(emit func(event string, n uint64)) { emit("job", 1) },
		Reads:           func() metrics.Distribution { return metrics.Distribution{} },
		Writes:          func() metrics.Distribution { return metrics.Distribution{} },
		Connections:     func() metrics.Connections { return metrics.Connections{} },
		Memory:          func() (state, limit int64) { return 0, 0 },
		ClientMemory:    func() budget.Usage { return budget.Usage{} },
		DiskFree:        func() int64 { return 0 },
		Refuses:         func() bool { return true },
		DroppedLogLines: func() uint64 { return 0 },
		CertificateDays: func() (int, bool) { return 0, true },
	}
	for field, value := range reflect.ValueOf(sources).Fields() {
		if value.IsNil() {
			t.Errorf("give metrics.Sources.%s a value here", field.Name)
		}
	}
	m.Watch(sources)
	m.Group(1)
	m.Decided("move-slots")
	m.Happened("finish-migration")

	// A node's registry sends what its collectors do. One that is pedantic compares that with
	// what they announce.
	own, ok := m.Gatherer().(prometheus.Collector)
	if !ok {
		t.Fatal("the registry of a node cannot be collected")
	}
	pedantic := prometheus.NewPedanticRegistry()
	if err := pedantic.Register(own); err != nil {
		t.Fatal(err)
	}
	families, err := pedantic.Gather()
	if err != nil {
		t.Fatalf("what kv/node/metrics sends is not what Describe announces: %v", err)
	}
	for _, name := range announced(own) {
		if strings.HasPrefix(name, "raftkv_") && !slices.ContainsFunc(families, func(f *dto.MetricFamily) bool { return f.GetName() == name }) {
			t.Errorf("%s is announced and not sent: let this test give it a value", name)
		}
	}
	return families
}

var fullName = regexp.MustCompile(`fqName: "([^"]+)"`)

// announced returns the names that Describe sends.
func announced(c prometheus.Collector) (names []string) {
	ch := make(chan *prometheus.Desc)
	go func() {
		c.Describe(ch)
		close(ch)
	}()
	for d := range ch {
		names = append(names, fullName.FindStringSubmatch(d.String())[1])
	}
	return names
}
