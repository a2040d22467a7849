package reference

import (
	"testing"

	"raftkv/kv/platform/eventlog"
	"raftkv/tests/reference/page"
)

func TestReferenceLogTopics(t *testing.T) {
	p := page.New("Topics of the log", "The topics of the lines in a node's log and in its trace.")
	p.Paragraph("Each line has one topic, in the field `topic`. " +
		"The log is `log/node.jsonl` in the node's folder, the trace `log/trace.jsonl` beside it.")
	var rows [][]string
	for _, s := range eventlog.Subjects() {
		rows = append(rows, []string{page.Code(s.Topic), page.Prose(s.Log), page.Prose(s.Trace)})
	}
	p.Table([]string{"topic", "in the log", "in the trace"}, rows...)
	p.Check(t, "log-topics.md", *update)
}
