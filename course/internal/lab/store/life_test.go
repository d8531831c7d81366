package store

import (
	"flag"
	"testing"

	lsmstore "github.com/holdfast-db/holdfast/course/internal/lab/testdata/lsmstore"
)

var matrix = flag.Bool("labs", false, "grade the LSM tree, and all its mistakes with three seeds")

// lsmMistakes has each mistake with a check that must fail. The first four need no flag.
var lsmMistakes = [][2]string{
	{"tombstone-checks-top-only", "long-life"},
	{"deep-merge-removes-first", "long-process-cuts"},
	{"failed-rollover-sweeps", "long-process-errors"},
	{"checksum-without-place", "misplaced-sectors"},

	{"count-of-16-bits", "large-groups"},
	{"current-not-synced", "power-cuts"},
	{"deep-merge-drops-versions", "long-life-history"},
	{"deep-merge-ignores-read-error", "long-life-errors"},
	{"deep-merge-ignores-sync-error", "long-life-errors"},
	{"deep-merge-ignores-write-error", "long-life-errors"},
	{"deep-merge-skips-damaged-block", "long-life-damage"},
	{"deep-merge-without-directory-sync", "long-life-cuts"},
	{"deep-table-not-synced", "long-life-cuts"},
	{"failed-edit-removes-tables", "failed-syncs"},
	{"filter-unchecked", "damaged-log"},
	{"key-split-over-tables", "long-life-history"},
	{"level-skipped", "long-life"},
	{"level0-merged-in-part", "long-life"},
	{"merge-ignores-read-error", "long-life-errors"},
	{"merge-skips-damaged-block", "long-life-damage"},
	{"merge-without-directory-sync", "checkpoint-cuts"},
	{"rollover-forgets-compaction", "old-history-cuts"},
	{"rollover-forgets-deep-levels", "long-life"},
	{"rollover-pointer-not-synced", "long-process-cuts"},
	{"rollover-rename-not-synced", "long-process-cuts"},
	{"short-write-stays", "failed-writes"},
	{"sweep-before-new-manifest", "failed-syncs"},
	{"tombstone-always-dropped", "long-life"},
}

func TestLSMMistakes(t *testing.T) {
	mistakes, seeds := lsmMistakes[:4], uint32(1)
	if *matrix {
		mistakes, seeds = lsmMistakes, 3
	}
	defer func() { lsmstore.Mistake = "" }()
	for _, m := range mistakes {
		lsmstore.Mistake = m[0]
		for seed := range seeds {
			if o, err := (Job{Check: m[1], Seed: seed}).Perform(lsmstore.Open); err != nil || o.Verdict != unsafe {
				t.Errorf("%s, seed %d: %s: %s: %s %v", m[0], seed, m[1], o.Verdict, o.Reason, err)
			}
		}
	}
}

func TestCorrectLSM(t *testing.T) {
	if !*matrix {
		t.Skip("takes a minute; run make labs")
	}
	for seed := range uint32(3) {
		for _, s := range Stages {
			for _, c := range s.Checks {
				if o, err := (Job{Check: c.Name, Seed: seed}).Perform(lsmstore.Open); err != nil || o.Verdict != Passed {
					t.Errorf("%s, seed %d: %s %v", c.Name, seed, o.text(), err)
				} else if o.Detail != "" {
					t.Logf("%s, seed %d: %s", c.Name, seed, o.Reason)
				}
			}
		}
	}
}
