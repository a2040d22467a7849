//go:build long

package page_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// drawnReplica is a row of the Raft view's logs, with its node on the ring.
type drawnReplica struct {
	Node, Role, Head, Ring string
	Folded                 uint64 // the last start-up entry
	Cells                  []struct {
		Index                uint64
		Text                 string
		Committed, Compacted bool
	}
}

const drawnReplicas = `[...document.querySelectorAll('[data-replica]')].map(row => ({
	Node: row.dataset.replica, Role: row.querySelector('.role').textContent,
	Head: row.querySelector('.who').innerText.replace(/\s+/g, ' ') + ' ',
	Ring: [...document.querySelectorAll('[data-node=' + row.dataset.replica + '] text')].map(t => t.textContent).join(' '),
	Folded: Number(row.querySelector('[data-folded]')?.dataset.folded ?? 0),
	Cells: [...row.querySelectorAll('[data-index]')].map(c => ({
		Index: Number(c.dataset.index), Text: [...c.children].filter(e => e.tagName !== 'DEL').map(e => e.textContent).join('|'),
		Committed: c.matches('.committed'), Compacted: c.matches('.compacted'),
	})),
}))`

// ownReplicas asks the nodes that run for their replicas of group 1, past the code that draws them.
func (p *tab) ownReplicas() (own []wire.Entries) {
	p.t.Helper()
	if p.simulated() { // its view is drawn from the nodes' reports to the simulator; this takes their HTTP ports
		tell[bool](p, `window.own = null, !import('state/orders.js').then(m => m.ask('raft?group=1')).then(a => { window.own = a; })`)
		p.wait("window.own")
		if err := json.Unmarshal([]byte(tell[string](p, "JSON.stringify(window.own)")), &own); err != nil {
			p.t.Fatal(err)
		}
		return own
	}
	tell[bool](p, `window.addrs = null, !import('./page/base/store.js').then(m => { window.addrs = m.known.scene.nodes.map(n => n.http); })`)
	p.wait("window.addrs")
	for _, addr := range tell[[]string](p, "window.addrs") {
		var past wire.Past
		var log wire.Entries
		if getJSON(addr, "/v1/past", &past) != nil || getJSON(addr, "/v1/entries/1?count=16", &log) != nil {
			continue
		}
		for _, g := range past.Groups {
			if g.ID == 1 {
				log.State.Role, log.State.Term, log.State.Commit = g.Role, g.Term, g.Commit
			}
		}
		own = append(own, log)
	}
	return own
}

