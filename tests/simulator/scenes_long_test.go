//go:build long

package simulator

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/logline"
	"raftkv/kv/verify/sim/host"
)

const (
	// pageTolerance is the precision of a time on the page: a node checks every 200 ms that it runs.
	pageTolerance = 250 * time.Millisecond
	// pageLag is how long the page may show an old state: it waits a second for a node's answer, and then for the next scene.
	pageLag = 1500 * time.Millisecond
)

// sceneJudge compares the page's scenes and the output of `status` with the truth. A sentence that it does not understand is wrong.
type sceneJudge struct {
	t      *testing.T
	truth  truth
	gaps   []trueGap
	shown  period // in which the present statements must have been true
	counts map[string]int
	faults []string
	told   map[string]bool
}

// trueGap is a time without a leader. It may count from any time of begins, and until any time of ends.
type trueGap struct {
	group        uint32
	begins, ends period
}

func (g trueGap) String() string {
	return fmt.Sprint("group ", g.group, " from ", g.begins, " to ", g.ends)
}

func newSceneJudge(t *testing.T, facts truth, logs []logLine) *sceneJudge {
	j := &sceneJudge{t: t, truth: facts, counts: make(map[string]int), told: make(map[string]bool)}
	for _, x := range facts {
		if x.kind != "leads" || x.group == 0 {
			continue
		}
		end, next := facts.end(x), facts.unreachable(x).to
		for _, pause := range facts.find("pause", period{x.from, end.from}, x.node) {
			if pause.from > x.from && pause.to < end.from {
				j.gaps = append(j.gaps, trueGap{x.group, period{pause.from, pause.from}, period{pause.to, pause.to}})
			}
		}
		// The page counts until the next leader serves.
		gap := trueGap{x.group, end, period{next, next}}
		for _, l := range logs {
			if l.Msg == logline.Serves && l.Group == x.group && l.Term > x.term && l.at() > next && (gap.ends.to == next || l.at() < gap.ends.to) {
				gap.ends.to = l.at()
			}
		}
		j.gaps = append(j.gaps, gap)
	}
	return j
}

// require notes a wrong statement, but only the first time.
func (j *sceneJudge) require(holds bool, statement, format string, args ...any) {
	if shape := regexp.MustCompile(`\d+`).ReplaceAllString(statement, ""); !holds && !j.told[shape] {
		j.told[shape] = true
		j.faults = append(j.faults, fmt.Sprint("at ", j.shown.to, ", ", statement, ": ", fmt.Sprintf(format, args...)))
	}
}

func sinceEpoch(ms int64) time.Duration {
	if ms == 0 {
		return forever
	}
	return time.UnixMilli(ms).Sub(host.Epoch)
}

func at(t time.Duration) period { return period{t, t} }

func (j *sceneJudge) scene(s *summary.Scene) {
	now := sinceEpoch(s.AtMS)
	j.shown = period{now - pageLag, now}
	j.sentences(s.Headline.Text + " " + s.Headline.Detail)
	for _, n := range s.Nodes {
		j.state(n.ID, n.State)
	}
	for _, g := range s.Groups {
		j.require(g.Leader == "" || j.led(g.Leader, g.ID), fmt.Sprint(g.Leader, " leads group ", g.ID), "it did not")
		j.require(g.Leader != "" || j.leaderless(g.ID), fmt.Sprint("nobody leads group ", g.ID), "it had a leader")
	}
	for _, r := range s.Reigns {
		j.reign(r)
	}
	var drawn [][]period
	for _, g := range s.Gaps {
		j.gap(g)
		drawn = append(drawn, make([][]period, max(0, int(g.Group)+1-len(drawn)))...)
		drawn[g.Group] = append(drawn[g.Group], period{sinceEpoch(g.FromMS), sinceEpoch(g.ToMS)})
	}
	for _, g := range j.gaps {
		hidden := []period{{g.begins.to, min(g.ends.from, j.shown.from)}}
		if int(g.group) < len(drawn) {
			hidden = hidden[0].without(drawn[g.group])
		}
		lacks := slices.ContainsFunc(hidden, func(p period) bool { return p.length() > pageTolerance })
		j.require(!lacks, "the scene", "lacks the outage of %v", g)
	}
}

// led reports whether a node has led a group lately, with a majority.
func (j *sceneJudge) led(node string, group uint32) bool {
	return slices.ContainsFunc(j.truth.reigns(group), func(x *fact) bool {
		ran := period{x.from, j.truth.end(x).to}.within(j.shown)
		return x.node == node && ran.without(j.truth.find("pause", ran, node)) != nil
	})
}

// leaderless reports whether a group has lately had no leader that serves.
func (j *sceneJudge) leaderless(group uint32) bool {
	return j.shown.from < j.truth.reigns(group)[0].from || slices.ContainsFunc(j.gaps, func(g trueGap) bool {
		return g.group == group && j.shown.touches(period{g.begins.from, g.ends.to})
	})
}

