//go:build long

package simulator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftkv/kv/logs/why"
	"raftkv/kv/verify/sim/host"
)

const (
	// tolerance covers the time between a change and its line, and the interval of heartbeats.
	tolerance = 60 * time.Millisecond
	// detection is how long a failure may go without any line, and alerting how long without an alert or its resolution.
	detection, alerting = time.Second, 4 * time.Second
	// clockCheck is how often a node compares its clocks.
	clockCheck = 200 * time.Millisecond
	// absent are the kinds of facts in which a node does not run, and disturbed those in which it may not answer.
	absent, disturbed = "crash stop pause", absent + " network lost-answers slow failing"
)

// judge compares logfilter's output for one excerpt with the truth. A statement that it does not understand is wrong.
type judge struct {
	excerpt
	t       *testing.T
	truth   truth
	end     time.Duration // of the last line
	counts  map[string]int
	faults  []string // the wrong statements
	named   []namedLink
	lines   map[loggedAt]bool
	figures map[string]bool          // the outages of the timeline, in the words of --why; true if it must repeat one
	lastEnd map[string]time.Duration // of the outages with each figure
}

type loggedAt struct {
	node string
	at   time.Duration
}

func newJudge(t *testing.T, facts truth, e excerpt, counts map[string]int) *judge {
	return &judge{
		t: t, truth: facts, excerpt: e, counts: counts,
		lines: make(map[loggedAt]bool), figures: make(map[string]bool), lastEnd: make(map[string]time.Duration),
	}
}

func (j *judge) wrong(statement, format string, args ...any) {
	j.faults = append(j.faults, statement+": "+fmt.Sprintf(format, args...))
}

const lateVotes = "its votes arrived after a later election"

const lengthPattern = `((?:at least |at most )?\d[\w.µ]*(?: to \d[\w.µ]*)?)`

var (
	headerRow = regexp.MustCompile(`^group (\d+)  \d+ leaders? in [^,]+(?:, \d+ gaps? of ` + lengthPattern + ` in total)?` +
		`(?:, leader not known for (\S+))?$`)
	timedRow  = regexp.MustCompile(`^  00:(\d\d):([\d.]+) +([^ 0].*)`)
	leaderRow = regexp.MustCompile(`^▶ (\w+) leads(?: in term (\d+))? for ` + lengthPattern + `(, to the end of the logs)?(?:: (.*))?$`)
	outageRow = regexp.MustCompile(`^(no (known )?leader for ` + lengthPattern + `)(?:, to the end of the logs)?(?:: (.*))?$`)
	quotedRow = regexp.MustCompile(`^(n\d+|injected fault): (.*)`)
)

// bounds returns the durations that a text allows, before rounding, and the one that it draws.
func (j *judge) bounds(text string) (allowed period, drawn time.Duration) {
	words := strings.Fields(text)
	drawn = must(time.ParseDuration(words[len(words)-1]))(j.t)
	allowed = period{drawn, drawn}
	switch {
	case len(words) == 1:
	case words[1] == "least":
		allowed.to = forever
	case words[1] == "most":
		allowed.from = 0
	default:
		allowed.from = must(time.ParseDuration(words[0]))(j.t)
	}
	return allowed.widened(tolerance + drawn/200), drawn
}

// lasts reports whether one of the periods has a length that the text allows.
func (j *judge) lasts(text string, periods []period) bool {
	allowed, _ := j.bounds(text)
	return slices.ContainsFunc(periods, func(p period) bool {
		d := p.within(period{0, j.end}).length()
		return allowed.touches(period{d, d})
	})
}

// bridged joins periods that less than the tolerance separates.
func bridged(periods []period) []period {
	whole := period{-forever, 2 * forever}
	return whole.without(slices.DeleteFunc(whole.without(periods), func(p period) bool { return p.length() < tolerance }))
}

