package reference

import (
	"slices"
	"strings"
	"testing"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
	"raftkv/tests/reference/page"
)

func TestReferenceFaults(t *testing.T) {
	p := page.New("Faults", "All kinds of faults that can be injected into a cluster, and the classes from which `raftkv check` draws.")
	p.Paragraph("[Breaking a cluster on purpose](../faults.md) shows how to use them.")
	p.Paragraph("A fault is a line such as `cut n1 n2 for 10s`. `raftkv fault`, `RAFTKV.FAULT`, `POST /v1/faults` and `raftkv check --faults` all take it; " +
		"faults of processes (`kill` and what follows it) need a cluster of `raftkv up` or `raftkv exec`, and " +
		"only `raftkv fault` and `kvtest` take `rolling-restart` and `wipe`.")
	p.Paragraph("Each line may end with `for TIME`, after which the fault is undone, `seed N`, which repeats what was decided by chance, and " +
		"`breaking RULE`, which breaks [a rule](../faults.md#broken-rules) meanwhile. " +
		"Times are such as `200ms` or `1m30s`, sizes such as `100kb`, and groups are numbers.")

	p.Section(2, "Kinds")
	classes := check.Explain()
	var rows [][]string
	for _, k := range faultinject.Kinds() {
		var in []string
		for _, c := range classes {
			if slices.Contains(c.Kinds, k.Kind) {
				in = append(in, string(c.Class))
			}
		}
		rows = append(rows, []string{page.Code(k.Syntax), page.Code(k.Example), strings.Join(in, ", "), page.Prose(k.Meaning)})
	}
	p.Table([]string{"fault", "example", "class", "what happens"}, rows...)

	p.Section(2, "Messages")
	p.Paragraph("`hold` and `discard` select requests by kind, sender, receiver and group. A node that starts learns these faults " +
		"within its first milliseconds.")
	p.Table([]string{"kind", "requests"},
		[]string{"`entries`", "AppendEntries, except heartbeats"},
		[]string{"`new-entries`", "only those with an entry of the leader's own term; entries of earlier terms pass"},
		[]string{"`heartbeats`", "a leader's heartbeats, which also confirm reads"},
		[]string{"`pre-votes`, `votes`", "a candidate's requests"},
		[]string{"`handovers`", "TimeoutNow, by which a leader hands over"},
		[]string{"`snapshots`", "InstallSnapshot"},
		[]string{"`all`", "each of these; forwarded commands still pass"})

	p.Section(2, "Steps")
	steps := faultinject.Steps()
	migration := slices.IndexFunc(steps, func(step string) bool { return strings.HasPrefix(step, "migration-") })
	meanings := map[string]string{
		"voted":                "the node's vote is on its disk, and the reply has not left",
		"elected":              "the node has won an election and has sent nothing yet",
		"snapshot-written":     "its own snapshot is written, but neither synced nor in place",
		"snapshot-stored":      "that snapshot is in place, and the log is not compacted yet",
		"snapshot-received":    "the leader's snapshot is on its disk, and its state is not replaced yet",
		"transaction-prepared": "all groups of a transaction have voted yes, and its coordinator has decided nothing yet",
		"transaction-decided":  "group 0 has committed it, and its groups are still locked",
	}
	rows = nil
	for _, step := range steps[:migration] {
		rows = append(rows, []string{page.Code(step), meanings[step]})
	}
	rows = append(rows, []string{"`" + strings.Join(steps[migration:], "`, `") + "`",
		"the leader of the source group is about to take this step of a [migration](../internals/migration.md)"})
	p.Table([]string{"step of `crash-at` and `stop-at`", "moment"}, rows...)

	p.Section(2, "Classes")
	p.Paragraph("`raftkv check --faults` takes classes, `all`, `none`, and lines; in these `LEADER` and `NODE` stand for nodes. A fault without a class comes only if it is named, as in `raftkv check --faults 'ring'`.")
	rows = nil
	for _, c := range classes {
		kinds := make([]string, len(c.Kinds))
		for i, k := range c.Kinds {
			kinds[i] = string(k)
		}
		rows = append(rows, []string{page.Code(string(c.Class)), page.Prose(c.Meaning), strings.Join(kinds, ", ")})
	}
	p.Table([]string{"class", "what happens", "faults"}, rows...)

	p.Section(2, "Sequences")
	p.Paragraph("A sequence is a scripted series of faults and commands in [the simulator](../internals/testing.md#the-simulator). " +
		"`raftkv sim --faults half-resolved,kill` limits the search to the sequences and classes that you name. " +
		"In a [scenario](../fault-tests.md#scenarios), write `sequence late-votes for 2s`.")
	p.Table([]string{"sequence", "what happens"}, sequenceRows(t, false)...)
	p.Paragraph("These sequences need more than one group:")
	p.Table([]string{"sequence", "what happens"}, sequenceRows(t, true)...)
	p.Check(t, "faults.md", *update)
}

func sequenceRows(t *testing.T, severalGroups bool) (rows [][]string) {
	t.Helper()
	for _, name := range slices.Sorted(slices.Values(trial.Sequences)) {
		if trial.NeedsSeveralGroups(name) != severalGroups {
			continue
		}
		if trial.Descriptions[name] == "" {
			t.Errorf("the sequence %s has no line in trial.Descriptions", name)
		}
		rows = append(rows, []string{page.Code(name), page.Prose(trial.Descriptions[name])})
	}
	return rows
}
