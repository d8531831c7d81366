package driver

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Each request takes 1,000 ms. The other times are milliseconds since its start, and 0 means never.
func TestRequestTimeIsDivided(t *testing.T) {
	for name, c := range map[string]struct {
		kind                          replica.RequestKind
		admitted, agreed, sync, apply int64    // sync and apply are the starts of steps that haven't ended
		want                          [4]int64 // queue, quorum, disk, apply
	}{
		"write":                    {replica.Write, 100, 300, 0, 0, [4]int64{100, 200, 0, 700}},
		"write without a turn":     {replica.Write, 0, 0, 5, 5, [4]int64{1000, 0, 0, 0}},
		"write without a quorum":   {replica.Write, 100, 0, 0, 0, [4]int64{100, 900, 0, 0}},
		"write on a slow disk":     {replica.Write, 100, 900, 150, 0, [4]int64{100, 50, 750, 100}},
		"write behind a long step": {replica.Write, 100, 0, 0, 200, [4]int64{100, 100, 0, 800}},
		"read beside a slow disk":  {replica.Read, 0, 400, 5, 0, [4]int64{0, 400, 0, 600}},
	} {
		m, trace, timing := &Member{driver: &driver{}}, &activity.Trace{}, &replica.Timing{}
		timing.Admitted.Store(1000 * c.admitted)
		timing.Agreed.Store(1000 * c.agreed)
		m.driver.walWrites.since.Store(1000 * c.sync)
		m.driver.applySteps.since.Store(1000 * c.apply)
		m.traceRequest(trace, c.kind, timing, stopwatch.Watch{}, time.Second)
		times := trace.Times()
		if got := [4]int64{times.Queue.Milliseconds(), times.Quorum.Milliseconds(), times.Disk.Milliseconds(), times.Apply.Milliseconds()}; got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestPausedMemberBlamesNoPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text bytes.Buffer
		var p pauses
		log := slog.New(peerLog{slog.NewTextHandler(&text, nil), &p})
		p.last.Store(&pause{ended: time.Now(), took: 6 * time.Second})
		log.Warn("first")
		time.Sleep(disruptivePause)
		log.Warn("second")
		if got := text.String(); !strings.Contains(got, `INFO msg="after this member's pause: first"`) || !strings.Contains(got, "WARN msg=second") {
			t.Error(got)
		}
	})
}

func TestAgedRingKeepsLongSteps(t *testing.T) {
	l := longSteps{count: 1<<31 - 2}
	from := stopwatch.Start().Micros() - longMicros
	for range 4 {
		l.since.Store(from)
		l.end()
	}
	if got := l.overlap(from, from+longMicros); got != 4*longMicros {
		t.Errorf("four steps cover %d µs, want %d", got, 4*longMicros)
	}
}
