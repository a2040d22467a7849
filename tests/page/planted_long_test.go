//go:build long

package page_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// The mark of a planted bug comes and goes with the rule, also in a saved run. TestPlanForFiveMinutes covers the tour.
func TestPlantedBugIsMarked(t *testing.T) {
	const mark = "Planted bug: stale-reads"
	const unmarked = `!document.querySelector('.planted')`
	breakAndRestore := func(p *tab) {
		p.t.Helper()
		p.sees("every one of them was right")
		p.wait(unmarked)
		p.press("rule")
		p.sees(mark)
		p.sees("Restore the rule")
		p.sees("A wrong answer")
		p.fits()
		p.picture(p.t.Name())
		p.press("rule")
		p.wait(unmarked)
	}
	t.Run("playground", func(t *testing.T) { breakAndRestore(open(t, browser(t), playground(t), "1280x720", "light")) })
	t.Run("real", func(t *testing.T) {
		address := realPage(t)
		breakAndRestore(openReal(t, address))
		response, err := http.Get(address + "/page/report")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		run, err := io.ReadAll(response.Body)
		path := filepath.Join(t.TempDir(), "run.html")
		if err == nil {
			err = os.WriteFile(path, run, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		saved := open(t, browser(t), "file://"+path, "1280x720", "light")
		saved.sees(mark)
		saved.picture("saved-run")
	})
}
