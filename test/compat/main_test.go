package compat

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var rewrite = flag.Bool("rewrite", false, "write down what the server offers, in place of comparing it (see doc.go)")

// serverBinary is the server under test.
var serverBinary string

func TestMain(m *testing.M) {
	proc.RunTests(m, &serverBinary, func(string) error { return proc.WaitInParallel() })
}

// compareWithRelease fails for each line of a list of the release that is not among what the server offers.
func compareWithRelease(t *testing.T, list string, offered []string) {
	t.Helper()
	slices.Sort(offered)
	offered = slices.Compact(offered)
	if *rewrite {
		if err := os.WriteFile(filepath.Join("testdata", list), []byte(strings.Join(offered, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	released := released(t, list)
	if len(released) < 5 {
		t.Errorf("%s has %d lines only", list, len(released))
	}
	for _, line := range released {
		if _, there := slices.BinarySearch(offered, line); !there {
			t.Errorf("testdata/%s: the release had %q, which scripts and programs use; it must stay", list, line)
		}
	}
}

func released(t *testing.T, list string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", list))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}