func getJSON(addr, path string, out any) error {
	response, err := http.Get("http://" + addr + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return json.NewDecoder(response.Body).Decode(out)
}

func (p *tab) simulated() bool { return tell[bool](p, `!!document.querySelector('.transport')`) }

func (p *tab) callStepping(call string) {
	p.t.Helper()
	tell[bool](p, fmt.Sprintf(`window.called = false, !import('state/stepping.js').then(m => { m.%s; window.called = true; })`, call))
	p.wait("window.called")
}

// compareReplicas fails unless the page draws the roles, terms, votes and logs that the replicas have.
func (p *tab) compareReplicas() {
	p.t.Helper()
	if p.simulated() { // nodes answer only while time passes
		// The button would toggle, and it may not show yet that the page has paused the run after a step.
		p.callStepping("play()")
		defer p.callStepping("lookAt(null)")
	}
	cluster.Eventually(p.t, "the page draws the replicas' state", func() (err error) {
		own, rows := p.ownReplicas(), tell[[]drawnReplica](p, drawnReplicas)
		if len(rows) != 3 || len(own) < 2 {
			return fmt.Errorf("%d replicas are drawn, and %d answer", len(rows), len(own))
		}
		for _, row := range rows {
			if at := slices.IndexFunc(own, func(e wire.Entries) bool { return e.Node == row.Node }); at >= 0 {
				err = errors.Join(err, row.compare(own[at]))
			} else if row.Role != "down" {
				err = errors.Join(err, fmt.Errorf("%s does not answer, and is drawn as %s", row.Node, row.Role))
			}
		}
		return err
	})
}

func (d *drawnReplica) compare(own wire.Entries) error {
	s, vote := own.State, own.State.Vote
	if vote == "" {
		vote = "none"
	}
	if s.Role == wire.RoleCandidate && d.Role == "pre-candidate" { // the library has one role for both
		s.Role = d.Role
	}
	head := fmt.Sprintf("%s %s term %d vote: %s commit: %d ", d.Node, s.Role, s.Term, vote, s.Commit)
	if !strings.HasPrefix(d.Head, head) || d.Ring != fmt.Sprintf("%s term %d %s", d.Node, s.Term, s.Role) {
		return fmt.Errorf("%q and %q are drawn for %q", d.Head, d.Ring, head)
	}
	if len(d.Cells) == 0 && d.Folded != s.Last || len(d.Cells) > 0 && d.Cells[len(d.Cells)-1].Index != s.Last {
		return fmt.Errorf("the log of %s ends at %d, but is drawn as %+v", d.Node, s.Last, d.Cells)
	}
	for _, cell := range d.Cells {
		wrong := cell.Compacted != (cell.Index < s.First) || !cell.Compacted && cell.Committed != (cell.Index <= s.Commit)
		at := slices.IndexFunc(own.Entries, func(e wire.Entry) bool { return e.Index == cell.Index })
		if at >= 0 {
			e, parts := own.Entries[at], strings.Split(cell.Text+"|", "|")
			wrong = wrong || parts[0] != fmt.Sprint("term ", e.Term) || parts[1] == "" ||
				e.Kind == "commands" && !strings.HasSuffix(e.Commands[0], parts[1])
		}
		if wrong {
			return fmt.Errorf("%+v is drawn for %s, which has %+v and %+v", cell, d.Node, s, own.Entries)
		}
	}
	return nil
}

const (
	nextButton = "[data-button=next]:enabled"
	stepEnded  = `document.querySelector('.guide[aria-busy=false]')`
	stepTitle  = `document.querySelector('.guide h3')?.textContent`
)

// stepThrough goes through the steps of a scenario that has begun, up to its lesson. It returns the page's text at each.
func (p *tab) stepThrough(name string) (seen []string) {
	p.t.Helper()
	for step := 1; ; step++ {
		p.wait(fmt.Sprintf(`/Step %d of|lesson|end/.test(%s) && %s`, step, stepTitle, stepEnded))
		p.wait(`!document.querySelector('.packet.passes')`) // the logs wait for the messages
		p.fits()
		if !strings.Contains(tell[string](p, stepTitle), "Step ") {
			p.pictureWithPhone(name + "-lesson")
			return seen
		}
		if p.has(".raftlog") {
			p.compareReplicas()
		}
		p.wait(`!document.querySelector('.logfilter > .note:only-child')`)
		p.checkPicture()
		p.pictureWithPhone(fmt.Sprint(name, "-", step))
		if caption := tell[string](p, `document.querySelector('h1').textContent`); strings.Contains(caption, "$") {
			p.t.Errorf("a caption has a variable: %s", caption)
		}
		seen = append(seen, tell[string](p, `document.body.innerText.replace(/\s+/g, ' ')`))
		p.click(nextButton)
	}
}

// playScenario opens a built-in scenario from its tab, and steps through it.
func (p *tab) playScenario(name string) {
	p.t.Helper()
	p.click("#tab-scenarios")
	p.wait(`document.querySelector('.scenarios select')`)
	p.choose(".scenarios select", strconv.Quote(name))
	p.click(".scenarios button")
	p.wait(stepEnded)
	p.click(nextButton)
	p.stepThrough(name)
	p.sees("Every statement held")
}
