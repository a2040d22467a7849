//go:build long

package simulator

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/admin/summary"
)

// recent is how long a headline mentions what is over.
const recent = 20 * time.Second

var (
	sentenceEnd  = regexp.MustCompile(`\.(?: +|$)`)
	groupNumber  = regexp.MustCompile(`\b\d+\b`)
	placeholders = strings.NewReplacer("NODES", `(n\d+(?:(?:,| and) n\d+)*)`, "NODE", `(n\d+)`, "GROUPS", `(groups? \d+(?:(?:,| and) \d+)*)`,
		"TIME", `((?:at least )?[\d.]+ s)`)
)

func groupsIn(text string) (groups []uint32) {
	for _, number := range groupNumber.FindAllString(text, -1) {
		id, _ := strconv.Atoi(number) // it matched
		groups = append(groups, uint32(id))
	}
	return groups
}

// sentenceRule checks the sentences of one form. m has the sentence and the placeholders of its pattern.
type sentenceRule struct {
	pattern *regexp.Regexp
	check   func(j *sceneJudge, m []string)
}

func rule(pattern string, check func(j *sceneJudge, m []string)) sentenceRule {
	return sentenceRule{regexp.MustCompile("^(?:" + placeholders.Replace(pattern) + ")$"), check}
}

var sentenceRules = []sentenceRule{
	rule(`All is well: \d of \d nodes are up and all keys are available`, func(j *sceneJudge, m []string) {
		for _, node := range j.truth.nodes() {
			j.state(node, summary.Up)
		}
		j.require(len(j.groupsWithoutLeader(true)) == 0, m[0], "a group had no leader")
	}),
	rule(`NODE (?:died|was killed) TIME ago|NODE is down, last seen TIME ago`, func(j *sceneJudge, m []string) {
		j.lasting(m[0], m[1]+m[3], "crash", m[2]+m[4])
	}),
	rule(`NODE has not responded for TIME`, func(j *sceneJudge, m []string) { j.lasting(m[0], m[1], "pause", m[2]) }),
	rule(`NODE has been cut off from the others for TIME`, func(j *sceneJudge, m []string) { j.lasting(m[0], m[1], "isolated", m[2]) }),
	rule(`Requests to NODE fail until it is back`, func(j *sceneJudge, m []string) { j.state(m[1], summary.CutOff) }),
	rule(`Requests to NODE hang until it is back`, func(j *sceneJudge, m []string) { j.state(m[1], summary.Unresponsive) }),
	rule(`NODE cannot be reached from here: no response from \S+`, func(j *sceneJudge, m []string) { j.state(m[1], summary.Unresponsive) }),
	rule(`NODE is starting`, func(j *sceneJudge, m []string) { j.state(m[1], summary.Starting) }),
	rule(`NODES (?:is|are) back(?: and ha(?:s|ve) caught up)?`, (*sceneJudge).back),
	rule(`NODE (?:is back and has caught up as a follower|woke up, saw that the others had moved on, stepped down), `+
		`and has since been given GROUPS to lead`, func(j *sceneJudge, m []string) {
		j.back(m)
		j.leads(m)
	}),
	rule(`NODE woke up and thought that it still led`, func(j *sceneJudge, m []string) {
		j.require(slices.ContainsFunc(j.truth.find("pause", j.lately(), m[1]), func(p period) bool {
			return j.truth.find("leads", at(p.to-tolerance), m[1]) != nil
		}), m[0], "it did not")
	}),
	rule(`NODE now leads GROUPS`, (*sceneJudge).leads),
	rule(`To spread the leaders, the balancer has since given .*`, func(j *sceneJudge, m []string) {
		for _, given := range regexp.MustCompile(placeholders.Replace(`GROUPS to NODE`)).FindAllStringSubmatch(m[0], -1) {
			j.leads([]string{m[0], given[2], given[1]})
		}
	}),
	rule(`(?:No leader|Since then, GROUPS had no leader) for TIME`, (*sceneJudge).newestOutage),
	rule(`Group (\d+) got (?:a new leader|its leader back) TIME ago`, func(j *sceneJudge, m []string) {
		j.require(slices.ContainsFunc(j.gaps, func(g trueGap) bool {
			return g.group == groupsIn(m[1])[0] && j.allows(m[2], j.age(g.ends))
		}), m[0], "the gaps were %v", j.gaps)
	}),
	rule(`Group (\d+) has had no leader for TIME: an election is in progress`, func(j *sceneJudge, m []string) {
		j.require(slices.ContainsFunc(j.gaps, func(g trueGap) bool {
			return g.group == groupsIn(m[1])[0] && g.ends.to >= j.shown.from && j.allows(m[2], j.age(g.begins))
		}), m[0], "the gaps were %v", j.gaps)
	}),
	rule(`Group (\d+) has no leader(?: yet|: an election is in progress)`, func(j *sceneJudge, m []string) {
		j.require(j.leaderless(groupsIn(m[1])[0]), m[0], "it had one")
	}),
	rule(`Requests for its keys are waiting|Not all its groups have a new leader yet`, func(j *sceneJudge, m []string) {
		j.require(len(j.groupsWithoutLeader(false)) > 0, m[0], "all groups had leaders")
	}),
	rule(`It still thinks that it leads`, func(j *sceneJudge, m []string) {
		j.require(slices.ContainsFunc(j.truth.nodes(), func(node string) bool {
			return j.truth.find("leads", j.shown, node) != nil && j.truth.find("isolated", j.shown, node) != nil
		}), m[0], "no such node did")
	}),
	rule(`No group lost its leader`, func(j *sceneJudge, m []string) {
		lost := time.Duration(0) // the newest fault of a node
		for _, p := range j.truth.find(absent+" isolated", j.shown) {
			lost = max(lost, p.from)
		}
		for _, g := range j.gaps {
			during := g.begins.to > lost-pageTolerance && g.begins.to < j.shown.from && g.ends.from-g.begins.to > pageTolerance
			j.require(!during, m[0], "there was the gap of %v", g)
		}
	}),
	rule(`For TIME nothing could be read or written`, (*sceneJudge).totalOutage),
	rule(`(Nothing can be written or read|\d+% of the keys can be neither written nor read): (.*), `+
		`(?:and \d of \d is not a majority|so no majority is connected)`, (*sceneJudge).noMajority),
	rule(`NODE's disk is slow: each fsync takes 300 ms longer`, func(j *sceneJudge, m []string) { j.had(m[0], m[1], "slow", j.shown) }),
	rule(`NODE's clock is 30 s ahead`, func(j *sceneJudge, m []string) { j.had(m[0], m[1], "clock", j.shown) }),
	rule(`Clients do not notice it`, func(j *sceneJudge, m []string) {
		j.require(len(j.groupsWithoutLeader(true)) == 0, m[0], "a group had no leader")
	}),
	// These repeat a measurement of the nodes or of the test clients, or give advice. They do not depend on who led when.
	rule(`[\d,]+ writes? and [\d,]+ reads? per second|No requests right now|The slowest answer takes .*|Clients got [\d,]+ errors? lately|`+
		`Nothing was lost|All checked answers are still right|NODE is catching up: .*|NODE is degraded: .*|`+
		`The cluster can tolerate .*|Another failure could make keys unavailable|Service resumes when .*|A network fault is active|`+
		`The balancer spreads the leaders over the nodes|The others had moved on, so it stepped down`,
		func(j *sceneJudge, _ []string) { j.counts["measurements and advice"]++ }),
}

