package archive

import (
	"fmt"
	"testing"
)

// wipe replaces the cluster with an empty cluster, and puts the keys.
func (g *rig) wipe(keys ...string) {
	g.cluster = newCluster(g.lineage + 1)
	g.sync()
	g.segment(keys...)
}

func TestRevisionInAGapIsNotTakenFromAnotherHistory(t *testing.T) {
	g := startRig(t)
	g.segment("a", "b")
	g.wipe("x")
	g.put("y", "z")
	g.discarded = g.state.AppliedIndex()
	g.sync()
	g.wantSpans("1-3 1-2 4-4")
	g.refuses(Target{Revision: 3}, "several histories")
	r := g.restores(g.open(), Target{Revision: 4}, g.cluster, 4)
	g.contains(fmt.Sprint(r.Warnings), "history "+r.History+" was chosen")
}

func TestRevisionOfAnUnfinishedCatchUpIsNotTakenFromAnotherHistory(t *testing.T) {
	g := startRig(t)
	first := g.cluster
	g.put("a", "b")
	response := g.respond(g.recorder.request(g.now))
	response.Current, response.End.HashFormat, response.End.Hash, response.End.Revision = false, 0, 0, 1
	g.ok(g.recorder.record(&response, g.now, g.now))
	g.wipe("x")
	for range 200 {
		g.put("x")
	}
	g.sync()
	g.refuses(Target{Revision: 3}, "several histories")
	g.restores(g.open(), Target{Revision: 3, History: g.open().Histories[0].ID}, first, 3)
	g.restores(g.open(), Target{Revision: 200}, g.cluster, 200)
}

func TestEmptyStartNamesEveryHigherHistory(t *testing.T) {
	g := startRig(t)
	g.segment("a")
	g.wipe("b", "c")
	g.wipe("d")
	h := g.open().Histories
	g.refuses(Target{}, fmt.Sprintf("but history %s had reached revision 3, and before it history %s had reached revision 2", h[1].ID, h[0].ID))
}

func TestMissingEndOfAnEarlierHistoryIsReported(t *testing.T) {
	g := startRig(t)
	first := g.cluster
	g.segment("a")
	g.segment("b")
	g.wipe("x")
	h := g.open().Histories[0]
	if r := g.restores(g.open(), Target{History: h.ID}, first, 3); r.Warnings != nil {
		t.Errorf("a complete history: %q", r.Warnings)
	}
	g.write(last(h.files).name(), nil)
	r := g.restores(g.open(), Target{History: h.ID}, first, 2)
	g.contains(fmt.Sprint(r.Warnings), last(h.files).name()+" is missing")
	if !r.MayBeEarly || g.restores(g.open(), Target{History: h.ID, Revision: 2}, first, 2).MayBeEarly {
		t.Error("a restore must refuse the truncated end, but accept its revision")
	}
	g.contains(fmt.Sprint(g.open().Suspicions()), last(h.files).name()+" is missing")
}

func TestEmptyStartThatHasPassedTheEarlierRevision(t *testing.T) {
	g := startRig(t)
	g.segment("a")
	g.cluster = newCluster(2)
	g.put("x", "y", "z")
	g.sync()
	g.wantSpans("1-2 4-4")
	g.refuses(Target{}, "may have started without its data")
}

func TestMissingFirstBaseIsReported(t *testing.T) {
	g, names := twoBases(t)
	if list := g.open().Suspicions(); list != nil {
		t.Errorf("a complete archive: %q", list)
	}
	g.write(names[0], nil)
	g.contains(fmt.Sprint(g.open().Suspicions()), names[0]+" or an earlier base is missing", "up to revision 4")
	g.refuses(Target{Revision: 2}, names[0]+" or an earlier base is missing")
}
