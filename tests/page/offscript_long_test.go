//go:build long

package page_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"raftkv/kv/ui/tour"
)

var (
	tourSeed  = flag.Uint64("tour-seed", 1, "seed of TestRandomTour")
	tourMoves = flag.Int("tour-moves", 8, "moves of TestRandomTour")
)

// contradictions lists what the drawn logs say against Raft, and a drawn move against the rule of one owner.
const contradictions = `(() => {
	const out = [], rows = [...document.querySelectorAll('[data-replica]')], all = s => [...document.querySelectorAll(s)];
	const termOf = row => Number(row.querySelector('.term')?.textContent.slice(5) ?? Infinity);
	const led = rows.filter(row => row.querySelector('.leads')).map(termOf);
	const votesTwice = /Find a bug in the logs/.test(document.querySelector('.tour h3')?.textContent);
	if (new Set(led).size < led.length && !votesTwice) out.push('two leaders in one term');
	for (const row of rows) {
		let before;
		row.querySelectorAll('.cell').forEach((cell, column) => {
			const term = Number(cell.dataset.term), name = 'entry ' + cell.dataset.index + ' of ' + row.dataset.replica;
			if (!term) return;
			const peers = rows.map(r => r.querySelectorAll('.cell')[column]), text = c => c.querySelector('bdi').textContent;
			const same = peers.filter(c => Number(c.dataset.term) === term);
			const unknown = peers.filter(c => c.matches('.unknown, .compacted, [data-term="0"]'));
			if (term < before) out.push(name + ' has a lower term than the one before');
			before = term;
			const differs = same.some(c => text(c) && text(cell) && text(c) !== text(cell));
			if (differs && !votesTwice) out.push(name + ' differs from one of the same term');
			if (!cell.matches('.committed')) return;
			if (2 * (same.length + unknown.length) <= rows.length) out.push(name + ' is committed without a majority');
			if (peers.some(c => c.matches('.committed') && !same.includes(c) && !unknown.includes(c))) out.push(name + ' has a committed rival');
		});
	}
	const servers = all('.phases .server').map(band => band.textContent).join(' ');
	if (/group 1 group 2|group 2 ./.test(servers)) out.push('the slot is served by ' + servers);
	return out;
})()`

func (p *tab) checkPicture() {
	p.t.Helper()
	if wrong := tell[[]string](p, contradictions); len(wrong) > 0 {
		p.t.Fatalf("%q in: %s", wrong, tell[string](p, "document.body.innerText"))
	}
}

func (p *tab) has(selector string) bool {
	return tell[bool](p, fmt.Sprintf("!!document.querySelector(%q)", selector))
}

func (p *tab) typeLine(line string) {
	p.t.Helper()
	p.click(".clients input")
	p.keys(line + "\r")
}

// clickAny clicks on a random one of some elements, if there are any.
func (p *tab) clickAny(rnd *rand.Rand, selector string) {
	const click = `(all => !all[%d %% all.length]?.dispatchEvent(new MouseEvent('click', {bubbles: true, cancelable: true})))(
		document.querySelectorAll(%q))`
	tell[bool](p, fmt.Sprintf(click, rnd.IntN(1000), selector))
}

// A presenter clicks, skips, goes back, reloads, types and breaks nodes. After each move the picture is possible in Raft, and the
// main button leads to a step of the script.
func TestRandomTour(t *testing.T) {
	t.Run("real", func(t *testing.T) { openReal(t, realPage(t)+"/#stop=1").moveAtRandom() })
	t.Run("playground", func(t *testing.T) { open(t, browser(t), playground(t)+"#stop=1", "1280x720", "light").moveAtRandom() })
}

