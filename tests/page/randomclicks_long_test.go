//go:build long

package page_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/tests/cluster"
)

var (
	wild     = flag.Duration("wild", 30*time.Second, "how long TestRandomClicks clicks")
	wildSeed = flag.Uint64("wild-seed", 1, "the seed of its clicks; 0: another one each time")
)

// Whoever clicks on everything, again and again, is never told what is not so, and leaves nothing
// broken behind.
func TestRandomClicks(t *testing.T) {
	seed := *wildSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	t.Logf("-wild-seed %d", seed)
	chance := rand.New(rand.NewPCG(seed, 0))

	dir, base := t.TempDir(), cluster.FreePorts(t, 13)
	port := func(n int) string { return fmt.Sprint(base + n) }
	up := cluster.StartCommand(t, "up", "--data", dir, "--redis-port", port(0), "--http-port", port(3), "--peer-port", port(6), "--ui-port", port(9), "--standalone-port", port(10))
	t.Cleanup(func() {
		up.Signal(os.Interrupt)
		out, err := up.Wait()
		if err != nil {
			t.Errorf("raftkv up: %v", err)
		}
		t.Logf("raftkv up:\n%s", out)
	})
	url := "http://127.0.0.1:" + port(9)
	j := &judge{
		t: t, url: url, dir: dir,
		moods: make(map[summary.Severity]time.Time), told: make(map[string]bool), lies: make(map[string]time.Time),
	}
	local, err := localcluster.Open(dir, cluster.Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	j.local = local
	cluster.Eventually(t, "the page", func() error {
		answer, err := http.Get(url)
		if err == nil {
			err = answer.Body.Close()
		}
		return err
	})
	var following sync.WaitGroup
	ctx, end := context.WithCancel(t.Context())
	defer following.Wait()
	defer end()
	following.Go(func() { j.follow(ctx) })
	following.Go(func() { j.compare(ctx) })

	p := open(t, browser(t), url, "1280x720", "light")
	p.wait(`document.querySelector('[data-button=kill]')`)
	// The tour and the scenarios navigate to another cluster, which the judge does not follow.
	tell[bool](p, `(sheet => {
		sheet.insertRule('[data-button=tour], .scenarios button { display: none !important }');
		return document.adoptedStyleSheets.push(sheet) > 0;
	})(new CSSStyleSheet())`)
	p.mu.Lock()
	p.refused = true
	p.mu.Unlock()
	refused := make(map[string]int)
	for until := time.Now().Add(*wild); time.Now().Before(until); time.Sleep(time.Duration(chance.IntN(2500)) * time.Millisecond) {
		p.clickSomewhere(chance)
		refused[tell[string](p, `document.querySelector('.said')?.textContent ?? ''`)]++
	}
	for text, count := range refused {
		t.Logf("%d times after a click it said %q", count, text)
		if strings.Contains(text, "no active fault matches") {
			t.Errorf("undoing what is over already is refused: %s", text)
		}
	}
	p.keys(kb.Escape)
	if !tell[bool](p, `document.adoptedStyleSheets.length > 0`) {
		t.Error("a click has left the page of the judged cluster")
	}

	// What is broken still ends by itself, or by those who undo it.
	cluster.Eventually(t, "all to be well", func() error {
		now := j.last()
		if x := now.SnapshotRun; x != nil && x.Running {
			return errors.New(x.Text)
		}
		for _, b := range now.Faults {
			if b.ToMS == 0 {
				return fmt.Errorf("%s is broken: %s", b.ID, b.Text)
			}
		}
		for _, n := range now.Nodes {
			if n.State != summary.Up {
				return fmt.Errorf("%s is %s", n.ID, n.State)
			}
		}
		if now.Headline.Severity != summary.Healthy {
			return fmt.Errorf("the page says %q", now.Headline.Text)
		}
		return nil
	})
	if left := cluster.Must(t, "fault", "list", "--data", dir); !strings.Contains(left, "no active faults") {
		t.Errorf("there are faults left: %s", left)
	}
	if out, err := cluster.Run(t, "check", "--data", dir, "--for", "5s"); err != nil {
		t.Errorf("the check fails: %v\n%s", err, out)
	}
}

// clickSomewhere does what a person might who has no plan.
func (p *tab) clickSomewhere(chance *rand.Rand) {
	p.t.Helper()
	// A new node would take ports that the test has not reserved.
	const find = `[...document.querySelectorAll('button:not([data-button=add]), a[href^="#"], .link, canvas, input, [role=tab]')].map(e => {
		const b = e.getBoundingClientRect();
		return [b.left + b.width * %f, b.top + b.height * %f, e.dataset.button ? 1 : 0, b.width * b.height];
	}).filter(b => b[3] > 0 && b[0] > 0 && b[1] > 0 && b[0] < innerWidth && b[1] < innerHeight)`
	places := tell[[][]float64](p, fmt.Sprintf(find, chance.Float64(), chance.Float64()))
	breaks := slices.DeleteFunc(slices.Clone(places), func(at []float64) bool { return at[2] == 0 })
	if len(breaks) > 0 && chance.IntN(3) > 0 {
		places = breaks
	}
	if len(places) == 0 {
		return
	}
	at := places[chance.IntN(len(places))]
	if err := chromedp.Do(p.ctx, chromedp.MouseClickXY(at[0], at[1])); err != nil {
		p.t.Fatal(err)
	}
	switch chance.IntN(8) {
	case 0:
		p.keys("INCR visits\r")
	case 1, 2:
		p.keys(kb.Escape)
	}
}

// judge follows the page and compares what it says with what processes do.
type judge struct {
	t     *testing.T
	url   string
	dir   string
	local *localcluster.Cluster

	mu    sync.Mutex // guards what follows
	scene summary.Scene
	moods map[summary.Severity]time.Time // when the page was last in each
	told  map[string]bool                // what was complained of

	lies map[string]time.Time // since when something is said that is not so
}

func (j *judge) last() summary.Scene {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.scene
}

func (j *judge) follow(ctx context.Context) {
	for ctx.Err() == nil {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, j.url+"/page/scene", nil)
		if err != nil {
			j.t.Error(err)
			return
		}
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			continue
		}
		lines := bufio.NewScanner(answer.Body)
		lines.Buffer(nil, 64<<20)
		for lines.Scan() {
			text, data := strings.CutPrefix(lines.Text(), "data: ")
			var s summary.Scene
			if !data || json.Unmarshal([]byte(text), &s) != nil || s.AtMS == 0 {
				continue
			}
			j.look(&s)
			j.mu.Lock()
			j.scene = s
			j.moods[s.Headline.Severity] = time.Now()
			j.mu.Unlock()
		}
		answer.Body.Close()
	}
}

