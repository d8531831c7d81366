package upkeep

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/server/settings"
)

// The pause between two compactions is an hour at most and has ten samples.
func TestCompactorIntervals(t *testing.T) {
	for _, tt := range []struct {
		keep            settings.Compaction
		interval, pause time.Duration // 0: no compactor
	}{
		{settings.Compaction{}, 0, 0},
		{settings.Compaction{Period: time.Hour}, 6 * time.Minute, time.Hour},
		{settings.Compaction{Period: 72 * time.Hour}, 6 * time.Minute, time.Hour},
		{settings.Compaction{Period: 10 * time.Minute}, time.Minute, 10 * time.Minute},
		{settings.Compaction{Revisions: 1000}, 5 * time.Minute, 5 * time.Minute},
	} {
		c := newCompactor(tt.keep, time.Now())
		if (c != nil) != (tt.interval > 0) || c != nil && (c.interval != tt.interval || c.pause != tt.pause) {
			t.Errorf("%+v: %+v", tt.keep, c)
		}
	}
}

// A number of revisions stays, and no revision is compacted at twice.
func TestCompactByRevision(t *testing.T) {
	now := time.Now()
	c := newCompactor(settings.Compaction{Revisions: 100}, now)
	for _, tt := range []struct {
		revision, at int64
		due          bool
	}{{50, -50, false}, {100, 0, false}, {150, 50, true}, {150, 50, false}, {151, 51, true}} {
		at, due := c.due(now, tt.revision)
		if at != tt.at || due != tt.due {
			t.Errorf("at revision %d: %d, %t", tt.revision, at, due)
		}
		if due {
			c.done(now, at)
		}
	}
}

// History is compacted at the newest revision of a period ago: once an hour if
// the period is longer, and again at the next sample if it failed.
func TestCompactByAge(t *testing.T) {
	start := time.Now()
	c := newCompactor(settings.Compaction{Period: 2 * time.Hour}, start)
	var compacted []int64
	fail := true
	for minute := 6; minute <= 6*60; minute += 6 {
		now := start.Add(time.Duration(minute) * time.Minute)
		at, due := c.due(now, int64(minute)) // one revision a minute
		if !due {
			continue
		}
		if at != int64(minute)-120 {
			t.Errorf("in minute %d: %d, want what was new two hours before", minute, at)
		}
		if fail = !fail; fail {
			continue
		}
		compacted = append(compacted, at)
		c.done(now, at)
	}
	if len(compacted) < 3 || compacted[0] > 18 || compacted[1]-compacted[0] < 60 || compacted[1]-compacted[0] > 72 {
		t.Errorf("compacted at %v", compacted)
	}
}

// A compactor never removes history younger than its period, whatever history it finds at its start, and even if the
// period is no multiple of the interval or the first sample is late.
func TestCompactionIsNeverEarly(t *testing.T) {
	const found = 1000 // the revision at the start; one more follows each minute
	start := time.Now()
	for _, tt := range []struct{ period, firstSample int64 }{{60, 6}, {65, 6}, {120, 11}} {
		c := newCompactor(settings.Compaction{Period: time.Duration(tt.period) * time.Minute}, start)
		for tick := int64(6); tick <= 300; tick += 6 {
			minute := max(tick, tt.firstSample)
			at, due := c.due(start.Add(time.Duration(minute)*time.Minute), found+minute)
			if age := found + minute - at; due && age < tt.period || !due && minute >= tt.period+12 {
				t.Fatalf("%+v, minute %d: due is %t for a revision of %d minutes ago", tt, minute, due, age)
			}
		}
	}
}

func TestOverdueCompaction(t *testing.T) {
	const day = 24 * time.Hour
	byAge := settings.Compaction{Period: 3 * day}
	byCount := settings.Compaction{Revisions: 30}
	mark := CompactionMark{Revision: 100, Time: time.Now()}
	for name, tt := range map[string]struct {
		keep                settings.Compaction
		after               time.Duration
		revision, compacted int64
		pending, overdue    bool
	}{
		"within the pause":    {byAge, 3*day + time.Hour, 200, 0, true, false},
		"nightly restarts":    {byAge, 4 * day, 200, 99, true, true},
		"compacted":           {byAge, 4 * day, 200, 100, false, false},
		"older data":          {byAge, 4 * day, 99, 0, false, false},
		"clock set back":      {byAge, -day, 200, 0, false, false},
		"by count, early":     {byCount, 5 * time.Minute, 200, 0, true, false},
		"by count, late":      {byCount, time.Hour, 200, 69, true, true},
		"by count, compacted": {byCount, time.Hour, 200, 70, false, false},
		"too few revisions":   {settings.Compaction{Revisions: 500}, day, 200, 0, false, false},
	} {
		now := mark.Time.Add(tt.after)
		pending := mark.Pending(tt.keep, now, tt.revision, tt.compacted)
		if overdue := pending && mark.Overdue(tt.keep, now); pending != tt.pending || overdue != tt.overdue {
			t.Errorf("%s: pending %t, overdue %t; want %t, %t", name, pending, overdue, tt.pending, tt.overdue)
		}
	}
}
