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

func TestEvidenceIsThatOfTwoLeaders(t *testing.T) {
	logs := make(map[string][]byte)
	write := func(second int, node, msg, fields string) string {
		line := fmt.Sprintf(`{"t":"2030-01-01T00:00:0%d.000000000Z","level":"info","node":%q,"topic":"node","msg":%q,%s}`,
			second, node, msg, fields)
		logs[node] = fmt.Appendln(logs[node], line)
		return line
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		write(0, node, "starting", `"cluster":"c"`)
	}
	const term = `"group":1,"term":4`
	var want, marked []string
	for i, node := range []string{"n2", "n3"} {
		write(i+1, node, "vote granted", term+`,"from":"`+node+`.5"`)
		want = append(want, write(i+1, node, "vote granted", term+`,"from":"n1.5"`), write(i+1, node, "election won", term))
		write(i+1, node, "entering leader state", term)
	}
	report, err := logreport.Of(logs, logreport.Query{})
	for _, row := range report.Rows {
		if row.Evidence {
			marked = append(marked, row.Raw)
		}
	}
	if err != nil || !strings.Contains(report.Why, "n1 voted twice") || !slices.Equal(marked, want) {
		t.Errorf("got %q with the evidence %q, %v; want %q", report.Why, marked, err, want)
	}
}
