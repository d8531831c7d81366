package archive

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/vfs"
)

// image maps file names to contents.
type image map[string][]byte

// copyTo updates a copy as rsync does. It fails if that changes a finished file.
func (g *rig) copyTo(files image) image {
	g.Helper()
	for _, name := range must(g.options.FS.List(testDir)) {
		if _, ext, ok := parseName(name); ok {
			if old := files[name]; old != nil && ext != journalExt && !bytes.Equal(old, g.read(name)) {
				g.Fatalf("the name %s is used again", name)
			}
			files[name] = g.read(name)
		}
	}
	return files
}

// useDisk replaces the rig's disk.
func (g *rig) useDisk(files image) {
	g.options.FS = vfs.NewMem()
	g.ok(g.options.FS.MkdirAll(testDir))
	for name, data := range files {
		g.write(name, data)
	}
}

// revertedRig archives revisions up to 5, and then restarts the follower on its disk as of revision 2.
func revertedRig(t *testing.T, withJournal bool) (g *rig, vault image) {
	g = startRig(t)
	g.put("a")
	g.sync()
	if !withJournal {
		g.ok(g.recorder.pause())
	}
	snapshot := g.copyTo(image{})
	g.segment("b")
	g.wait(time.Hour) // for a base
	g.segment("c")
	g.segment("d")
	vault = g.copyTo(image{})
	g.useDisk(snapshot)
	g.ok(g.start())
	return g, vault
}

func TestCopySurvivesARevertOfTheFollowersDisk(t *testing.T) {
	for _, withJournal := range []bool{false, true} {
		for _, gap := range []bool{false, true} {
			t.Run(fmt.Sprint("journal=", withJournal, ",gap=", gap), func(t *testing.T) {
				g, vault := revertedRig(t, withJournal)
				if gap {
					g.discarded = g.state.AppliedIndex()
				}
				for range 4 {
					g.segment("e")
				}
				g.useDisk(g.copyTo(vault))
				a := g.open()
				_, err := a.Verify()
				g.contains(fmt.Sprint(err), "joins two branches")
				g.ok(a.Err())
				g.restores(a, Target{}, g.cluster, 9)
				g.contains(a.restorable(), "revisions 1 to 5")
				g.restoresSpans(a, g.cluster)

				g.options.KeepFor = time.Minute // a follower can continue the copy, and deletes the branch in time
				g.ok(g.start())
				g.wait(time.Hour)
				g.segment("f")
				g.wait(time.Hour)
				g.ok(g.recorder.maintain(g.now, true))
				g.wantSpans("10-10")
				must(g.open().Verify())
			})
		}
	}
}

func TestBranchOfARevertedClusterIsNotJoined(t *testing.T) {
	g, vault := revertedRig(t, true)
	abandoned := g.cluster
	g.cluster = newCluster(1)
	g.put("a")
	g.segment("other")
	g.useDisk(g.copyTo(vault))
	a := g.open()
	r := g.restores(a, Target{}, g.cluster, 3)
	g.contains(fmt.Sprint(r.Warnings), "reach revision 5", "--history "+r.History+".1")
	g.refuses(Target{Revision: 4}, "--history "+r.History+".1")
	g.restores(a, Target{History: r.History + ".1", Revision: 3}, abandoned, 3)
	g.wantChanges(Filter{}, "2 put a@1", "3 put other@1")
	if a.RevisionMax() != 5 {
		t.Errorf("a restored cluster would continue above revision %d", a.RevisionMax())
	}
}

// A base after a gap continues no file. With enough segments, the file that the follower returned to is in a fold.
func TestBranchBeforeAGapIsNotJoined(t *testing.T) {
	for _, segments := range []int{1, foldMin} {
		g := startRig(t)
		g.segment("a")
		g.segment("a")
		snapshot := g.copyTo(image{})
		for range segments {
			g.segment("abandoned")
		}
		abandoned, vault := g.cluster, g.copyTo(image{})
		g.cluster = newCluster(1)
		for range segments + 5 {
			g.put("a")
		}
		g.discarded = g.state.AppliedIndex()
		g.useDisk(snapshot)
		g.ok(g.start())
		g.sync()
		g.useDisk(g.copyTo(vault))
		branch := g.open().Histories[0].ID + ".1"
		g.refuses(Target{Revision: 4}, "--history "+branch)
		g.restores(g.open(), Target{History: branch, Revision: 4}, abandoned, 4)
		g.restores(g.open(), Target{Revision: 3}, g.cluster, 3)
		_, err := g.open().Verify()
		g.contains(fmt.Sprint(err), "joins two branches")
	}
}

func TestCopiedJournalOfAKilledFollowerIsNoBranch(t *testing.T) {
	g := startRig(t)
	g.put("a")
	g.sync()
	vault := g.copyTo(image{})
	g.put("b")
	g.sync()
	g.ok(g.start())
	g.segment("c")
	g.useDisk(g.copyTo(vault))
	g.wantSpans("1-4")
	must(g.open().Verify())
	g.ok(g.start())
	g.segment("d")
	g.wantSpans("1-5")
}

func TestEndIsNotTakenFromARestoreThatARevertHasUndone(t *testing.T) {
	g := startRig(t)
	g.segment("a")
	original, snapshot := g.cluster, g.copyTo(image{})
	g.cluster = newCluster(2)
	g.ok(g.state.ApplyConfig(2, 1, state.Membership{RevisionFloor: restoredRevisionMin}, nil))
	g.sync()
	must(g.open().Restore(Target{})) // a restore supersedes the first history
	vault := g.copyTo(image{})

	g.cluster = original
	g.useDisk(snapshot)
	g.ok(g.start())
	g.segment("b")
	g.useDisk(g.copyTo(vault))
	continued := g.open().Histories[0].ID
	g.refuses(Target{}, "returned to history "+continued, "--history")
	g.refuses(Target{Time: g.now.wall + 1000}, "returned to history "+continued)
	g.restores(g.open(), Target{History: continued}, original, 3)
	_, err := g.open().Verify()
	g.contains(fmt.Sprint(err), "joins two branches", "returned to history "+continued)
}
