package archive

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/vfs"
)

// agedRig has an archive with a base and a series of segments for each day, and then a last base and segment.
func agedRig(t *testing.T, days, segments int) (g *rig, names []string) {
	g = startRig(t)
	for range days {
		for range segments {
			g.segment("k")
		}
		g.wait(g.options.BaseEvery)
		g.sync()
	}
	g.segment("k")
	return g, slices.DeleteFunc(must(g.options.FS.List(testDir)), func(name string) bool { return !IsFileName(name) })
}

type openCounter struct {
	vfs.FS
	opens int
}

func (c *openCounter) Open(name string) (vfs.File, error) {
	c.opens++
	return c.FS.Open(name)
}

func TestNewestPointSkipsOldSegments(t *testing.T) {
	opens := func(segments int) int {
		g, _ := agedRig(t, 3, segments)
		counter := &openCounter{FS: g.options.FS}
		g.options.FS = counter
		g.restores(g.open(), Target{}, g.cluster, g.state.Revision())
		g.ok(g.open().Changes(Filter{Since: g.now.wall}, func(*Change) error { return nil }))
		g.ok(g.start())
		return counter.opens
	}
	if few, many := opens(20), opens(60); many != few {
		t.Errorf("%d opens with 20 segments a day, and %d with 60", few, many)
	}
}

// Whichever file is damaged, a command has the same result as after reading every header.
func TestFoldsChangeNoResult(t *testing.T) {
	g, names := agedRig(t, 2, foldMin)
	g.restoresSpans(g.open(), g.cluster)
	middle := g.restores(g.open(), Target{Revision: 9}, g.cluster, 9).Time.Latest
	results := func(open func() *Archive) (text string) {
		for _, target := range []Target{{}, {Revision: 9}, {Time: middle}, {Revision: 27}} {
			r, err := open().Restore(target)
			if err == nil {
				text += fmt.Sprintln(r.Point, keysOf(r), r.MayBeEarly)
			}
			text += fmt.Sprintln(err)
		}
		for _, filter := range []Filter{{}, {Until: middle}} {
			a := open()
			g.ok(a.Changes(filter, func(c *Change) error {
				text += fmt.Sprintln(c.Point)
				return nil
			}))
			text += fmt.Sprintln(a.Err(), a.Omissions(filter))
		}
		return text + fmt.Sprintln(open().Verify())
	}
	openAll := func() *Archive {
		a := g.open()
		g.ok(a.ReadHeaders())
		return a
	}
	for _, name := range names {
		intact := g.read(name)
		for _, damaged := range [][]byte{nil, intact[:10], intact[:len(intact)-20]} {
			g.write(name, damaged)
			if got, want := results(g.open), results(openAll); got != want {
				t.Fatalf("%s with %d bytes:\n%s\nwant:\n%s", name, len(damaged), got, want)
			}
		}
		g.write(name, intact)
	}
}

func TestRangeReportsEveryTruncatedFile(t *testing.T) {
	g, names := agedRig(t, 2, foldMin)
	middle := g.restores(g.open(), Target{Revision: 9}, g.cluster, 9).Time.Latest
	changes := func(filter Filter) (points []Point, err error) {
		a := g.open()
		g.ok(a.Changes(filter, func(c *Change) error {
			points = append(points, c.Point)
			return nil
		}))
		return points, a.Err()
	}
	for _, filter := range []Filter{{Since: middle}, {ToRevision: 3}, {FromRevision: 9, ToRevision: 20}, {FromRevision: 27}} {
		want := must(changes(filter))
		for _, name := range names {
			intact := g.read(name)
			g.write(name, intact[:len(intact)-20])
			got, err := changes(filter)
			if err == nil && !strings.HasSuffix(name, journalExt) { // a short journal resembles a torn write
				t.Fatalf("%+v with a truncated %s: %d of %d changes, and no error", filter, name, len(got), len(want))
			}
			g.write(name, intact)
		}
	}
}

func TestFollowerChecksFoldsInTurn(t *testing.T) {
	g, names := agedRig(t, 3, foldMin)
	name := names[len(names)-8]
	intact := g.read(name)
	surveys := func(damaged ...int64) {
		t.Helper()
		for i, want := range damaged {
			must(g.recorder.survey(1))
			if got := g.recorder.damaged.Load(); got != want {
				t.Fatalf("survey %d found %d damaged files, want %d", i, got, want)
			}
		}
	}
	g.write(name, intact[:10])
	surveys(0, 0, 1, 1, 1)
	g.write(name, intact)
	surveys(0)
	g.write(name, nil)
	surveys(1)
}

func TestFoldedSegmentsExpire(t *testing.T) {
	g, names := agedRig(t, 2, foldMin)
	reader := g.open()
	g.recorder.KeepFor = time.Minute
	g.wait(time.Hour)
	g.ok(g.recorder.maintain(g.now, true))
	left := must(g.options.FS.List(testDir))
	if slices.ContainsFunc(names[:len(names)-2], func(n string) bool { return slices.Contains(left, n) }) {
		t.Errorf("expired files remain: %v", left)
	}
	_, err := reader.Verify()
	g.ok(err)
}

func FuzzFileName(f *testing.F) {
	pattern := regexp.MustCompile(`^\d{12}-[0-9a-f]{8}\.(base|log|open)$`)
	for _, name := range []string{"", "000000000007-9f3a1c2e.base", "000000000007-9F3a1c2e.log", "+00000000007-9f3a1c2e.open"} {
		f.Add(name)
		f.Add(name + tempSuffix)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if id, ext, ok := parseName(name); ok != pattern.MatchString(name) || ok && id.name(ext) != name {
			t.Errorf("%q: %v %q %v", name, id, ext, ok)
		}
	})
}
