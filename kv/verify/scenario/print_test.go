package scenario

import (
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/verify/history"
)

// loggedCluster is one node that has only a log.
type loggedCluster struct {
	Cluster
	log string
}

func (c loggedCluster) Nodes() []Node     { return []Node{{ID: "n1"}} }
func (c loggedCluster) Log(string) []byte { return []byte(c.log) }

func TestLastEventsOmitTheStartupAndInternalFields(t *testing.T) {
	r := &Runner{cluster: loggedCluster{log: `
{"t":"2000-01-01T00:00:01.000Z","node":"n1","topic":"membership","msg":"the balancer is off","kind":"set-balance"}
{"t":"2000-01-01T00:00:03.000Z","node":"n1","topic":"membership","msg":"node n4 joins","epoch":9,"kind":"put-node","reason":""}
{"t":"2000-01-01T00:00:04.000Z","node":"n1","msg":"` + logline.HandsOver + `","to":"n2.5"}`}}
	r.record.Began = time.Date(2000, 1, 1, 0, 0, 2, 0, time.UTC)
	want := []string{"00:00:03.000 n1 node n4 joins", "00:00:04.000 n1 " + logline.HandsOver + " to=n2"}
	if got := r.lastEvents(); !slices.Equal(got, want) {
		t.Errorf("the events are %q, want %q", got, want)
	}
	all, err := events(t.Context(), r, nil)
	if err != nil || !strings.Contains(all, "kind=set-balance; node n4 joins epoch=9 kind=put-node reason=;") {
		t.Errorf("a scenario must still see every line and field, but sees %q, %v", all, err)
	}
}

func TestStatementThatCannotRunIsShownAsAnError(t *testing.T) {
	r := Result{Verdict: history.Undecided, Failure: &Failure{Line: 1, Text: "kill n9", Error: "unknown node"}}
	if got := r.Summary(); !strings.HasPrefix(got, "ERROR ") {
		t.Errorf("the summary is %q", got)
	}
}