func (p *tab) moveAtRandom() {
	rnd := rand.New(rand.NewPCG(*tourSeed, 0))
	moves := []string{"click", "skip", "jump", "back", "history", "reload", "type", "break"}
	p.wait(stepEnded)
	for i := range *tourMoves {
		if i%len(moves) == 0 {
			rnd.Shuffle(len(moves), func(a, b int) { moves[a], moves[b] = moves[b], moves[a] })
		}
		p.t.Log(tell[string](p, "location.hash"), moves[i%len(moves)])
		p.move(rnd, moves[i%len(moves)])
		p.checkPicture()
		if !p.has(".tour") { // the move has ended the tour
			p.press("tour")
		}
		const position = `location.hash + /Off script/.test(` + stepTitle + `)`
		before := tell[string](p, position)
		p.click(nextButton)
		p.wait(fmt.Sprintf("%s !== %q", position, before))
		if !p.has(".tour") {
			p.press("tour")
		}
		p.wait(fmt.Sprintf("%s && /question|Step|lesson/.test(%s)", stepEnded, stepTitle))
		p.checkPicture()
	}
}

func (p *tab) move(rnd *rand.Rand, move string) {
	switch move {
	case "click":
		p.clickAny(rnd, "button.cell, .transport > button, [data-filter]")
		p.clickAny(rnd, ".chip")
	case "skip":
		p.keys(kb.ArrowRight + kb.ArrowRight)
	case "back":
		p.keys(kb.ArrowLeft + kb.ArrowLeft)
	case "jump":
		p.click(fmt.Sprintf(".stops a:nth-child(%d)", 1+rnd.IntN(len(tour.Stops))))
	case "history":
		address := tell[string](p, "location.hash")
		p.clickAny(rnd, ".stops a:not([aria-current])")
		tell[bool](p, "!history.back()")
		p.wait(fmt.Sprintf("location.hash === %q && %s", address, stepEnded))
	case "reload":
		if err := chromedp.Do(p.ctx, chromedp.Reload()); err != nil {
			p.t.Fatal(err)
		}
		p.wait(`document.querySelector('.tour')`)
	default:
		p.actAtRandom(rnd, move == "break")
	}
}

func (p *tab) actAtRandom(rnd *rand.Rand, breaks bool) {
	p.press("try")
	p.wait(`document.querySelector('.replica[role=button]') && !document.querySelector('.transport progress')`)
	p.typeLine([]string{"SET b 7", "at n1: INCR b", "at n2: SET x 8", "nonsense"}[rnd.IntN(4)])
	for range 8 {
		if breaks && rnd.IntN(3) == 0 {
			p.clickAny(rnd, ".replica, .wire")
			p.clickAny(rnd, "[data-fault]")
		}
		if p.simulated() {
			p.click("[data-control=step]:enabled")
			p.wait(`document.querySelector('[data-control=step]:enabled')`)
		} else {
			const polls = `performance.getEntriesByType('resource').some(r => r.name.includes('raft?'))`
			tell[bool](p, "!performance.clearResourceTimings()")
			p.wait(polls)
		}
		p.checkPicture()
	}
}

// A leader that is killed, paused or cut off just after it has appended an entry does not commit it.
func TestFaultStrikesAtTheShownInstant(t *testing.T) {
	p := open(t, browser(t), playground(t)+"#stop=1", "1280x720", "light")
	for _, fault := range []string{"kill", "pause", "isolate"} {
		p.wait(stepEnded)
		leader := tell[string](p, `document.querySelector('.replica.leads').dataset.node`)
		p.typeLine("SET x 2")
		p.sees("A client sends")
		p.stepUntil(headline("appends"))
		if fault == "isolate" { // it strikes in the past
			p.stepUntil(headline("commits"))
			for !tell[bool](p, headline("appends")) {
				p.click("[data-control=back]")
			}
		}
		p.click(".replica.leads circle")
		p.click("[data-fault=" + fault + "]")
		p.wait(headline("is down|is paused|is cut off"))
		events := strings.Join(p.stepUntil(headline("has a majority")), " ")
		if strings.Contains(events, leader+" commits") || strings.Contains(events, "reply: OK") || !strings.Contains(events, "has a majority") {
			t.Errorf("after %s: %s", fault, events)
		}
		if fault == "isolate" {
			p.click("[data-control=play]")
			p.sees("retrying with the same request number")
		}
		p.click(nextButton)
	}

	// A leader that is cut off still appends a write, which the next leader overwrites.
	p.wait(stepEnded)
	leader := tell[string](p, `document.querySelector('.replica.leads').dataset.node`)
	p.typeLine("isolate " + leader)
	p.wait(headline("is cut off"))
	p.typeLine("at " + leader + ": SET z 9")
	p.sees("A client sends at")
	p.click("[data-control=play]")
	p.sees("pre-candidate")
	p.wait(`document.querySelector('.replica.leads')`)
	p.click("[data-heal]")
	p.wait(`[...document.querySelectorAll('.cell del')].some(cell => cell.textContent === 'SET z 9')`)
}

