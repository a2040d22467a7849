//go:build long

package page_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"raftkv/kv/ui/page"
	"raftkv/tests/page/stage"
)

// expectLosses lets connections fail from now on.
func (p *tab) expectLosses() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offline = true
}

func TestLostAndFound(t *testing.T) {
	server := serve(t, play(t, "well"), page.Options{})
	p := open(t, browser(t), server.URL, "1280x720", "light")
	p.sees("All is well")
	p.expectLosses()
	server.stop()
	p.sees("The page has lost " + server.addr)
	p.sees("unknown")
	p.picture("lost")
	server.start()
	p.sees("All is well")
}

// A page goes on at another node, with the same view.
func TestOtherNode(t *testing.T) {
	s := play(t, "well")
	second := serve(t, s, page.Options{Node: "n3"})
	peers := func(context.Context) []string { return []string{"127.0.0.1:1", second.addr} }
	first := serve(t, s, page.Options{Node: "n1", Peers: peers})
	s.SetHTTPAddr("n1", first.addr)
	s.SetHTTPAddr("n2", "127.0.0.1:1") // nothing listens there
	s.SetHTTPAddr("n3", second.addr)
	p := open(t, browser(t), first.URL+"/#tab=events&span=180", "1280x720", "light")
	p.sees("All is well")
	p.expectLosses()
	first.stop()
	p.sees("The page has lost n1")
	p.wait(`location.host === '` + second.addr + `' && location.hash === '#tab=events&span=180'`)
	p.sees("All is well")
}

// A saved run needs nothing but a browser.
func TestReplay(t *testing.T) {
	scenes, err := stage.Record("nine", 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if err := page.WriteReport(&file, scenes); err != nil {
		t.Fatal(err)
	}
	if file.Len() > 2<<20 {
		t.Errorf("ten minutes are %d bytes", file.Len())
	}
	path := filepath.Join(t.TempDir(), "run.html")
	if err := os.WriteFile(path, file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	p := open(t, browser(t), "file://"+path, "1280x720", "light")
	p.wait(drawn)
	p.sees("This is a recorded run.")
	p.fits()
	p.click(".player i")
	p.sees("n1 died")
	p.click(".player button")
	p.wait(`document.querySelector('.player button').textContent === 'Play'`)
	seek := `(s => { s.value = s.max; s.dispatchEvent(new Event('input')); })(document.querySelector('.player input'))`
	if err := chromedp.Do(p.ctx, chromedp.Evaluate[chromedp.Void](seek)); err != nil {
		t.Fatal(err)
	}
	p.sees("All is well")
	if outside := tell[[]string](p, `performance.getEntriesByType('resource').map(r => r.name).filter(n => !n.startsWith('data:'))`); len(outside) > 0 {
		t.Errorf("the file loads %s", strings.Join(outside, ", "))
	}
}
