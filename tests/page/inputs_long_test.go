//go:build long

package page_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// headline is an expression that matches the page's headline.
func headline(pattern string) string {
	return fmt.Sprintf(`/%s/.test(document.querySelector('h1')?.textContent)`, pattern)
}

// visit changes the end of the address, as a link does.
func (p *tab) visit(hash string) { tell[string](p, fmt.Sprintf("location.hash = %q", hash)) }

// pausedRun opens a run that ends after its start, in the Raft view.
func (p *tab) pausedRun(nodes, seed int) {
	p.t.Helper()
	build := fmt.Sprintf("%d%d", nodes, seed) // the notice about it tells the runs apart
	const text = "playground --build %s --nodes %d --seed %d\nat 3s: press/suspend-traffic {}\nend 3.5s\n"
	p.visit(link(fmt.Sprintf(text, build, nodes, seed)) + "&raft=1")
	p.sees("This run is of build " + build)
	p.wait(`document.querySelector('.replica.leads') && document.querySelector('[data-control=step]:enabled')`)
}

// breakNode chooses a fault from a node's menu, and waits until it is the shown event.
func (p *tab) breakNode(fault, node string) {
	p.t.Helper()
	p.click(fmt.Sprintf("[data-node=%s] circle", node))
	p.click("[data-fault=" + fault + "]")
	p.wait(headline(node+" is (down|paused|cut off)") + ` && document.querySelector('[data-control=step]:enabled')`)
}

var commandInput = regexp.MustCompile(`(?m)^at (\S+): command {"line":"(.*)"}$`)

// savedCommands returns the console's lines in the file of the run, and their times.
func (p *tab) savedCommands() (lines, times []string) {
	p.t.Helper()
	text, _ := p.share()
	for _, m := range commandInput.FindAllStringSubmatch(text, -1) {
		lines, times = append(lines, m[2]), append(times, m[1])
	}
	return lines, times
}

const (
	shownLeader    = `document.querySelector('.replica.leads').dataset.node`
	shownFollowers = `[...document.querySelectorAll('.replica:not(.leads)')].map(r => r.dataset.node)`
)

// An action in the past drops exactly the inputs that followed the shown event, also those of the same moment.
func TestGoingBackUndoesLaterInputs(t *testing.T) {
	p := open(t, browser(t), playground(t)+link("playground --build 00 --nodes 1 --seed 1\nend 1ms\n"), "1280x720", "light")
	for seed, nodes := range map[int]int{1: 3, 2: 3, 3: 3, 4: 5} {
		p.pausedRun(nodes, seed)
		p.typeLine("SET x 1")
		p.sees("A client sends")
		p.stepUntil(headline(`appends entry \d+ \(SET x 1`))
		leader, followers := tell[string](p, shownLeader), tell[[]string](p, shownFollowers)
		p.breakNode("kill", leader)
		p.click("[data-control=back]")
		p.wait(headline("appends"))
		p.breakNode("isolate", leader)

		p.breakNode("kill", followers[0])
		p.click("[data-control=back]")
		p.wait(headline("is cut off"))
		p.breakNode("pause", followers[1])
		want := []string{"SET x 1", "isolate " + leader, "pause " + followers[1]}
		if got, _ := p.savedCommands(); !slices.Equal(got, want) || p.has(".replica.down") {
			t.Errorf("seed %d: the run has %q, want %q", seed, got, want)
		}
	}
}

// If both followers are lost before the entry exists, neither stores it.
func TestFaultsOfOneMomentStrikeTogether(t *testing.T) {
	p := open(t, browser(t), playground(t)+link("playground --build 00 --nodes 1 --seed 1\nend 1ms\n"), "1280x720", "light")
	for i, faults := range [][]string{{"kill", "kill"}, {"kill", "pause"}, {"isolate", "kill"}, {"isolate", "isolate"}} {
		p.pausedRun(3, i+1)
		p.typeLine("SET x 1")
		p.sees("A client sends")
		p.wait(`document.querySelector('h2 select').value === '3'`)
		for j, node := range tell[[]string](p, shownFollowers) {
			p.breakNode(faults[j], node)
		}
		events := strings.Join(p.stepUntil(headline("steps down|reply")), " ")
		if strings.Contains(events, "stores entry") || !strings.Contains(events, "steps down") {
			t.Errorf("seed %d, after %q: %s", i+1, faults, events)
		}
		if lines, times := p.savedCommands(); len(times) != 3 || len(slices.Compact(slices.Clone(times))) != 1 {
			t.Errorf("seed %d: the run has %q at %q", i+1, lines, times)
		}
	}
}
