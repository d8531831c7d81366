package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestSweepReport: the title of a vertical axis covers none of the plot's labels.
func TestSweepReport(t *testing.T) {
	dir := t.TempDir()
	scenario := filepath.Join(dir, "first.txt")
	if err := os.WriteFile(scenario, []byte("probe off\nclosing off\nplot distribution leaderless\nexpect leader\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(binary(t), "sim", "sweep", scenario, "--seeds", "1..3", "--report", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const gaps = `[...document.querySelectorAll(".down")].map(area =>
		Math.min(...[...area.querySelectorAll("text")].map(e => e.getBoundingClientRect().top)) - area.previousElementSibling.getBoundingClientRect().bottom)`
	ctx := page(t)
	for _, width := range []int64{420, 1200} {
		do(t, ctx, chromedp.EmulateViewport(width, 900), chromedp.Navigate("file://"+filepath.Join(dir, "first.html")))
		got := ask[[]float64](t, ctx, gaps)
		if len(got) == 0 || got[0] < 0 {
			t.Errorf("at %d px, the labels begin %v px below the axis title", width, got)
		}
	}
}