func (j *judge) timeline(out string) {
	var group uint32
	var previous *fact
	shown, gaps := make(map[*fact]bool), make(map[uint32][]period)
	atLeast := make(map[uint32][]time.Duration) // the beginnings of the gaps that have only a lower bound
	for line := range strings.SplitSeq(out, "\n") {
		if header := headerRow.FindStringSubmatch(line); header != nil {
			group, previous = uint32(must(strconv.Atoi(header[1]))(j.t)), nil
			j.total(line, group, header[2])
			j.total(line, group, header[3])
		} else if strings.HasPrefix(line, "group ") {
			j.wrong(line, "not understood")
		}
		row := timedRow.FindStringSubmatch(line)
		if row == nil {
			continue
		}
		at, statement := must(time.ParseDuration(row[1]+"m"+row[2]+"s"))(j.t), fmt.Sprint("group ", group, line)
		if m := quotedRow.FindStringSubmatch(row[3]); m != nil {
			j.quote(statement, at, m[1], m[2])
		} else if m := leaderRow.FindStringSubmatch(row[3]); m != nil {
			x := j.leader(statement, group, at, m)
			shown[x] = true
			if m[5] != lateVotes { // such a leader does not end the reign before it
				previous = x
			}
		} else if m := outageRow.FindStringSubmatch(row[3]); m != nil {
			gaps[group] = append(gaps[group], j.outage(statement, group, at, previous, m))
			if strings.Contains(row[3], " for at least ") {
				atLeast[group] = append(atLeast[group], gaps[group][len(gaps[group])-1].from)
			}
			if m[4] != "" && previous != nil {
				j.cause(statement, m[4], previous, period{at, gaps[group][len(gaps[group])-1].to})
			}
		} else if strings.HasPrefix(row[3], "! ") {
			j.twoLeaders(row[3][2:])
		} else {
			j.wrong(statement, "not understood")
		}
	}
	if j.missing != "" && j.period == (period{0, forever}) && slices.Contains(j.truth.nodes(), j.missing) &&
		!strings.HasPrefix(out, "There is no log of "+j.missing) {
		j.wrong("timeline", "does not begin with the missing log")
	}
	for _, x := range j.truth {
		// The last lines of a run, or before a crash, may not have been written.
		if x.kind != "leads" || !j.complete() || x.from > j.end-tolerance {
			continue
		}
		if !shown[x] && x.length() > tolerance {
			j.wrong("timeline", "lacks %s in term %d of group %d at %v", x.node, x.term, x.group, x.period)
		}
		if x != j.truth.reigns(x.group)[0] {
			continue
		}
		for _, o := range j.truth.outages(x.group) {
			for _, hidden := range o.within(period{0, j.end}).without(gaps[x.group]) {
				// Without the last contact, the logs only bound an outage's beginning. The gap that follows says "at least".
				bounded := j.noFacts && slices.Contains(atLeast[x.group], hidden.to)
				if hidden.length() > detection && !bounded {
					j.wrong("timeline", "lacks %v of the outage %v of group %d", hidden, o, x.group)
				}
			}
		}
	}
}

// quote judges a row that repeats a line of a node, or of any node if it is about a fault.
func (j *judge) quote(statement string, t time.Duration, node, text string) {
	logged := func(n string) bool { return (n == node || node == "injected fault") && j.lines[loggedAt{n, t}] }
	if !slices.ContainsFunc(j.truth.nodes(), logged) || strings.Contains(text, "its log ends here") {
		j.wrong(statement, "there is no such line")
	}
	if text == "steps down only now" && j.truth.find("leads", at(t).widened(tolerance), node) == nil {
		j.wrong(statement, "it did not lead")
	}
}

// total checks that the sum of the gaps is not too high. Each gap has a check of its own.
func (j *judge) total(statement string, group uint32, text string) {
	var sum time.Duration
	whole := period{0, j.end}
	outages := j.truth.outages(group)
	for _, x := range j.truth.reigns(group) {
		outages = append(outages, period{j.truth.end(x).from, j.truth.unreachable(x).to})
	}
	for _, o := range whole.without(whole.without(outages)) { // the union
		sum += o.length()
	}
	if allowed, _ := j.bounds(cmp.Or(text, "0s")); allowed.from > sum+tolerance {
		j.wrong(statement, "the outages took %v", sum)
	}
}

func (j *judge) leader(statement string, group uint32, at time.Duration, m []string) *fact {
	j.counts["leaders"]++
	reigns := j.truth.reigns(group)
	i := slices.IndexFunc(reigns, func(x *fact) bool {
		began := (x.from-at).Abs() < tolerance || x.from < j.from+tolerance && x.to > at
		return x.node == m[1] && (m[2] == "" || m[2] == fmt.Sprint(x.term)) && began
	})
	if i < 0 {
		j.wrong(statement, "there was no such election")
		return nil
	}
	x := reigns[i]
	ends := j.truth.end(x)
	if allowed, _ := j.bounds(m[3]); !allowed.touches(period{min(ends.from, j.end) - at, min(ends.to, j.end) - at}) {
		j.wrong(statement, "it led until %v", ends)
	}
	older := slices.DeleteFunc(slices.Clone(reigns[:i]), func(y *fact) bool { return j.truth.undisputed(y).length() == 0 || y.term == x.term })
	switch {
	case m[5] == "":
	case m[5] == lateVotes && j.truth.undisputed(x).length() == 0:
	case slices.ContainsFunc(reigns, func(y *fact) bool { return y != x && y.term == x.term && m[5] == y.node+" has won the same term" }):
	case len(older) == 0:
		j.wrong(statement, "it was the first leader")
	case strings.HasSuffix(m[5], " handed over") && j.truth.find("handover", period{older[len(older)-1].from, at}, x.node) == nil:
		j.wrong(statement, "it got no order to campaign")
	default:
		old := older[len(older)-1]
		for _, rival := range older { // the logs may lack one of two leaders of a term
			if rival.term == old.term && old.node == j.missing {
				old = rival
			}
		}
		end := j.truth.undisputed(old).to
		j.cause(statement, m[5], old, period{end, end})
	}
	return x
}

