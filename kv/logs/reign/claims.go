package reign

import (
	"path"
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
)

// A built-in wording counts only if the line clearly says that its server has won: "S1 got 2 votes, becomes leader" does, but "S1 waits
// until it becomes leader" does not. If a leader repeats an announcement without a term, that is a new election, unless the server logs its
// terms or candidacies and has logged no new one.

// claim is a line in which another Raft implementation says that a node has changed its state. Claims become reigns
// only after all are read, because one line does not show whether its log belongs to one node or to several.
type claim struct {
	statement
	subject        subject
	story          timelineKey
	node           string
	line           Evidence
	time           int64
	stream, number int
	custom         bool // it matches the user's wording
	given          bool // the node is that of the user's wording
	term           event.Number
	// mentioned is the highest term in the lines of its server since that server's last claim.
	mentioned                uint64
	timed, shared, anonymous bool
	source                   sourceEvidence
}

// noteClaim keeps a line if it is a claim.
func (r *Reader) noteClaim(e *event.Event) {
	e = r.joinWrapped(e)
	key := replicaKey{e.Node, e.Group.Value}
	s := statementOf(e)
	if r.OnMention != nil && (s.loose || !r.wordingKnown || s.state == Leads) {
		r.noteMention(e, s)
	}
	var fields map[string]string
	if r.wording != nil {
		var own statement
		own, fields = r.wording.match(plain(e.Msg), plain(string(e.Raw)))
		if own.state == Leads || s.state == Leads {
			s = own
		}
	}
	if s.state == "" {
		if !e.Anonymous && e.Term.Value > r.mentioned[key] {
			r.mentioned[replicaKey{strings.Clone(e.Node), key.group}] = e.Term.Value
		}
		return
	}
	c := claim{
		statement: statement{state: strings.Clone(s.state), status: s.status}, story: r.timelineOf(e), node: strings.Clone(e.Node), time: e.Time,
		term: e.Term, mentioned: r.mentioned[key], timed: e.HasTime, shared: e.Shared, anonymous: e.Anonymous,
	}
	c.source, c.stream, c.number = sourceOf(e), e.Stream, r.logs[e.Stream].cellNumber
	delete(r.mentioned, key)
	if _, named := serverOf(e.Node); !named && (!e.Shared || e.Anonymous) {
		c.subject = subjectOf(strings.Clone(s.before))
		switch sure := c.subject.server || c.subject.node; {
		case s.state == Leads && c.subject.name == "": // "Server 1 has 2 votes, becomes leader", but also "Server 2 voted, ..."
			c.subject.name = format.Server(s.before)
		case s.state != Leads && !sure && !c.story.group.Set: // "higher term 5 > 4 becoming follower"
			c.subject = subject{}
		}
	}
	if s.state == Leads {
		c.line = EvidenceOf(e, e.Msg)
		_, named := serverOf(e.Node)
		r.wordingKnown = r.wordingKnown || named && !e.Anonymous && r.wording == nil
	}
	c.takeFields(fields)
	r.claims = append(r.claims, c)
}

// joinWrapped returns the whole message so far of a line that was wrapped, and withdraws the claim of its beginning.
func (r *Reader) joinWrapped(e *event.Event) *event.Event {
	log := r.logs[e.Stream]
	if !e.Wrapped || log.cell.Node != e.Node || len(log.cell.Msg) > maxClaimBytes {
		log.cell, log.cellNumber = *e, log.number
		return e
	}
	if n := len(r.claims) - 1; n >= 0 && r.claims[n].stream == e.Stream && r.claims[n].number == log.cellNumber {
		r.claims = r.claims[:n]
	}
	log.cell.Msg += " " + e.Msg
	log.cell.Term = format.TermIn(log.cell.Msg)
	return &log.cell
}

// takeFields applies the fields of the user's wording.
func (c *claim) takeFields(fields map[string]string) {
	c.custom = fields != nil
	if term, err := strconv.ParseUint(fields["term"], 10, 64); err == nil {
		c.term = event.Number{Value: term, Set: true}
	}
	if id, err := strconv.ParseUint(fields["group"], 10, 64); err == nil {
		c.story.group, c.story.name = event.Number{Value: id, Set: true}, ""
	} else if fields["group"] != "" {
		c.story.group, c.story.name = event.Number{}, "group "+fields["group"]
	}
	if node := fields["node"]; node != "" {
		if _, numbered := serverOf("S" + node); numbered && node != c.node {
			node = "S" + node
		}
		c.node, c.given = path.Join(c.story.run, node), true
	}
}

// member is a node in one timeline.
type member struct {
	story timelineKey
	node  string
}

// nodeResolver decides which node a claim is of.
type nodeResolver struct {
	subjects map[member]map[string]bool // that a log has
	owners   map[string]string          // the log whose name ends with a server's number and that has this server
	single   singleNodeLogs
}

func newNodeResolver(claims []claim) *nodeResolver {
	n := &nodeResolver{make(map[member]map[string]bool), make(map[string]string), findSingleNodeLogs(claims)}
	for _, c := range claims {
		if c.subject.name == "" {
			continue
		}
		log := member{c.story, c.node}
		if n.subjects[log] == nil {
			n.subjects[log] = make(map[string]bool)
		}
		n.subjects[log][c.subject.name] = true
		if c.subject.server && !c.anonymous && c.node[len(strings.TrimRight(c.node, "0123456789")):] == c.subject.name {
			n.owners[c.subject.name] = c.node
		}
	}
	return n
}

