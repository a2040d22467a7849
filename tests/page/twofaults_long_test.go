//go:build long

package page_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/page"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
	"raftkv/tests/page/stage"
)

// faultyPage is the page of a real cluster with a group for each node. Of three nodes, n1 leads group 1, n2 group 2 and n3 group 3.
type faultyPage struct {
	*tab
	cluster *cluster.Cluster
	url     string
}

func openFaultyPage(t *testing.T, nodes int) faultyPage {
	c := cluster.Start(t, cluster.Options{Nodes: nodes, Groups: nodes, Standalone: true, Flags: []string{"--enable-faults=true"}})
	port := cluster.FreePorts(t, 1)
	ui := cluster.StartCommand(t, "ui", "--data", c.Dir(), "--ui-port", fmt.Sprint(port))
	t.Cleanup(func() {
		ui.Signal(os.Interrupt)
		_, _ = ui.Wait() // other tests judge its exit
	})
	p := faultyPage{cluster: c, url: awaitPage(t, port)}
	p.tab = openReal(t, p.url)
	p.order("balance off")
	for group := 1; nodes == 3 && group <= 3; group++ {
		p.order(fmt.Sprintf("leader move --group %d --to n%[1]d", group))
	}
	p.sees("every one of them was right")
	return p
}

func (p faultyPage) order(line string) {
	cluster.RunWithRetries(p.t, append(strings.Fields(line), "--data", p.cluster.Dir())...)
}

func (p *tab) evaluate(script string) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, chromedp.Evaluate[chromedp.Void](script)); err != nil {
		p.t.Fatal(err)
	}
}

// openSaved opens a saved run.
func openSaved(t *testing.T, file []byte) *tab {
	path := filepath.Join(t.TempDir(), "run.html")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	return open(t, browser(t), "file://"+path, "1280x720", "light")
}

// One node is cut off, and another one freezes without a successor. Its outage stays when it wakes up, and the third node is not blamed.
func TestFrozenLeaderKeepsItsOutage(t *testing.T) {
	p := openFaultyPage(t, 3)
	p.order("fault isolate n3")
	p.wait(headline(`^n3 has been cut off .* No leader for`))
	p.visit("#raft=1&group=2")
	p.wait(headline(`^n2 leads group 2 in term [1-9]`) + ` && /vote: n2/.test(document.body.innerText)`)
	p.order("fault pause n2")
	p.wait(headline(`^n2 thinks that it leads group 2`))
	p.picture("1-raft")
	p.click("[data-button=overview]")
	p.wait(headline(`^Nothing can be written or read: n2 is not responding, n3 is cut off, so`))
	time.Sleep(6 * time.Second) // the length of the outage
	p.picture("2-both")
	p.order("node resume n2")
	p.wait(headline(`^n3 has been cut off .*[Nn]o leader for ([6-9][.]|[1-9][0-9] )`))
	p.picture("3-woken")
	p.order("fault heal")
	p.wait(headline(`^(n2 and n3 are|n2 is) back[.] For ([6-9][.]|[1-9][0-9] )`))
	p.picture("4-back")
	p.evaluate(`document.querySelector('.fill[aria-label^="The arrow keys"]').focus()`)
	p.keys(kb.ArrowLeft)
	p.wait(`/^No leader for (up to )?([6-9][.]|[1-9][0-9] )[^,]*:/.test(document.querySelector('#tip')?.innerText)`)
	p.click("[data-control=election]")
	p.sees("s without a leader, event by event")
	p.evaluate(`[...document.querySelectorAll('dialog .choice button')].find(b => b.innerText === 'Group 1').click()`)
	p.sees("Group 1 loses n1")
	p.picture("5-election")
	if tell[bool](p.tab, `/(n\d) has had no heartbeat from \1/.test(document.querySelector('dialog').textContent)`) {
		t.Error("a node misses its own heartbeats")
	}
}

