//go:build long

package page_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"raftkv/kv/ui/page"
	"raftkv/tests/page/stage"
)

var pictures = flag.Bool("pictures", false, "take a picture of each look, which -artifacts keeps; else only of those that fail")

// Each situation fits on the screen in each size, and is drawn in light and dark. Whether it is clear
// and beautiful only a person can say: see -pictures.
func TestLooks(t *testing.T) {
	b := browser(t)
	for _, name := range stage.Scenarios() {
		t.Run(name, func(t *testing.T) {
			url := serve(t, play(t, name), page.Options{}).URL
			p := open(t, b, url, "1280x720", "light")
			for _, look := range [][2]string{{"1280x720", "light"}, {"1024x640", "dark"}, {"1920x1080", "light"}} {
				p.show(look[0], look[1])
				p.wait(drawn)
				p.fits()
				p.picture(name + "-" + look[0] + "-" + look[1])
			}
		})
	}
}

// On a phone all stands in one column, which scrolls down alone, and no sentence is cut.
func TestPhone(t *testing.T) {
	b := browser(t)
	for _, name := range []string{"killed", "majority", "rule"} {
		p := open(t, b, serve(t, play(t, name), page.Options{}).URL, "390x844", "light")
		p.wait(drawn)
		if wide := tell[int](p, `document.documentElement.scrollWidth - innerWidth`); wide > 0 {
			t.Errorf("%s is %d pixels too wide", name, wide)
		}
		if tell[bool](p, `(h => h.scrollHeight > h.clientHeight + 2)(document.querySelector('h1'))`) {
			t.Errorf("%s: the sentence is cut", name)
		}
		if tell[bool](p, `document.querySelector('.buttons').getBoundingClientRect().bottom > innerHeight`) {
			t.Errorf("%s: the buttons are below the first screen", name)
		}
		p.picture(name + "-phone")
		if top := tell[float64](p, `document.querySelector('.buttons').scrollIntoView(), document.querySelector('h1').getBoundingClientRect().top`); top < 0 {
			t.Errorf("%s: whoever presses a button does not see the sentence", name)
		}
	}
}

func TestLooksOfTabs(t *testing.T) {
	b := browser(t)
	url := serve(t, play(t, "killed"), page.Options{}).URL
	p := open(t, b, url+"/#span=600", "800x600", "light")
	for _, x := range []struct{ tab, size, says string }{
		{"snapshots", "1280x720", "3,728 entries replayed 0.62 s"}, {"snapshots", "1024x640", "20 times as fast: 31 ms instead of 0.62 s"},
		{"load", "1280x720", "92% 36%"}, {"load", "1024x640", "group 2 → 3 n2 has more load than n3"},
		{"load slots", "1024x640", ""}, {"load keys", "1024x640", "900 a second"},
		{"events", "1024x640", "n1 killed"}, {"console", "1024x640", "GET a"},
	} {
		p.show(x.size, "light")
		p.wait(drawn)
		tab, part, _ := strings.Cut(x.tab, " ")
		if !p.has("#tab-" + tab + "[aria-selected=true]") { // a second click closes it
			p.click("#tab-" + tab)
		}
		p.wait(`document.querySelector('#tab-` + tab + `[aria-selected=true]')`)
		if part != "" {
			p.click("[data-part=" + part + "]")
		}
		p.wait(`document.querySelector('[role=tabpanel]').childElementCount && !document.body.innerText.includes('asking where')`)
		p.sees(x.says)
		p.fits()
		p.picture("tab-" + x.tab + "-" + x.size)
	}
}

// drawn is true when the time axis has the colours of now, and nothing changes its looks any more.
const drawn = `(() => {
	const c = document.querySelector('.axis canvas');
	if (!c?.width || c.width !== c.clientWidth) return false;
	const g = new OffscreenCanvas(c.width, c.height).getContext('2d', {willReadFrequently: true});
	g.drawImage(c, 0, 0);
	const seen = new Set(new Uint32Array(g.getImageData(0, 0, c.width, c.height).data.buffer));
	const line = getComputedStyle(document.documentElement).getPropertyValue('--line').match(/\w\w/g).map(c => parseInt(c, 16));
	return seen.size > 20 && seen.has((0xff000000 | line[2] << 16 | line[1] << 8 | line[0]) >>> 0) && !document.getAnimations().some(a => a instanceof CSSTransition);
})()`

func (p *tab) picture(name string) {
	p.t.Helper()
	if !*pictures && !p.t.Failed() {
		return
	}
	png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(p.t.ArtifactDir(), strings.ReplaceAll(name, "/", "-")+".png"), png, 0o644)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}