// node returns the node of a claim, or "" if the lines do not tell.
func (n *nodeResolver) node(c claim) string {
	prefix := ""
	if c.story.run != "" {
		prefix = c.story.run + "/"
	}
	s := c.subject
	several := len(n.subjects[member{c.story, c.node}]) > 1
	switch {
	case c.given:
		return c.node
	case s.server && n.owners[s.name] != "":
		return n.owners[s.name]
	case s.server, c.anonymous && s.node && len(s.name) <= 2:
		return prefix + "S" + s.name
	case c.anonymous:
		return ""
	case !several && (n.single.has(c) || n.owns(c.node)):
		return c.node
	case s.node, several && s.name != "" && c.story.group.Set && n.single.has(c):
		return prefix + s.name
	case s.name == "" && n.owns(c.node):
		return c.node
	}
	return ""
}

// owns reports whether a log is known to be of one server, though it tells of others.
func (n *nodeResolver) owns(log string) bool {
	return n.owners[log[len(strings.TrimRight(log, "0123456789")):]] == log
}

// Victories returns the lines of other programs that count as victories.
func (r *Reader) Victories() (all []Evidence) {
	for _, x := range r.reigns {
		if !x.raft.native {
			all = append(all, x.Proof)
		}
	}
	for _, c := range r.claims {
		if c.state == Leads && !r.exact[c.node] {
			all = append(all, c.line)
		}
	}
	return all
}

// claimed returns the reigns that claims tell of.
func (r *Reader) claimed() []Reign {
	for i := range r.claims {
		r.claims[i].story = r.resolve(r.claims[i].story)
	}
	names := newNodeResolver(r.claims)
	p := replay{open: make(map[member]int), newest: make(map[timelineKey]int), asked: make(map[member]uint64)}
	for _, c := range r.claims {
		// A candidate's term is at least 1: this program logs the term before it raises it.
		p.early = p.early || c.state == Campaigns && c.term.Set && c.term.Value == 0
	}
	for _, c := range r.claims {
		if !r.exact[c.node] {
			p.apply(c, member{c.story, names.node(c)})
		}
	}
	return p.reigns
}

// replay makes reigns of claims in their order.
type replay struct {
	reigns []Reign
	open   map[member]int      // index of the reign that a node has not given up
	newest map[timelineKey]int // index of the last reign
	asked  map[member]uint64   // the term of a node that is a candidate; 0 if its line has none
	early  bool                // the terms of candidates are those before their elections
}

func (p *replay) apply(c claim, m member) {
	switch {
	case c.state == Leads:
		p.lead(c, m)
	case m.node == "":
	case c.state == Campaigns:
		p.asked[m] = c.term.Value
		p.end(m, c)
	default:
		delete(p.asked, m)
		p.end(m, c)
	}
}

func (p *replay) end(m member, c claim) {
	if i, leads := p.open[m]; leads && c.time >= p.reigns[i].From {
		p.reigns[i].To, p.reigns[i].Ended, p.reigns[i].endNumber = c.time, true, c.number
		delete(p.open, m)
	}
}

// reelectedBy reports whether a further victory of the leader is a new election, though the lines have no terms to compare. The same
// announcement is one, unless the server logs its terms or its candidacies, and has logged no new one.
func (x *Reign) reelectedBy(c claim) bool {
	again := c.stream == x.Proof.Stream && Shape(c.line.Text) == Shape(x.Proof.Text)
	return again && (x.mentioned > 0 && c.mentioned > x.mentioned || x.mentioned == 0 && !x.campaigned && !c.status)
}

func (p *replay) lead(c claim, m member) {
	asked, candidate := p.asked[m]
	delete(p.asked, m)
	term := c.term.Value
	if term == 0 && candidate && !p.early {
		term = asked
	}
	if c.term.Value == 0 && candidate && c.shared && c.mentioned > asked {
		term = c.mentioned
	}
	if i, leads := p.open[m]; leads && !candidate {
		x := &p.reigns[i]
		newest := &p.reigns[p.newest[m.story]]
		// No title separates the runs of this log, and its terms have begun again.
		rerun := m.story.test == nil && newest != x && (c.mentioned > term || newest.Term < term && newest.Term != 0)
		termless := (term == 0 || x.Term == 0) && (c.status && !c.custom || newest == x)
		if term != 0 && term == x.Term && !rerun || termless && !x.reelectedBy(c) {
			x.Term, x.mentioned = max(x.Term, term), max(x.mentioned, term, c.mentioned) // it says so again
			return
		}
	}
	x := Reign{
		Group: m.story.group.Value, Node: m.node, Term: term, From: c.time, Proof: c.line, Untimed: !c.timed,
		story: m.story, shared: c.shared, Number: c.number,
		mentioned: max(term, c.mentioned), campaigned: candidate, inferred: term != c.term.Value,
	}
	switch {
	case m.node == "" && c.source.unattributed && !c.anonymous:
		x.Node, x.doubt = NoNode, unknownSource
	case m.node == "":
		x.Node, x.doubt = NoNode, unknownNode
	}
	if m.node != "" {
		p.open[m] = len(p.reigns)
	}
	p.newest[m.story] = len(p.reigns)
	p.reigns = append(p.reigns, x)
}