const allWell = "All is well"

// compare asks `raftkv status`, which has to see what the page sees at about that time.
func (j *judge) compare(ctx context.Context) {
	for ctx.Err() == nil {
		asked := time.Now()
		out, err := cluster.Run(j.t, "status", "--data", j.dir)
		timing.Pause(ctx, settled)
		var mood summary.Severity
		switch {
		case err != nil:
			mood = summary.Critical // some keys are not served
		case strings.HasPrefix(out, allWell):
			mood = summary.Healthy
		default:
			continue // many things are broken, and each says one of them first
		}
		j.mu.Lock()
		last := j.moods[mood]
		j.mu.Unlock()
		if ctx.Err() == nil && asked.Sub(last) > settled {
			j.complain("the status says what the page does not: %s; the page says %q", out, j.last().Headline.Text)
		}
	}
}

// settled is how long the page may take to see what has happened, on a busy machine.
const settled = 8 * time.Second

// look notes what is said and is not so. It takes a while until all know of a change.
func (j *judge) look(s *summary.Scene) {
	nodes, err := j.local.Nodes()
	if err != nil {
		j.t.Error(err)
		return
	}
	say := s.Headline.Text + " " + s.Headline.Detail
	var lies []string
	for _, n := range nodes {
		told, is := s.Node(n.ID), n.State()
		if told == nil {
			lies = append(lies, n.ID+" is missing")
			continue
		}
		if (is == localcluster.Dead) != (told.State == summary.Dead) || is == localcluster.Paused && told.State != summary.Unresponsive {
			lies = append(lies, fmt.Sprintf("%s is %s, and the page takes it for %s", n.ID, is, told.State))
		}
		if is != localcluster.Running && strings.HasPrefix(say, allWell) {
			lies = append(lies, "all is well, though "+n.ID+" is "+string(is))
		}
	}
	served := slices.ContainsFunc(s.Steps, func(step summary.Step) bool { return step.Reads+step.Writes > 0 })
	if served && strings.HasPrefix(say, "Nothing can be") {
		lies = append(lies, "nothing can be written or read, though clients are answered")
	}
	for what := range j.lies {
		if !slices.Contains(lies, what) {
			delete(j.lies, what)
		}
	}
	for _, what := range lies {
		if since, known := j.lies[what]; !known {
			j.lies[what] = time.Now()
		} else if time.Since(since) > settled {
			j.complain("%s; it says %q", what, say)
		}
	}
	// A disk error quotes the data folder, whose random name may contain "-1".
	prose := strings.ReplaceAll(say, j.dir, "DIR")
	for _, word := range []string{"NaN", "undefined", "..", "  ", "-1", "%!", " 1 groups", " 1 entries"} {
		if strings.Contains(prose, word) {
			j.complain("a sentence has %q; it is %q", word, say)
		}
	}
	if w := s.Traffic.LastViolation; w != nil && strings.HasPrefix(say, w.Text) && !strings.Contains(say, "You switched off the rule") {
		j.complain("an answer is wrong although all rules held; %s", say)
	}
}

// complain says each thing once.
func (j *judge) complain(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	j.mu.Lock()
	defer j.mu.Unlock()
	if key, _, _ := strings.Cut(text, ";"); !j.told[key] {
		j.told[key] = true
		j.t.Errorf("%s: %s", time.Now().Format("15:04:05"), text)
	}
}
