package logreport_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/admin/logreport"
)

func TestRowsNameTheFlagThatRemovesThem(t *testing.T) {
	logs := map[string][]byte{
		"n1": []byte(`{"t":"2030-01-01T00:00:01Z","level":"info","node":"n1","topic":"election","msg":"a"}
{"t":"2030-01-01T00:00:03Z","level":"error","node":"n1","topic":"election","msg":"c"}
{"t":"2030-01-01T00:`),
		"n2": []byte(`{"t":"2030-01-01T00:00:02Z","level":"warn","node":"n2","topic":"snapshot","msg":"b"}
{"t":"2030-01-01T00:00:04Z","level":"warn","node":"n2","topic":"election","msg":"d"}`),
	}
	for query, want := range map[logreport.Query]string{
		{}: "a: b: c: d:",
		{Node: "n1", Topic: "election", Level: "warn"}: "a:level b:topic c: d:node",
	} {
		report, err := logreport.Of(logs, query)
		var rows []string
		for _, row := range report.Rows {
			rows = append(rows, row.Text[len(row.Text)-1:]+":"+row.RemovedBy)
		}
		if got := strings.Join(rows, " "); err != nil || got != want {
			t.Errorf("%+v: got %q, %v; want %q", query, got, err, want)
		}
	}
	if _, err := logreport.Of(logs, logreport.Query{Level: "loud"}); err == nil {
		t.Error("an unknown level is accepted")
	}
}

func TestEvidenceIsThatOfTheCrash(t *testing.T) {
	logs := make(map[string][]byte)
	write := func(clock, node, msg string) string {
		line := fmt.Sprintf(`{"t":"2030-01-01T00:%sZ","level":"info","node":%q,"topic":"node","msg":%q}`, clock, node, msg)
		logs[node] = fmt.Appendln(logs[node], line)
		return line
	}
	check := func(cause string, want ...string) {
		t.Helper()
		report, err := logreport.Of(logs, logreport.Query{})
		var marked []string
		for _, row := range report.Rows {
			if row.Evidence {
				marked = append(marked, row.Raw)
			}
		}
		if err != nil || !strings.Contains(report.Why, cause) || !slices.Equal(marked, want) {
			t.Errorf("got %q with the evidence %q, %v; want %q with %q", report.Why, marked, err, cause, want)
		}
	}
	write("00:00", "n1", "starting")
	write("00:00", "n2", "starting")
	write("00:00", "n3", "starting")
	write("00:10", "n2", "stopped")
	write("09:00", "n2", "starting")
	last := write("20:00", "n1", "a routine line")
	check("n2 was stopped")

	start := write("20:02", "n1", "starting")
	write("20:02", "n1", "a line at the same time")
	check("n1 crashed, and restarted after", last, start)
}