func (j *judge) outage(statement string, group uint32, at time.Duration, old *fact, m []string) period {
	allowed, drawn := j.bounds(m[3])
	p, name := period{at, at + drawn}, fmt.Sprint("group ", group)
	if group == 0 {
		name = "the shard map"
	}
	j.figures[name+" had "+m[1]] = m[2] == "" && drawn > detection
	j.lastEnd[name+" had "+m[1]] = p.to + drawn/200
	if old == nil {
		j.wrong(statement, "no leader precedes it")
		return p
	}
	// The leader has ended at some time of ends, or has led on after a pause.
	ends, next := j.truth.end(old), min(j.truth.unreachable(old).to, j.end)
	slack := tolerance + drawn/200
	if m[2] != "" { // the logs do not prove this outage, but it must be one
		j.counts["gaps not known"]++
		paused := slices.ContainsFunc(j.truth.find("pause", p, old.node), func(q period) bool { return q.from < p.from+slack })
		if !paused && (p.from < ends.from-slack || p.to > next+slack) {
			j.wrong(statement, "the outage was from %v to %v", ends, next)
		}
		return p
	}
	j.counts["outages"]++
	pauses := j.truth.find("pause", old.period, old.node)
	pauses = slices.DeleteFunc(append(bridged(pauses), pauses...), func(o period) bool { return (min(o.to, j.end) - p.to).Abs() > slack })
	followsEnd := (next-p.to).Abs() <= slack && allowed.touches(period{next - ends.to, next - min(ends.from, next)})
	if !followsEnd && !j.lasts(m[3], pauses) {
		j.wrong(statement, "the outage was from %v to %v", ends, next)
	}
	return p
}

// causes are the statements about a node, with the facts of which one must have lasted until at most lag before them.
var causes = []struct {
	text  *regexp.Regexp // the node, and perhaps the length of the fact
	facts string
	own   bool // the fact is of a node that the text names
	lag   time.Duration
}{
	{regexp.MustCompile(`^(n\d+) crashed(?:, and restarted after ` + lengthPattern + `)?$`), "crash", true, 0},
	{regexp.MustCompile(`^(n\d+) was stopped(?:, and restarted after ` + lengthPattern + `)?$`), "stop", true, 0},
	{regexp.MustCompile(`^(n\d+) exited with an error(?:, and restarted after ` + lengthPattern + `)?: `), "stop", true, 0},
	{regexp.MustCompile(`^(n\d+) (?:hung: its process )?did not run for ` + lengthPattern + `$`), "pause", true, 0},
	{regexp.MustCompile(`^(n\d+) handed over$`), "handover", false, alerting},
	{regexp.MustCompile(`^n\d+ started an election while (n\d+) led$`), "campaign handover " + disturbed, false, alerting},
	{regexp.MustCompile(`^(n\d+) shut down its replica$`), "stopping", true, 0},
	{regexp.MustCompile(`^(n\d+) lost contact with a majority$`), "no-majority", true, 0},
	{regexp.MustCompile(`^n\d+ got no heartbeat from (n\d+)(?: within its election timeout)?$`), disturbed + " stopping", true, detection},
	{regexp.MustCompile(`^(n\d+) resigned(?: as leader)?: its entries do not reach a majority$`), disturbed + " full", false, alerting},
	{regexp.MustCompile(`^(n\d+) resigned(?: as leader)?: its disk [\w ']+$`), "slow full", true, alerting},
	{regexp.MustCompile(`^(n\d+)'s (?:replica|disk) failed: `), "failing slow", true, detection},
	{regexp.MustCompile(`^(n\d+)'s disk (?:was slow|hung): (?:a write took ` + lengthPattern + `$|even after)`), "slow", true, alerting},
	{regexp.MustCompile(`^(n\d+) or its disk hung: a write took ` + lengthPattern + `$`), "pause slow", true, alerting},
	{regexp.MustCompile(`^(n\d+)'s disk was nearly full: `), "full", true, alerting},
	{regexp.MustCompile(`^(n\d+)'s clock jumped by `), "clock", true, clockCheck},
	{regexp.MustCompile(`^(n\d+) could not start: `), "stop", true, 0},
	{regexp.MustCompile(`^(n\d+) was down, at least at first: `), "crash stop", true, 0},
	{regexp.MustCompile(`^(n\d+) hung, or its machine failed: `), absent, true, 0},
	{regexp.MustCompile(`^(n\d+) did not answer, and had refused connections$`), "crash stop", true, forever},
	{regexp.MustCompile(`^(n\d+) did not answer; `), disturbed, false, 0},
	{regexp.MustCompile(`^(n\d+) stepped down(?: for a later term|; the logs do not tell why)$`), "leads", true, detection},
}

