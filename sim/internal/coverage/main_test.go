package main

import (
	"testing"

	"github.com/holdfast-db/holdfast/sim/laboratory/counters"
)

// make sim-coverage replays the corpus. This test only finds outdated exclusions sooner.
func TestExclusionsExist(t *testing.T) {
	t.Chdir("../../..")
	names, err := engineFiles()
	if err != nil {
		t.Fatal(err)
	}
	var files []counters.File
	for _, name := range names {
		files = append(files, counters.File{Name: name})
	}
	if s, err := readSource(files); err != nil || len(s.calls) == 0 {
		t.Fatalf("found no calls that change the disk; error: %v", err)
	}
}
