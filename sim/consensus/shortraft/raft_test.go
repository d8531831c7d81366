package shortraft_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// The lab "raft" tests Protocol with its scripts and many more seeds.
func TestRandomFaults(t *testing.T) {
	harness.Test(t, shortraft.Figure2, harness.Search{Seeds: 30})
	harness.Test(t, shortraft.Protocol, harness.Search{Seeds: 30})
}

func TestFigure2StaysShort(t *testing.T) {
	text, err := os.ReadFile("raft.go")
	if lines := bytes.Count(text, []byte("\n")); err != nil || lines >= 500 {
		t.Errorf("raft.go has %d lines, but docs/lab/tour.md promises under 500 (%v)", lines, err)
	}
}
