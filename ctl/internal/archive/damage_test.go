package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
)

func flipped(data []byte, at int) []byte {
	data = slices.Clone(data)
	data[at] ^= 0x10
	return data
}

// twoBases returns an archive with the files base (revision 1), segment (2, 3), segment (4), base, segment (5), segment (6).
func twoBases(t testing.TB) (g *rig, names []string) {
	g = startRig(t)
	g.segment("a", "b")
	g.wait(time.Hour)
	for _, key := range []string{"c", "d", "e"} {
		g.put(key)
		g.sync()
		g.ok(g.recorder.finishSegment())
	}
	for _, f := range g.open().Histories[0].files {
		names = append(names, f.name())
	}
	return g, names
}

func TestEveryFlippedOrMissingByteIsReported(t *testing.T) {
	g, names := twoBases(t)
	for i, name := range names {
		intact := g.read(name)
		for at := range intact {
			for _, damaged := range [][]byte{flipped(intact, at), intact[:at]} {
				g.write(name, damaged)
				a := g.open()
				_, err := a.Verify()
				verdict := " is damaged"
				if at == len(magic) && len(damaged) > at {
					verdict = " was written by a later release"
				}
				g.contains(fmt.Sprint(err), name+verdict, "Restorable points:")
				if at%8 != 0 {
					continue
				}
				g.restoresSpans(a, g.cluster)
				if _, err := g.open().Restore(Target{}); i < 4 || !strings.Contains(fmt.Sprint(err), name+verdict) {
					g.restores(g.open(), Target{}, g.cluster, 6) // never an earlier point
				}
			}
		}
		g.write(name, intact)
	}
}

func TestMissingSegment(t *testing.T) {
	g, names := twoBases(t)
	g.write(names[4], nil)
	g.refuses(Target{}, names[4]+" is missing", "revisions 1 to 4")
	g.ok(g.recorder.maintain(g.now, false))
	g.segment("f")
	g.wantSpans("1-4 7-7")
	g.restores(g.open(), Target{}, g.cluster, 7)
}

func TestDamagedJournalIsKeptAndFetchedAgain(t *testing.T) {
	g := startRig(t)
	for range 3 {
		g.put("k")
		g.sync()
	}
	name := g.recorder.journal.id.name(journalExt)
	g.write(name, flipped(g.read(name), 2*sectorBytes+20))
	g.refuses(Target{}, name+" is damaged", "revisions 1 to 2")
	g.ok(g.start())
	g.sync()
	g.wantSpans("1-4")
	g.read(name + damagedSuffix)
}

func TestFollowerContinuesAfterDamageToAnyFile(t *testing.T) {
	for i := range 6 {
		for _, fromEnd := range []int{1, 20, 1 << 20} {
			g, names := twoBases(t)
			data := g.read(names[i])
			g.write(names[i], flipped(data, max(0, len(data)-fromEnd)))
			g.ok(g.start())
			g.ok(g.recorder.maintain(g.now, true))
			g.segment("f")
			g.restores(g.open(), Target{}, g.cluster, 7)
		}
	}
}

func TestWrongStateHash(t *testing.T) {
	g := startRig(t)
	g.segment("a")
	g.put("b")
	response := g.respond(g.recorder.request(g.now))
	response.End.Hash++
	g.ok(g.recorder.record(&response, g.now, g.now))
	_, err := g.open().Verify()
	g.contains(fmt.Sprint(err), "state hash", "revisions 1 to 2")
	g.refuses(Target{Revision: 3}, "state hash")
	a := g.open()
	a.SkipHashes = true
	g.restores(a, Target{}, g.cluster, 3)
}

func TestNewerVersionIsRefused(t *testing.T) {
	g, names := twoBases(t)
	g.write(names[5], flipped(g.read(names[5]), len(magic)))
	g.refuses(Target{}, "written by a later release", "format version 17")
	if a := g.open(); errors.Is(a.Err(), ErrDamaged) || a.Damage() != nil {
		t.Errorf("reported as damage: %v", a.Err())
	}
	g.restores(g.open(), Target{Revision: 5}, g.cluster, 5)
	if err := g.start(); !errors.Is(err, errVersion) {
		t.Errorf("the follower: %v", err)
	}
}

func TestCommandOfALaterReleaseIsNotDamage(t *testing.T) {
	g := startRig(t)
	g.put("a")
	response := g.respond(g.recorder.request(g.now))
	response.End.HashFormat++
	response.Entries[0].Data = state.AppendBatch(nil, []state.Encoded{{Term: 1, Body: []byte{0x7f}}})
	g.ok(g.recorder.record(&response, g.now, g.now))
	g.refuses(Target{}, "written by a later release", "state format")
}

func TestMetricsShowLostFiles(t *testing.T) {
	g, names := twoBases(t)
	files := g.open().Histories[0].files
	want := func(oldest Time, damaged int64) {
		t.Helper()
		if f := (Follower{recorder: g.recorder}); f.Oldest() != oldest || f.DamagedFiles() != damaged {
			t.Errorf("oldest %v and %d damaged files, want %v and %d", f.Oldest(), f.DamagedFiles(), oldest, damaged)
		}
	}
	want(files[0].From.Received, 0)
	g.write(names[1], nil)
	g.ok(g.recorder.maintain(g.now, false))
	want(files[0].From.Received, 1)
	g.recorder.KeepFor = time.Millisecond
	g.ok(g.recorder.maintain(g.now, false))
	want(files[3].From.Received, 0)
	for _, name := range names {
		g.write(name, nil)
	}
	g.ok(g.start())
	want(0, 0)
}

func TestEmptiedDirectoryGetsANewBase(t *testing.T) {
	g, names := twoBases(t)
	for _, name := range names {
		g.write(name, nil)
	}
	g.segment("f")
	g.sync()
	g.contains(g.messages.String(), "cannot read the last base")
	g.restores(g.open(), Target{}, g.cluster, 7)
}
