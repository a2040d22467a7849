//go:build long

// Package page tests the web page in a real browser, against fake clusters (package stage).
package page_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"raftkv/kv/ui/page"
	"raftkv/tests/cluster"
	"raftkv/tests/page/stage"
)

// endBrowser ends the browser, if a test has asked for it.
var endBrowser = func() {}

func TestMain(m *testing.M) {
	cluster.Main(m, func() { endBrowser() })
}

// unusedFeatures begins with those that chromedp disables.
const unusedFeatures = "site-per-process,Translate,BlinkGenPropertyTrees,WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI"

// started is the browser of all tests, without a window.
var started = sync.OnceValues(func() (context.Context, error) {
	path := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil {
			path = found
			break
		}
	}
	if path == "" {
		return nil, errors.New("the page cannot be tested without a browser: sudo apt-get install chromium")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox,
		chromedp.WSURLReadTimeout(time.Minute),
		// An emulated GPU and the web pages of the browser's own toolbar only cost processor time.
		chromedp.DisableGPU, chromedp.Flag("disable-software-rasterizer", true), chromedp.Flag("disable-features", unusedFeatures))
	process, kill := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, end := chromedp.NewContext(process)
	endBrowser = func() {
		end()
		kill()
	}
	return ctx, chromedp.Do(ctx)
})

// browser returns the browser. There must be one: a page that was never opened is not tested.
func browser(t *testing.T) context.Context {
	t.Helper()
	ctx, err := started()
	if err != nil {
		t.Fatal(err)
	}
	return ctx
}

// tab is one page that is open.
type tab struct {
	t   *testing.T
	ctx context.Context

	mu      sync.Mutex
	wrong   []string // what the browser complains of
	offline bool     // connections may fail
	refused bool     // so may orders, of which the page tells
}

// inline matches what scripts inside of a file are called.
var inline = regexp.MustCompile(`data:text/javascript;base64,[^:)\s]*`)

// open opens an address, and fails the test if the browser complains until it ends.
func open(t *testing.T, browser context.Context, url, size, scheme string) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	p := &tab{t: t, ctx: ctx}
	if err := chromedp.Listen(ctx, p.hear); err != nil {
		t.Fatal(err)
	}
	p.show(size, scheme)
	if err := chromedp.Do(ctx, chromedp.Navigate(url)); err != nil {
		t.Fatalf("%s: %v", url, err)
	}
	t.Cleanup(p.check)
	return p
}

// show sets the size of the screen, such as "1280x720", and whether it is "light" or "dark".
func (p *tab) show(size, scheme string) {
	p.t.Helper()
	var width, height int64
	if _, err := fmt.Sscanf(size, "%dx%d", &width, &height); err != nil {
		p.t.Fatal(err)
	}
	colors := chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
		return err
	})
	if err := chromedp.Do(p.ctx, chromedp.EmulateViewport(width, height), colors); err != nil {
		p.t.Fatal(err)
	}
}

func (p *tab) hear(ev any) {
	text := ""
	switch e := ev.(type) {
	case *runtime.EventExceptionThrown:
		text = e.ExceptionDetails.Text
		if e.ExceptionDetails.Exception != nil {
			text += " " + e.ExceptionDetails.Exception.Description
		}
	case *log.EventEntryAdded:
		text = e.Entry.Text + " " + e.Entry.URL
	}
	text = inline.ReplaceAllString(text, "")
	p.mu.Lock()
	defer p.mu.Unlock()
	// A refusal is shown on the page; the browser takes note of it, too.
	if text != "" && !strings.Contains(text, "409 (Conflict)") && !(p.offline && strings.Contains(text, "ERR_")) && !(p.refused && strings.Contains(text, "the server responded with")) {
		p.wrong = append(p.wrong, text)
	}
}

func (p *tab) check() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, text := range p.wrong {
		p.t.Errorf("the browser complains: %s", text)
	}
}

// tell returns what an expression of JavaScript is.
func tell[T any](p *tab, expression string) T {
	p.t.Helper()
	out, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return out
}

// virtualTime is an expression for the playground's clock, in milliseconds. On other pages it is 0.
const virtualTime = `Number(document.querySelector('.transport input')?.value ?? 0)`