// stateFacts has the kinds of facts of which a node in a state must have had one lately.
var stateFacts = map[summary.State]string{summary.Dead: "crash stop", summary.Unresponsive: "pause", summary.CutOff: "isolated"}

func (j *sceneJudge) state(node string, state summary.State) {
	statement := fmt.Sprint(node, " is ", state)
	switch state {
	case summary.Up:
		j.require(j.shown.without(j.truth.find(absent, j.shown, node)) != nil, statement, "it did not run")
	case summary.Starting:
		started := func(p period) bool { return p.from > j.shown.from-20*time.Second }
		j.require(slices.ContainsFunc(j.truth.find("runs", j.shown, node), started), statement, "it had started long ago")
	default:
		j.require(j.truth.find(stateFacts[state], j.shown, node) != nil, statement, "it had no such fault")
	}
}

func (j *sceneJudge) reign(r summary.Reign) {
	p := period{sinceEpoch(r.FromMS), min(sinceEpoch(r.ToMS), j.shown.to)}
	statement := fmt.Sprintf("%s led group %d in term %d at %v", r.Node, r.Group, r.Term, p)
	reigns := j.truth.reigns(r.Group)
	i := slices.IndexFunc(reigns, func(x *fact) bool { return x.node == r.Node && x.term == r.Term })
	j.require(i >= 0, statement, "there was no such leader")
	if i < 0 {
		return
	}
	// The end of a recent leadership may not be known yet.
	led := period{reigns[i].from, j.truth.end(reigns[i]).to}
	j.require(p.from > led.from-pageTolerance && min(p.to, j.shown.from) < max(p.from, led.to)+pageTolerance, statement, "it led %v", led)
}

func (j *sceneJudge) gap(g summary.Gap) {
	j.counts["gaps"]++
	p := period{sinceEpoch(g.FromMS), sinceEpoch(g.ToMS)}
	statement, slack := fmt.Sprint("the gap of group ", g.Group, " at ", p, " of ", g.Outage), pageTolerance
	if g.Outage == "" { // it has no figure, because reports are missing
		slack = pageLag
	}
	own := slices.DeleteFunc(slices.Clone(j.gaps), func(x trueGap) bool { return x.group != g.Group })
	j.require(slices.ContainsFunc(own, func(x trueGap) bool {
		if g.AtLeast {
			x.begins.to = x.ends.from
		}
		ends := x.ends.widened(slack).touches(at(p.to)) || p.to == forever && x.ends.to >= j.shown.from
		return x.begins.widened(slack).touches(at(p.from)) && ends
	}), statement, "the gaps were %v", own)
	j.require(g.Outage == "" || j.allows(g.Outage, at(p.length())), statement, "the figure is not its length")
}

// allows reports whether a figure such as "at least 3.2 s" fits one of some lengths. Its last digit may be rounded or cut off.
func (j *sceneJudge) allows(figure string, lengths period) bool {
	number, atLeast := strings.CutPrefix(strings.TrimSuffix(figure, " s"), "at least ")
	value := must(time.ParseDuration(number + "s"))(j.t)
	_, fraction, _ := strings.Cut(number, ".")
	allowed := at(value).widened([]time.Duration{time.Second, 100 * time.Millisecond, 10 * time.Millisecond}[len(fraction)])
	if atLeast {
		allowed.to = forever
	}
	return allowed.touches(lengths)
}

var roleRow = regexp.MustCompile(`^  (n\d+)  +(is (?:paused|not running|not responding|cut off|starting|up)|follower|leads [\w ,]+?)  `)

// roleStates are the states behind the roles of `status`, unless they are summary.Up.
var roleStates = map[string]summary.State{
	"is paused": summary.Unresponsive, "is not responding": summary.Unresponsive, "is not running": summary.Dead,
	"is cut off": summary.CutOff, "is starting": summary.Starting,
}

// status judges the headline and the table of `status`. The other lines repeat faults and the nodes' own diagnoses.
func (j *sceneJudge) status(out statusOutput) {
	j.shown = period{out.from - pageLag, out.to}
	rows := 0
	for i, line := range strings.Split(strings.TrimPrefix(out.text, "waits for an answer; Ctrl-C ends the wait\n"), "\n") {
		if m := roleRow.FindStringSubmatch(line); m != nil {
			rows++
			j.state(m[1], cmp.Or(roleStates[m[2]], summary.Up))
			for _, group := range groupsIn(m[2]) {
				j.require(j.led(m[1], group), "status:"+line, "it did not")
			}
		} else if i == 0 || !regexp.MustCompile(`^  (To fix:|active fault:|n\d+:|version )`).MatchString(line) {
			j.sentences(line)
		}
	}
	j.require(rows == len(j.truth.nodes()), out.text, "lacks a node")
}