// A node leads two groups and freezes. Only one of them loses its majority, and the other one keeps its short outage.
func TestEachGroupHasItsOwnOutage(t *testing.T) {
	p := openFaultyPage(t, 4)
	status, err := p.cluster.Status()
	if err != nil {
		t.Fatal(err)
	}
	has := func(g wire.GroupStatus, node string) bool {
		return slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == node })
	}
	find := func(withN3 bool) uint32 {
		i := slices.IndexFunc(status.Groups, func(g wire.GroupStatus) bool { return g.ID > 0 && has(g, "n4") && has(g, "n3") == withN3 })
		if i < 0 {
			t.Fatalf("the groups are %+v", status.Groups)
		}
		p.order(fmt.Sprintf("leader move --group %d --to n4", status.Groups[i].ID))
		return status.Groups[i].ID
	}
	long, short := find(true), find(false)
	p.order("fault isolate n3")
	p.wait(headline(`^n3 has been cut off from the others for [3-9] s`))
	p.order("fault pause n4")
	p.wait(headline(`of the keys can be neither written nor read`))
	time.Sleep(5 * time.Second) // the length of the outage
	p.order("fault heal")
	p.wait(headline("^n3 and n4 are back"))
	p.evaluate(`document.querySelector('.fill[aria-label^="The arrow keys"]').focus()`)
	want := regexp.MustCompile(fmt.Sprintf(`(?s)for up to [5-9].*(%s.*%s|%[2]s.*%[1]s)`,
		fmt.Sprintf("Group %d, [5-9]", long), fmt.Sprintf("Group %d, [01][.]", short)))
	cluster.Eventually(t, "each group has its figure", func() error {
		p.keys(kb.ArrowLeft + kb.ArrowRight + kb.ArrowRight) // a tip does not follow the scene
		if tip := tell[string](p.tab, `document.querySelector('#tip')?.innerText ?? ''`); !want.MatchString(tip) {
			return fmt.Errorf("the tip is %q", tip)
		}
		return nil
	})
	p.picture("tip")
}

// Nothing is recorded while the tab is hidden. The saved run says so, and has the outage that the nodes remember.
func TestSavedRunNamesWhatItLacks(t *testing.T) {
	p := openFaultyPage(t, 3)
	const hide = `Object.defineProperty(document, 'hidden', {value: %v, configurable: true});
		document.dispatchEvent(new Event('visibilitychange', {bubbles: true}))`
	p.evaluate(fmt.Sprintf(hide, true))
	p.order("fault kill n1 n2")
	time.Sleep(4 * time.Second) // the length of the outage
	p.order("fault heal")
	p.evaluate(fmt.Sprintf(hide, false))
	var saved *tab
	cluster.Eventually(t, "a scene after the outage is recorded", func() error {
		file := download(t, p.url+"/page/report")
		saved = openSaved(t, file)
		saved.sees("This is a recorded run.")
		if list := tell[string](saved, `document.querySelector('.happened').innerText`); !strings.Contains(list, "s without a leader") {
			return fmt.Errorf("the list is %q", list)
		}
		return nil
	})
	saved.sees("not recorded for")
	saved.evaluate(`[...document.querySelectorAll('.happened li button')].find(b => /not recorded/.test(b.innerText)).click()`)
	saved.wait(headline("^This time was not recorded"))
	saved.picture("hole")
}

func download(t *testing.T, url string) []byte {
	response, err := http.Get(strings.Replace(url, "//page", "/page", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatal(err, response.Status)
	}
	return body
}

// A scene forgets old faults and gaps, but a saved run lists all that it covers. Each group keeps its own figure.
func TestSavedRunListsOldFaults(t *testing.T) {
	scenes, err := stage.Record("well", 30*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	for i, text := range scenes {
		var s summary.Scene
		if err := json.Unmarshal(text, &s); err != nil {
			t.Fatal(err)
		}
		if len(s.Gaps) > 0 && s.Gaps[0].Outage != "" {
			short := s.Gaps[0]
			short.Group++
			short.SetOutage(200)
			s.Gaps = append(s.Gaps, short)
		}
		if i >= len(scenes)-4 {
			s.Faults, s.Gaps = nil, nil
		}
		scenes[i], _ = json.Marshal(s) // it was decoded
	}
	var file bytes.Buffer
	if err := page.WriteReport(&file, scenes); err != nil {
		t.Fatal(err)
	}
	p := openSaved(t, file.Bytes())
	p.wait(`/n1 killed.*up to 0.41 s without a leader/s.test(document.querySelector('.happened')?.innerText)`)
	if count := tell[int](p, `document.querySelectorAll('.happened li').length`); count != 2 {
		t.Errorf("the list has %d items: %s", count, tell[string](p, `document.querySelector('.happened').innerText`))
	}
}

// A node's page may move to each other node, also if a frozen one delays its first scene.
func TestPolicyNamesPeersAtOnce(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	if err := c.Pause("n3"); err != nil {
		t.Fatal(err)
	}
	response, err := http.Head("http://" + c.At("n2").HTTP + "/")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if policy := response.Header.Get("Content-Security-Policy"); !strings.Contains(policy, "http://"+c.At("n1").HTTP) {
		t.Errorf("the policy is %q", policy)
	}
}
