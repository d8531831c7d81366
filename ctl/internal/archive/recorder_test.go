package archive

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/vfs"
)

func TestRevisionIsJustAfterItsCommand(t *testing.T) {
	g := startRig(t)
	grant := func(id int64) state.Encoded { return g.command(&state.LeaseGrantRequest{ID: id, TTL: 60}) }
	g.commit(grant(1), g.command(&mvcc.PutRequest{Key: []byte("k"), Lease: 1}), grant(2))
	g.wait(time.Hour)
	g.sync() // a base at revision 2, with both leases
	if r := must(g.open().Restore(Target{Revision: 2})); r.View.LeaseCount() != 1 || r.Entry != 2 || r.Command != 2 {
		t.Errorf("%v has %d leases, want 1", r.Point, r.View.LeaseCount())
	}
	if r := must(g.open().Restore(Target{})); r.View.LeaseCount() != 2 {
		t.Errorf("the end has %d leases, want 2", r.View.LeaseCount())
	}
}

func TestTimeNeverIncludesALaterChange(t *testing.T) {
	g := startRig(t)
	g.segment("prompt")
	stopped := g.now.wall
	g.put("during the outage")
	g.wait(time.Minute)
	g.ok(g.start())
	g.sync()
	fetched := g.now.wall + 1
	r := g.restores(g.open(), Target{Time: fetched - 1}, g.cluster, 2)
	g.contains(fmt.Sprint(r.Warnings), "may be later", Interval{stopped, fetched}.String())
	g.restores(g.open(), Target{Time: fetched}, g.cluster, 3)
	g.refuses(Target{Time: stopped - 10_000}, "doesn't have the time")

	g.now.wall -= 30_000
	g.segment("after the clock jumped back")
	g.contains(g.messages.String(), "check the clock")
	g.restores(g.open(), Target{Time: fetched - 1}, g.cluster, 2)
	r = g.restores(g.open(), Target{Time: fetched + 60_000}, g.cluster, 4)
	g.contains(fmt.Sprint(r.Warnings), "complete only up to")
	if r.Time.Earliest > g.now.wall || r.Time.Latest < fetched {
		t.Errorf("the interval %v doesn't cover both readings of the clock", r.Time)
	}
}

func TestTimeNamesTheChangesThatItLeavesOut(t *testing.T) {
	g := startRig(t)
	g.segment("a")
	within := g.now.wall + 100
	g.segment("b", "c")
	g.sync()
	idle := g.now.wall - 100
	g.segment("certainly later")
	r := g.restores(g.open(), Target{Time: within}, g.cluster, 2)
	g.contains(fmt.Sprint(r.Warnings), "leaves out revisions 3 to 4,")
	if r.MayBeEarly {
		t.Error("a short interval would prevent a rollback")
	}
	g.wantChanges(Filter{Since: within, Until: within}, "3 put b@1", "4 put c@1")
	if r := g.restores(g.open(), Target{Time: idle}, g.cluster, 4); r.Warnings != nil {
		t.Errorf("at an idle time: %q", r.Warnings)
	}
}

func TestGapAndNewHistory(t *testing.T) {
	g := startRig(t)
	first := g.cluster
	g.segment("a")
	inGap := g.now.wall + 100
	g.put("b", "c")
	g.discarded = g.state.AppliedIndex()
	g.sync()
	g.contains(g.messages.String(), "missing the changes after revision 2 up to revision 4")
	g.refuses(Target{Revision: 3}, "doesn't have revision 3", "revisions 1 to 2")
	g.refuses(Target{Time: inGap}, "doesn't have the time")

	g.cluster = newCluster(2)
	g.sync()
	g.segment("x")
	g.wantSpans("1-2 4-4 1-2")
	g.refuses(Target{}, "may have started without its data", "a follower began a new archive", "--history")
	g.refuses(Target{Revision: 2}, "several histories")
	g.restores(g.open(), Target{History: g.open().Histories[0].ID}, first, 4)
	g.restoresSpans(g.open(), first, g.cluster)
}