func (j *sceneJudge) sentences(text string) {
	for _, sentence := range sentenceEnd.Split(strings.TrimSpace(text), -1) {
		if sentence == "" {
			continue
		}
		j.counts["sentences"]++
		i := slices.IndexFunc(sentenceRules, func(r sentenceRule) bool { return r.pattern.MatchString(sentence) })
		j.require(i >= 0, sentence, "not understood")
		if i >= 0 {
			sentenceRules[i].check(j, sentenceRules[i].pattern.FindStringSubmatch(sentence))
		}
	}
}

// age returns how long ago a time of p may be, for a statement that is shown now.
func (j *sceneJudge) age(p period) period {
	return period{j.shown.from + pageLag - p.to, j.shown.to - p.from}.widened(pageTolerance)
}

func (j *sceneJudge) lately() period { return period{j.shown.from - recent, j.shown.to} }

func (j *sceneJudge) had(statement, node, kinds string, p period) {
	j.require(j.truth.find(kinds, p, node) != nil, statement, "%s had no fault", node)
}

// lasting judges the duration of a node's present fault. It counts from the node's last message or answer.
func (j *sceneJudge) lasting(statement, node, kinds, figure string) {
	found := j.truth.find(kinds, j.shown, node)
	fits := func(p period) bool { return j.allows(figure, j.age(period{p.from - heartbeatInterval, p.from})) }
	j.require(slices.ContainsFunc(found, fits), statement, "its faults were at %v", found)
}