// cause judges a statement about the time p. old is the reign that it is said to have ended, or nil.
func (j *judge) cause(statement, text string, old *fact, p period) {
	if text == "the logs do not tell why" {
		j.counts[fmt.Sprint("causes not known, complete=", j.complete())]++
		return
	}
	j.counts["causes"]++
	text, exit, both := strings.Cut(text, "; then or later, ")
	if both {
		j.cause(statement, exit, old, period{p.from, j.end})
	}
	for _, c := range causes {
		m := c.text.FindStringSubmatch(text)
		if m == nil {
			continue
		}
		var nodes []string
		during := period{p.from - c.lag, p.to}.widened(tolerance)
		if c.own {
			nodes = nodeName.FindAllString(m[0], 2)
		}
		for _, shutdown := range j.truth.find("stopping", during, m[1]) {
			if c.facts == "stop" { // a leadership ends before its process does
				during.to = max(during.to, shutdown.to)
			}
		}
		found := j.truth.find(c.facts, during, nodes...)
		switch {
		case old != nil && old.node != m[1]:
			j.wrong(statement, "the old leader was %s", old.node)
		case found == nil:
			j.wrong(statement, "there was no %q at %v", c.facts, p)
		case len(m) > 2 && m[2] != "" && !j.lasts(m[2], append(found, bridged(j.truth.find(c.facts, period{0, forever}, nodes...))...)):
			j.wrong(statement, "it lasted %v", found)
		}
		return
	}
	j.wrong(statement, "not understood")
}

type incident struct {
	Kind, Text, Proof    string
	Nodes, Clients, Then []string
	From, To             time.Time
}

// why judges the incidents, and returns the text of the first one.
func (j *judge) why(out string) (first string) {
	for line := range strings.Lines(out) {
		var in incident
		if err := json.Unmarshal([]byte(line), &in); err != nil {
			j.t.Fatal(err)
		}
		if first = cmp.Or(first, in.Text); in.Kind != "unknown" {
			j.incident(in)
		}
	}
	j.lastingCuts()
	for figure, required := range j.figures {
		if required {
			j.wrong("--why", "lacks %q", figure)
		}
	}
	return first
}

// incidentFacts has the kinds of facts that make up an incident of a node.
var incidentFacts = map[string]string{
	"died": "crash stop", "stopped": "stop", "hung": absent, "silent": disturbed, "cut off": "network lost-answers pause",
	"slow disk": "slow pause", "full disk": "full", "clock": "clock",
}

var (
	hasBounds = regexp.MustCompile(`(?:after|for) (?:at most |\S+ to )`)
	tookOver  = regexp.MustCompile(`^(n\d+) took over (?:group (\d+)|the shard map)$`)
	elected   = regexp.MustCompile(`^(?:group (\d+)|the shard map) elected (\d+) leaders`)
)