func TestRetention(t *testing.T) {
	g := startRig(t)
	g.recorder.KeepFor = 150 * time.Minute
	expire := func(now instant, want string) {
		t.Helper()
		g.ok(g.recorder.maintain(now, false))
		g.wantSpans(want)
	}
	for range 4 { // bases at revisions 2 to 5, an hour apart
		g.wait(time.Hour)
		g.segment("k")
	}
	g.segment("k")
	base := g.open().Histories[0].files[2].name()
	intact := g.read(base)
	g.write(base, flipped(intact, len(intact)-20))
	expire(g.now, "1-6") // the retained points need the base before the damaged base
	g.write(base, intact)
	expire(g.now, "2-6")
	g.restores(g.open(), Target{Time: g.now.wall - 150*60_000}, g.cluster, 2)
	expire(instant{g.now.wall + 1e10, g.now.running}, "2-6") // the clock jumps ahead

	g.cluster = newCluster(2)
	g.sync()
	g.wait(1000 * time.Hour)
	expire(g.now, "5-6 1-1")
}

func TestManyEntriesCauseABase(t *testing.T) {
	g := startRig(t)
	for range 65 { // failed puts, which take no memory in the state
		g.commit(g.command(&mvcc.PutRequest{Key: []byte("k"), Value: make([]byte, 1<<20), Lease: 9}))
		g.sync()
	}
	if bases, _ := g.open().Spans()[0].Size(); bases != 2 {
		t.Errorf("%d bases, want 2", bases)
	}
}

func TestFinishedFilesNeverChange(t *testing.T) {
	g := newRig(t)
	seen := map[string][]byte{}
	for _, step := range crashScript(g, newCluster(2)) {
		g.ok(step())
		for _, name := range must(g.options.FS.List(testDir)) {
			if _, ext, ok := parseName(name); ok {
				old, now := seen[name], g.read(name)
				seen[name] = now
				if !bytes.HasPrefix(now, old) || old != nil && ext != journalExt && len(now) != len(old) {
					t.Fatalf("%s has changed", name)
				}
			}
		}
	}
	for name, data := range seen { // a copy that never deletes has every journal too
		g.write(name, data)
	}
	must(g.open().Verify())
}

func TestSecondFollowerAndRemovedJournal(t *testing.T) {
	g := startRig(t)
	if _, err := openRecorder(g.options, g.now.wall); !errors.Is(err, ErrLocked) {
		t.Errorf("a second follower: %v", err)
	}
	g.put("a")
	g.sync()
	g.ok(g.options.FS.Remove(g.recorder.journal.path))
	g.put("b")
	if err := g.poll(); err == nil || !strings.Contains(err.Error(), "removed") {
		t.Errorf("a write to a removed journal: %v", err)
	}
}

func TestReaderOutlivesTheJournal(t *testing.T) {
	g := startRig(t)
	g.put("a")
	g.sync()
	a := g.open()
	g.segment("b")
	g.restores(a, Target{}, g.cluster, 2)
}

func TestReaderOutlivesARestart(t *testing.T) {
	g := startRig(t)
	g.put("a")
	g.sync()
	a := g.open()
	g.ok(g.start())
	g.restores(a, Target{}, g.cluster, 2)
}

func TestReaderOutlivesExpiredFiles(t *testing.T) {
	g, _ := twoBases(t)
	a := g.open()
	g.recorder.KeepFor = time.Minute
	g.wait(time.Hour)
	g.ok(g.recorder.maintain(g.now, false))
	if v, err := a.Verify(); err != nil || v.Bases != 1 {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestShorterRetentionFreesAFullDisk(t *testing.T) {
	g, names := twoBases(t)
	g.wait(2 * time.Minute)
	g.put("in the journal")
	g.sync()
	g.options.FS.(*vfs.Mem).SetCapacity(4096 * int64(len(names)+1))
	if err := g.start(); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("on a full disk: %v", err)
	}
	g.options.KeepFor = time.Minute
	g.ok(g.start())
	g.wantSpans("4-7")
}

func TestRevisionsOfAnUnfinishedCatchUp(t *testing.T) {
	g := startRig(t)
	g.put("a", "b")
	response := g.respond(g.recorder.request(g.now))
	response.Current, response.End.HashFormat, response.End.Hash, response.End.Revision = false, 0, 0, 1
	g.ok(g.recorder.record(&response, g.now, g.now))
	g.contains(g.open().restorable(), "1 to at least 1")
	g.restores(g.open(), Target{Revision: 2}, g.cluster, 2)
	g.refuses(Target{Revision: 4}, "ends at revision 3")
	g.contains(fmt.Sprint(g.restores(g.open(), Target{}, g.cluster, 3).Warnings), "had not caught up")
}
