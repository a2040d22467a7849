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
	p := page.New("Faults", "All kinds of faults, and the classes from which `raftkv check` draws.")
	p.Paragraph("[Breaking a cluster on purpose](../faults.md) shows how to use them.")
	p.Paragraph("A fault is a line such as `cut n1 n2 for 10s`. " +
		"Faults of processes (`kill` and what follows it) need a cluster of `raftkv up` or `raftkv exec`.")
	writeFaultEntries(p)
	p.Paragraph("Each line may end with `for TIME`, after which the fault is undone, `seed N`, which repeats what was decided by chance, and " +
		"`breaking RULE`, which breaks [a rule](../faults.md#broken-rules) meanwhile.")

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
	p.Paragraph("`hold` and `discard` take these kinds. A node that starts learns these faults " +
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

	writeFaultDetails(p)

	p.Section(2, "Classes")
	p.Paragraph("`raftkv check --faults` injects a fault without a class only if it is named. " +
		"With `--addr`, `all` leaves out `kill`, `pause`, `election` and `failover`.")
	rows = nil
	for _, c := range classes {
		rows = append(rows, []string{page.Code(string(c.Class)), page.Prose(c.Meaning)})
	}
	p.Table([]string{"class", "what happens"}, rows...)

	p.Section(2, "Sequences")
	p.Paragraph("A sequence is a scripted series of faults and commands in [the simulator](../internals/testing.md#the-simulator). " +
		"[`raftkv sim --faults`](test-commands.md) takes their names, and `kv/verify/sim/trial/descriptions.go` describes each. " +
		"In a [scenario](scenarios.md), write `sequence late-votes for 2s`; all but `move-slot` need `--sim`.")
	p.Paragraph("These sequences need several groups: `" + strings.Join(sequencesOfSeveralGroups(t), "`, `") + "`.")
	p.Check(t, "faults.md", *update)
}

// writeFaultDetails adds the sections that do not come from tables of the code.
func writeFaultDetails(p *page.Page) {
	p.Section(2, "Names")
	p.Table([]string{"[name](../faults.md#names-of-nodes)", "nodes"},
		[]string{"`leader`, `follower`, `voters`", "the leader of group 1, one follower, and all voters. " +
			"During an election the fault waits a few seconds"},
		[]string{"`others(leader,n2)`", "all other nodes"},
		[]string{"`LEADER`, `NODE`", "in `--faults` and scenarios: the leader of a random key in use, and a random other node. " +
			"Elsewhere `leader` and `follower`"})

	p.Section(2, "Faults of nodes")
	p.Table([]string{"fault", "details"},
		[]string{"`cut`, `drop`", "A cut holds bytes back until it ends, as TCP does, so old requests may arrive late. " +
			"`drop` loses all requests on a connection, which is harsher than packet loss. " +
			"Faults of links never affect clients or healing"},
		[]string{"`torn-write`, `lost-write`", "Both lose only an unacknowledged write, and are the same with `--log-store boltdb`"},
		[]string{"`kill`, `pause`", "With `--for` the command stays in the foreground. " +
			"Overlapping faults last until the last one ends, or until `raftkv node start` or `node resume`"},
		[]string{"`campaign`", "A leader, non-voter or pre-candidate refuses it, and a candidate continues its election. " +
			"An isolated node soon is a pre-candidate, so use `discard entries` to get a candidate with a stale log"},
		[]string{"`wipe`, `flip-log`, `flip-snapshot`", "A group that loses most replicas cannot be healed, " +
			"so without `--force` a majority of each group must keep its data. " +
			"Wait until a broken node votes again before you break the next"})
	p.Paragraph("A node that restarts learns the active faults from the others, except those of its disk.")

	p.Section(2, "Faults of clients")
	p.Paragraph("These faults do not affect HTTP. `client` matches `CLIENT SETNAME`, and `once` means once in the whole cluster.")
	p.Paragraph("- Of several delays the longest applies, and of other faults the first injected. " +
		"A lost request or reply is not delayed, and the delay does not count as fired.\n" +
		"- A match inside `MULTI` hits the `EXEC`. Commands inside scripts never match.\n" +
		"- The delays of a pipeline overlap, except before a blocking command and for replies above 256 KiB.\n" +
		"- `lose-reply`, `uncertain` and `delay-reply` let errors such as `MOVED` pass. They also hit a `BRPOP` that was already waiting; " +
		"if it times out, `once` is not used up. `lose-request` and `uncertain-lost` act only when a command arrives.")

	p.Section(2, "When the median is wrong")
	p.Table([]string{"wrong clocks", "effect on [the group's time](../faults.md#wrong-clocks)"},
		[]string{"one of two, while the third node is down", "Keys expire by the earlier clock, and new times to live count from the later"},
		[]string{"a majority jumps ahead by more than a minute", "The nodes accept that after five minutes. " +
			"Times to live set meanwhile count from the new time, even if the jump is corrected, and `TTL` includes it"},
		[]string{"a majority is ahead in any other way, or since the nodes started", "Keys expire early by that amount. " +
			"After the correction, the time runs at half speed, and so stays ahead for twice that amount"},
		[]string{"a majority is behind", "Keys live up to twice as long until the clocks catch up"})
	p.Paragraph("While a group's time is ahead, fixed expiry times (`EXAT`, a restored backup) come early, " +
		"and times to live last up to twice as long. `raftkv status` and `raftkv doctor` report that. " +
		"A node that starts trusts its clock, so set the clock first.")
}

// sequencesOfSeveralGroups also checks that every sequence is described.
func sequencesOfSeveralGroups(t *testing.T) (names []string) {
	t.Helper()
	for _, name := range slices.Sorted(slices.Values(trial.Sequences)) {
		if trial.Descriptions[name] == "" {
			t.Errorf("the sequence %s has no line in trial.Descriptions", name)
		}
		if trial.NeedsSeveralGroups(name) {
			names = append(names, name)
		}
	}
	return names
}

func writeFaultEntries(p *page.Page) {
	var rows [][]string
	for _, entry := range faultinject.Entries {
		var refused []string
		for _, k := range faultinject.Kinds() {
			if !k.Kind.TakenBy(entry) {
				refused = append(refused, page.Code(string(k.Kind)))
			}
		}
		takes := "all"
		if len(refused) > 0 {
			takes += " but " + strings.Join(refused, ", ")
		}
		rows = append(rows, []string{string(entry), takes})
	}
	p.Table([]string{"entry", "faults"}, rows...)
}