// On the user's own cluster, the Raft view shows a typed write, and claims nothing about dead nodes.
func TestRaftViewOfARealCluster(t *testing.T) {
	p := openReal(t, realPage(t))
	p.sees("every one of them was right")
	p.click("[data-control=raft]")
	tell[bool](p, `!import('./page/base/store.js').then(m => { window.known = m.known; })`)
	p.wait(`window.known?.scene.now.writes === 0`)
	p.typeLine("SET x 1")
	p.sees("leads group 3")
	p.wait(`[...document.querySelectorAll('.cell.committed > bdi')].filter(cell => cell.textContent === 'SET x 1').length === 3`)
	p.typeLine("MSET a 1 b 2")
	p.wait(`/MSET a 1 b 2\s+OK/.test(document.querySelector('.clients').innerText)`)
	p.typeLine("LPUSH x 1")
	p.wait(`[...document.querySelectorAll('[data-refused] > bdi')].map(cell => cell.textContent).join() === 'LPUSH x 1,LPUSH x 1,LPUSH x 1'`)
	p.picture("refused")
	p.press("overview")
	p.wait(`document.querySelector('.latency select')?.value === '1'`) // the group of the buttons
	p.wait(`known.scene.now.writes > 0`)

	// While no log is shown, the polls become old.
	p.click("#tab-events")
	p.wait(fmt.Sprint("known.scene.traffic.answers > ", tell[int](p, "known.scene.traffic.answers")+600))
	p.press("majority")
	p.sees("is not a majority")
	p.click("[data-control=raft]")
	p.wait(`document.querySelectorAll('.row.down:has(.unknown)').length === 2`)
	p.checkPicture()
}

// Each tab has its own cluster. An earlier step is shown from its record, and Enter works again and again.
func TestTourInTwoTabs(t *testing.T) {
	address := realPage(t)
	first := openReal(t, address+"/#stop=1&step=4")
	first.wait(stepEnded + ` && document.querySelector('.replica.down')`)
	t.Run("second", func(t *testing.T) { openReal(t, address+"/#stop=7&step=1").sees("no reply") })
	first.keys(kb.ArrowLeft + kb.ArrowLeft + kb.ArrowLeft)
	first.wait(`/Step 1 .*recorded/.test(` + stepTitle + `) && !document.querySelector('.replica.down')`)
	first.keys("\r\r\r\r")
	first.wait(`/Step 5 /.test(` + stepTitle + `) && ` + stepEnded)
	first.compareReplicas()
}

func TestClosedRaftViewResumesTheClients(t *testing.T) {
	address := realPage(t)
	p := openReal(t, address)
	tell[bool](p, `!import('./page/base/store.js').then(m => { window.known = m.known; })`)
	p.wait(`window.known?.live?.traffic.on`)
	t.Run("second", func(t *testing.T) {
		second := openReal(t, address)
		second.click("[data-control=raft]")
		tell[bool](second, `!import('./page/base/store.js').then(m => { window.known = m.known; })`)
		second.wait(`window.known?.live?.traffic.on === false`)
	})
	p.wait(fmt.Sprint("known.live.traffic.on && known.live.at_ms > ", tell[int64](p, "Date.now()")))
}

func TestTakingOverStopsTheRace(t *testing.T) {
	p := openReal(t, realPage(t)+"/#stop=2&step=5")
	tell[bool](p, `!import('./page/base/store.js').then(m => { window.known = m.known; })`)
	p.wait(`window.known?.live?.snapshot_run?.running`)
	p.press("try")
	p.wait(`known.live.snapshot_run.text.includes('was stopped')`)
}
