package leveldb

import (
	"flag"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/crashtest"
)

var (
	budget    = flag.Float64("budget", 1, "crashtest.Options.Budget")
	beforeFix = flag.Bool("before-fix", false, "the test was built with -modfile=before-fix.mod")
)

// TestUnsyncedManifest looks for goleveldb's issue 335: CURRENT named a new manifest before that manifest was synced. go.mod
// has the commit that added the sync, and before-fix.mod has its parent. Both versions get the same checks.
func TestUnsyncedManifest(t *testing.T) {
	o := crashtest.Options{Faults: crashtest.PowerCuts, Budget: *budget}
	if !*beforeFix {
		crashtest.Run(t, Open, o)
		return
	}
	o.Dir = t.ArtifactDir()
	f := crashtest.Find(t, Open, o)
	if f == nil || !strings.Contains(f.Reason, "manifest corrupted") {
		t.Fatalf("got %v, want a corrupted manifest", f)
	}
	t.Log(f)
	if crashtest.Replay(t, Open, f.Dir) == nil {
		t.Error("the saved image doesn't reproduce the failure")
	}
}
