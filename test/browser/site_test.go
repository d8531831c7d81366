package browser

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// TestSite checks both forms of the page without a server: the simulator in the browser gives the same runs as the command.
func TestSite(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the simulator as WebAssembly")
	}
	out := filepath.Join(t.TempDir(), "explore")
	build := exec.Command("go", "run", "./course/internal/explore/site", "-out", out)
	build.Dir = root
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	folder := httptest.NewServer(http.FileServer(http.Dir(out)))
	t.Cleanup(folder.Close)
	for _, address := range []string{"file://" + out + ".html", folder.URL + "/"} {
		p := open(t, address)
		p.listsTheLibrary()
		if !p.is(`getComputedStyle(document.querySelector("#lessons ol")).display === "grid"`) {
			t.Errorf("%s lacks the home page's style sheet", address)
		}
		p.follow("lease")
		p.click("#to-home")
		p.follow("election")
		if !p.is(`getComputedStyle(document.body).display === "grid" && getComputedStyle(document.body).margin === "0px"`) {
			t.Errorf("%s lacks a style sheet", address)
		}
		first := p.text("#hash")
		p.click("#rule")
		if p.text("#hash") == first || p.count("#story.without") == 0 {
			t.Errorf("%s: removing the rule changes nothing", address)
		}
		p.show("#sandbox=3&t=6000000")
		p.click("#write")
		p.stepUntil(".ask.ok")
		p.replays(p.save())
		// The simulator has continued a suspended run, and has not sent the past again.
		p.press(kb.PageUp)
		if clock := p.text("#clock"); !strings.HasPrefix(clock, "0.0") || p.count(".member") == 0 {
			t.Errorf("%s: the run begins at %s", address, clock)
		}
		p.show("#story=search&bug=6")
		p.search("A check fails")
	}
}
