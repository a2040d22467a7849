package logreport_test

import (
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
