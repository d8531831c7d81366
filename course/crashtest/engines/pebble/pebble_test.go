package pebble

import (
	"flag"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/crashtest"
)

var budget = flag.Float64("budget", 1, "crashtest.Options.Budget")

func TestOrderedDisk(t *testing.T) {
	crashtest.Run(t, Open, crashtest.Options{Faults: crashtest.Kills | crashtest.TornWrites | crashtest.LostNames, Budget: *budget})
}

// TestReorderedNames looks for Pebble's issue 5825: the marker of a new manifest can persist without that manifest.
func TestReorderedNames(t *testing.T) {
	f := crashtest.Find(t, Open, crashtest.Options{Faults: crashtest.ReorderedNames | crashtest.LostNames, Dir: t.ArtifactDir()})
	if f == nil || !strings.Contains(f.Reason, "could not open manifest file") || f.Needs&crashtest.ReorderedNames == 0 {
		t.Fatalf("got %v, want a missing manifest that needs ReorderedNames", f)
	}
	t.Log(f)
	if crashtest.Replay(t, Open, f.Dir) == nil {
		t.Error("the saved image doesn't reproduce the failure")
	}
}
