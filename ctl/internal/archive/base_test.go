package archive

import (
	"errors"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/vfs"
)

// busyMember commits two entries before each response, and keeps only its last entries.
func (g *rig) busyMember(kept uint64) sourceFunc {
	return func(q feed.Request) (feed.Response, error) {
		time.Sleep(time.Second)
		g.fill(1, 1)
		g.fill(1, 1)
		g.discarded = g.state.AppliedIndex() - kept
		return g.respond(q), nil
	}
}

func TestFirstBaseOutlastsTheWAL(t *testing.T) {
	withVirtualTime(t, func(g *rig) {
		g.fill(50, 1000)
		f := g.followFor(20*time.Second, g.busyMember(2))
		if a := g.open(); len(a.Spans()) != 1 || f.Revision() != g.state.Revision() || must(a.Verify()).Entries < 38 {
			g.Errorf("at revision %d of %d.%s", f.Revision(), g.state.Revision(), a.restorable())
		}
	})
}

func TestFirstBaseIsFinishedDespiteAGap(t *testing.T) {
	withVirtualTime(t, func(g *rig) {
		g.fill(50, 1000)
		f, err := g.tryFollowFor(10*time.Second, g.busyMember(1))
		if err == nil {
			g.Error("the follower stopped within a gap, without an error")
		}
		g.wantSpans("53-53")
		if f.Lag() < 10*time.Second || must(g.open().Verify()).Bases != 1 {
			g.Errorf("the lag is %v", f.Lag())
		}
	})
}

func TestInterruptedFirstBaseLeavesNoFile(t *testing.T) {
	g := startRig(t)
	g.fill(50, 1000)
	g.discarded = g.state.AppliedIndex()
	before := must(g.options.FS.List(testDir))
	for range 2 {
		g.fill(1, 1)
		g.ok(g.poll())
		g.ok(g.open().Err())
	}
	g.ok(g.recorder.pause())
	if names := must(g.options.FS.List(testDir)); len(names) != len(before) {
		t.Errorf("%q, want %q", names, before)
	}
	g.sync()
	g.wantSpans("1-1 53-53")
}

// Depending on the capacity, the write that fails is the base's or the journal's.
func TestEntriesContinueIfABaseDoesNotFit(t *testing.T) {
	for capacity := int64(300_000); capacity < 400_000; capacity += 4096 {
		g := newRig(t)
		g.fill(200, 1000)
		g.ok(g.start())
		g.sync()
		disk, postponed := g.options.FS.(*vfs.Mem), 0
		disk.SetCapacity(capacity)
		g.wait(time.Hour)
		for range 9 {
			g.fill(1, 3000)
			if err := g.poll(); errors.Is(err, errBasePostponed) {
				postponed++
			} else {
				g.ok(err)
			}
		}
		g.wantSpans("201-210")
		if postponed != 1 || !g.recorder.baseFailed.Load() {
			t.Fatalf("capacity %d: postponed %d times", capacity, postponed)
		}
		disk.SetCapacity(-1)
		g.wait(time.Hour)
		g.sync()
		if must(g.open().Verify()).Bases != 2 || g.recorder.baseFailed.Load() {
			t.Fatalf("capacity %d: no base after space was freed", capacity)
		}
	}
}

func TestFollowerReportsABaseThatDoesNotFit(t *testing.T) {
	withVirtualTime(t, func(g *rig) {
		g.fill(200, 1000)
		g.options.BaseEvery = 15 * time.Second
		g.options.FS.(*vfs.Mem).SetCapacity(350_000)
		f := g.followFor(25*time.Second, g.busyMember(4))
		g.contains(g.messages.String(), "doesn't fit")
		if !f.BaseFailed() || f.Revision() != g.state.Revision() {
			g.Errorf("at revision %d of %d; base failed: %v", f.Revision(), g.state.Revision(), f.BaseFailed())
		}
	})
}