func (j *judge) incident(in incident) {
	j.counts["incidents"]++
	p := period{in.From.Sub(host.Epoch), in.To.Sub(host.Epoch)}
	statement := fmt.Sprint(p, " ", in.Text)
	require := func(holds bool, text string) {
		if !holds {
			j.wrong(statement, "%s", text)
		}
	}
	reigns := func(group string) truth { return j.truth.reigns(uint32(must(strconv.Atoi(cmp.Or(group, "0")))(j.t))) }
	covered := func(kinds string, but time.Duration, nodes ...string) bool {
		found := j.truth.find(kinds, p, nodes...)
		return found != nil && !slices.ContainsFunc(p.without(found), func(rest period) bool { return rest.length() > but })
	}
	// follows reports whether something happened during the incident, or during a fault of its nodes that the logs prove only later.
	follows := func(t time.Duration) bool {
		since := func(fault period) bool { return fault.from <= t && fault.to >= p.from-tolerance }
		kinds := cmp.Or(incidentFacts[in.Kind], "none")
		return t > p.from-heartbeatInterval-tolerance || slices.ContainsFunc(j.truth.find(kinds, period{t, p.from}, in.Nodes...), since)
	}
	// Only a length with bounds may cover a time without the fault.
	if kinds := incidentFacts[in.Kind]; kinds != "" && !hasBounds.MatchString(in.Text) {
		nodes := in.Nodes
		if in.Kind == string(why.Gone) || strings.Contains(in.Text, "at first") { // it only says that another node got no answer
			kinds, nodes = disturbed, nil
		}
		require(covered(kinds, alerting+detection, nodes...) || p.length() <= alerting, "it did not last that long")
	}
	require(regexp.MustCompile(`\.jsonl:\d+: .`).MatchString(in.Proof), "no line proves it")
	texts := in.Then
	switch in.Kind {
	case string(why.BrokenRule):
		j.twoLeaders(in.Text)
		return
	case "lost quorum":
		if _, rest, is := strings.Cut(in.Text, ", and not all of "); is {
			failed := func(l [2]string) bool { return j.failed(l, p) }
			require(slices.ContainsFunc(pairs(nodeName.FindAllString(rest, -1)), failed), "they reached each other")
		}
		for _, node := range in.Nodes {
			refused := slices.Contains(in.Then, node+" did not answer, and had refused connections")
			if strings.Contains(in.Text, " or did not answer ") && refused {
				require(covered(disturbed, tolerance, node), node+" answered")
				continue
			}
			require(covered(absent, tolerance, node), node+" ran")
		}
	case "overload":
		for _, node := range in.Nodes {
			require(j.truth.find("pause", p, node) != nil, node+" ran")
		}
	case "cut off", "link":
		j.network(statement, in, p)
	case "hot slot", "snapshot loop": // these only repeat an alert, and the truth has neither load nor snapshots
		j.counts["incidents not judged"]++
	default:
		if in.Kind == string(why.Gone) { // it names the fault, as far as the logs tell
			j.named = append(j.named, namedLink{[2]string{in.Nodes[0], ""}, p})
		}
		texts = append(texts, in.Text)
	}
	for _, text := range texts {
		if m := tookOver.FindStringSubmatch(text); m != nil {
			require(slices.ContainsFunc(reigns(m[2]), func(x *fact) bool { return x.node == m[1] && follows(x.from) }), text)
		} else if m := elected.FindStringSubmatch(text); m != nil {
			require(len(reigns(m[1]).find("leads", p.widened(tolerance))) >= must(strconv.Atoi(m[2]))(j.t), text)
		} else {
			j.cause(fmt.Sprint(p, " ", text), text, nil, p)
		}
	}
	for _, text := range in.Clients {
		if m := longestGap.FindStringSubmatch(text); m != nil {
			text = m[1]
			j.excuseShorter(m[2], m[3])
		}
		_, same := j.figures[text]
		require(same, "the timeline lacks the figure: "+text)
		require(!same || follows(j.lastEnd[text]), "it was over before: "+text)
		j.figures[text] = false
	}
}

var longestGap = regexp.MustCompile(`^((.+ had )no .*?` + lengthPattern + `), the longest of \d+ gaps$`)

// excuseShorter notes that --why need not repeat the figures of a group up to a length.
func (j *judge) excuseShorter(prefix, length string) {
	_, longest := j.bounds(length)
	for figure := range j.figures {
		if _, drawn := j.bounds(figure[strings.LastIndex(figure, " ")+1:]); strings.HasPrefix(figure, prefix) && drawn <= longest {
			j.figures[figure] = false
		}
	}
}

var bothWon = regexp.MustCompile(`^two leaders in term (\d+) of group (\d+): (n\d+) and (n\d+) both won`)

func (j *judge) twoLeaders(statement string) {
	m := bothWon.FindStringSubmatch(statement)
	if m == nil || m[3] == m[4] {
		j.wrong(statement, "not understood")
		return
	}
	reigns := j.truth.reigns(uint32(must(strconv.Atoi(m[2]))(j.t)))
	for _, node := range m[3:] {
		if !slices.ContainsFunc(reigns, func(x *fact) bool { return x.node == node && fmt.Sprint(x.term) == m[1] }) {
			j.wrong(statement, "%s did not lead that term", node)
		}
	}
}
