package show

import (
	"fmt"
	"slices"

	"raftkv/kv/logs/reign"
	"raftkv/kv/logs/suggest"
	"raftkv/kv/platform/humanize"
)

// maxWordings bounds the list above a timeline, because a --leader may match any line.
const maxWordings = 20

// wordings prints one line of each wording that counts as a victory, so that the user can see a misreading.
func (t *Timeline) wordings() {
	var taken []suggest.Suggestion
	index := make(map[string]int)
	for _, line := range t.reader.Victories() {
		shape := reign.Shape(line.Text)
		if _, seen := index[shape]; !seen {
			index[shape] = len(taken)
			taken = append(taken, suggest.Suggestion{Line: line.Quote()})
		}
		taken[index[shape]].Count++
	}
	if len(taken) == 0 {
		return
	}
	t.examples("Read as a won election (--leader sets other words):", taken)
	if t.window.Leader == nil {
		t.examples("Similar, but not counted:", t.likely.NearMisses())
	}
	fmt.Fprintln(t.out)
}

func (t *Timeline) examples(title string, all []suggest.Suggestion) {
	if len(all) > 0 {
		fmt.Fprintln(t.out, title)
	}
	for _, s := range all[:min(len(all), maxWordings)] {
		fmt.Fprintf(t.out, "  %s like: %s\n", humanize.Count(s.Count, "line"), safe(s.Line))
	}
	if len(all) > maxWordings {
		fmt.Fprintf(t.out, "  and %s\n", humanize.Count(len(all)-maxWordings, "more wording"))
	}
}

// suggest prints the lines that may announce a leader, with a command if one has passed the trial on the log.
func (t *Timeline) suggest(likely []suggest.Suggestion) {
	if len(likely) == 0 {
		return
	}
	s, condition := likely[0], ""
	switch {
	case s.Flags == nil || t.window.Command == nil:
		t.examples("\nThese lines may announce a leader, but a command for them would be a guess:", likely)
		fmt.Fprintln(t.out, leaderAdvice)
		return
	case slices.Contains(s.Flags, "--one-node"):
		condition = ", and each file is of one node"
	case s.Node != "":
		condition = ", and " + safe(s.Node) + " is that leader"
	}
	fmt.Fprintf(t.out, "\nIf this announces a leader (%s like it)%s:\n  %s\ntry:\n  %s\n",
		humanize.Count(s.Count, "line"), condition, safe(s.Line), safe(t.window.Command(s.Flags)))
}

const leaderAdvice = "If one does, give its words, as in --leader '{node} is in charge of term {term}'."