// wait waits until an expression is true. In the playground the timeout counts in virtual time, while that advances.
func (p *tab) wait(expression string) {
	p.t.Helper()
	var clock []float64 // virtualTime at each timeout
	for {
		_, err := chromedp.Run(p.ctx, chromedp.Poll[bool]("!!("+expression+")", chromedp.WithPollingTimeout(cluster.Patience)))
		if err == nil {
			return
		}
		if errors.Is(err, chromedp.ErrPollingTimeout) {
			clock = append(clock, tell[float64](p, virtualTime))
			if last := len(clock) - 1; clock[last] > 0 && clock[last]-clock[0] < 30_000 && (last == 0 || clock[last] > clock[last-1]) {
				continue
			}
		}
		// Who navigates is asked once more, on the next page.
		if left := strings.Contains(err.Error(), "navigated") || strings.Contains(err.Error(), "Cannot find context"); !left {
			p.t.Fatalf("%s never becomes true: %v; the page says %q", expression, err, tell[string](p, "document.body.innerText"))
		}
	}
}

// sees waits until the page shows a text.
func (p *tab) sees(text string) {
	p.t.Helper()
	p.wait(fmt.Sprintf("document.body.innerText.replace(/\\s+/g, ' ').includes(%q)", text))
}

// click clicks on the middle of an element as soon as it is there.
func (p *tab) click(selector string) {
	p.t.Helper()
	at := p.middle(selector)
	if err := chromedp.Do(p.ctx, chromedp.MouseClickXY(at[0], at[1])); err != nil {
		p.t.Fatalf("click on %s: %v", selector, err)
	}
}

// middle waits for an element and measures it in the same evaluation, because the page may remove or disable it between two.
func (p *tab) middle(selector string) []float64 {
	p.t.Helper()
	p.wait(fmt.Sprintf("window.lastBox = document.querySelector(%q)?.getBoundingClientRect()", selector))
	return tell[[]float64](p, "(b => [b.left + b.width / 2, b.top + b.height / 2])(window.lastBox)")
}

func (p *tab) keys(keys string) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, chromedp.KeyEvent(keys)); err != nil {
		p.t.Fatal(err)
	}
}

// fits fails the test if something is beyond the screen or cut.
func (p *tab) fits() {
	p.t.Helper()
	const ask = `(() => {
		const out = [], root = document.documentElement;
		if (root.scrollWidth > innerWidth || root.scrollHeight > innerHeight) out.push('the page scrolls');
		const parts = '#page, .card, .cell, .check, h1, .say bdi, .buttons button, .buttons b, .buttons span, footer, .tabs';
		for (const e of document.querySelectorAll(parts)) {
			const box = e.getBoundingClientRect(), name = e.tagName + ' ' + e.className + ' ' + e.textContent.slice(0, 40);
			if (box.right > innerWidth + 1 || box.bottom > innerHeight + 1 || box.left < 0 || box.top < 0) out.push(name + ' leaves the screen');
			if (e.scrollHeight > e.clientHeight + 2 && e.clientHeight > 0 && getComputedStyle(e).overflow === 'hidden') out.push(name + ' is cut');
		}
		return out;
	})()`
	for _, fault := range tell[[]string](p, ask) {
		p.t.Error(fault)
	}
}

// server is a page's server that can be stopped and comes back at the same address.
type server struct {
	t       *testing.T
	handler http.Handler
	addr    string
	*httptest.Server
}

func serve(t *testing.T, s page.Backend, opts page.Options) *server {
	t.Helper()
	// The system gives none of these to a connection while the server is away.
	out := &server{t: t, handler: page.New(s, opts), addr: fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))}
	out.start()
	t.Cleanup(func() { out.stop() })
	return out
}

func (s *server) start() {
	s.t.Helper()
	listener, err := net.Listen("tcp", s.addr)
	if err != nil {
		s.t.Fatal(err)
	}
	s.Server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: s.handler}}
	s.Start()
}

func (s *server) stop() {
	s.CloseClientConnections()
	s.Close()
}

func play(t *testing.T, name string) *stage.Stage {
	t.Helper()
	s, err := stage.New(name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