func (j *sceneJudge) back(m []string) {
	for _, node := range nodeName.FindAllString(m[1], -1) {
		j.had(m[0], node, absent+" isolated", j.lately())
		j.state(node, summary.Up)
	}
}

func (j *sceneJudge) leads(m []string) {
	for _, group := range groupsIn(m[2]) {
		j.require(j.led(m[1], group), m[0], "it did not lead group %d", group)
	}
}

// groupsWithoutLeader lists the data groups that have lacked a leader lately: throughout, or at some time.
func (j *sceneJudge) groupsWithoutLeader(throughout bool) (groups []uint32) {
	for _, group := range j.dataGroups() {
		led := slices.ContainsFunc(j.truth.nodes(), func(node string) bool { return j.led(node, group) })
		if throughout && !led || !throughout && j.leaderless(group) {
			groups = append(groups, group)
		}
	}
	return groups
}

func (j *sceneJudge) dataGroups() (groups []uint32) {
	for _, g := range j.gaps {
		groups = append(groups, g.group)
	}
	return slices.Compact(slices.Sorted(slices.Values(groups)))
}

func (g trueGap) lengths() period {
	return period{g.ends.from - g.begins.to, g.ends.to - g.begins.from}.widened(pageTolerance)
}

// newestOutage requires the figure of a gap that no other noticeable one has outlasted.
func (j *sceneJudge) newestOutage(m []string) {
	var newest time.Duration
	for _, g := range j.gaps {
		if g.ends.to < j.shown.from && g.lengths().from > 0 {
			newest = max(newest, g.ends.from)
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(j.gaps), func(g trueGap) bool {
		return g.ends.to < newest-pageTolerance || g.ends.from > j.shown.to || m[1] != "" && g.group != groupsIn(m[1])[0]
	})
	fits := func(g trueGap) bool { return j.allows(m[2], g.lengths()) }
	j.require(slices.ContainsFunc(candidates, fits), m[0], "the newest gaps were %v", candidates)
}

// totalOutage requires a time of that length in which no group had a leader.
func (j *sceneJudge) totalOutage(m []string) {
	j.require(slices.ContainsFunc(j.gaps, func(first trueGap) bool {
		common, groups := first, make(map[uint32]bool)
		for _, g := range j.gaps {
			if g.begins.from < first.ends.from && g.ends.to >= first.ends.from {
				common.begins, groups[g.group] = period{max(common.begins.from, g.begins.from), max(common.begins.to, g.begins.to)}, true
			}
		}
		return len(groups) == len(j.dataGroups()) && first.ends.touches(j.lately()) && j.allows(m[1], common.lengths())
	}), m[0], "the gaps were %v", j.gaps)
}

var (
	missingNodes = regexp.MustCompile(placeholders.Replace(`NODES (?:is|are|has|have) (not responding|cut off|no contact)`))
	missingFacts = map[string]string{"not responding": absent, "cut off": "isolated", "no contact": "cut"}
)

// noMajority judges the share of the keys and the nodes that are blamed. Each group of these clusters has a copy on each node.
func (j *sceneJudge) noMajority(m []string) {
	j.require(strings.HasPrefix(m[1], "Nothing"), m[0], "all groups have the same nodes")
	blamed := 0
	for _, part := range missingNodes.FindAllStringSubmatch(m[2], -1) {
		for _, node := range nodeName.FindAllString(part[1], -1) {
			blamed++
			j.had(m[0], node, missingFacts[part[2]], j.shown)
		}
	}
	j.require(2*blamed >= len(j.truth.nodes()), m[0], "the others are a majority")
}
