package snapshot

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Without a path, OpenDir must not delete temporary files in the working directory.
func TestOpenDirNeedsAPath(t *testing.T) {
	if _, err := OpenDir(Options{FS: vfs.NewMem()}); err == nil || !strings.Contains(err.Error(), "Options.Path") {
		t.Errorf("got %v, want an error that names Options.Path", err)
	}
}

func TestRetainNeedsTheSnapshotToKeep(t *testing.T) {
	fs := vfs.NewMem()
	d := openDir(t, fs)
	older := mustWrite(t, d, testMeta(10, 2), sampleRows(0)).Last
	newer := mustWrite(t, d, testMeta(20, 2), sampleRows(0)).Last
	plant(t, fs, d.path(partName(raft.EntryID{Index: 15, Term: 2}, 7)), []byte("partial"))
	before, _ := fs.List("data/snap")
	absent, wrongTerm := raft.EntryID{Index: 30, Term: 2}, raft.EntryID{Index: 20, Term: 3}
	for _, keep := range [][2]raft.EntryID{{absent, absent}, {older, absent}, {wrongTerm, wrongTerm}} {
		err := d.Retain(keep[0], keep[1])
		if after, _ := fs.List("data/snap"); !errors.Is(err, ErrMissing) || !slices.Equal(after, before) {
			t.Fatalf("Retain%v: %v, left %v; want ErrMissing and %v", keep, err, after, before)
		}
	}
	// The initial state has no file, and a member's older snapshot may be lost.
	for _, keep := range [][2]raft.EntryID{{}, {{}, older}, {{Index: 5, Term: 1}, newer}} {
		if err := d.Retain(keep[0], keep[1]); err != nil {
			t.Errorf("Retain%v: %v", keep, err)
		}
	}
	if after, _ := fs.List("data/snap"); !slices.Equal(after, []string{snapName(newer)}) {
		t.Errorf("left %v, want only %v", after, newer)
	}
}

func TestPanicsNameTheRule(t *testing.T) {
	d := openDir(t, vfs.NewMem())
	sections := func(names ...string) func() {
		return func() {
			var list []row
			for _, name := range names {
				list = append(list, row{name, []byte("x")})
			}
			mustWrite(t, d, testMeta(10, 2), list)
		}
	}
	const nameRule = "a section name must have 1 to 8 bytes"
	for i, c := range []struct {
		rule   string
		misuse func()
	}{
		{nameRule, sections("")},
		{nameRule, sections("a", "")},
		{nameRule, sections("ninebytes")},
		{nameRule, sections("a\x00")},
		{"records of a section must be consecutive", sections("a", "b", "a")},
		{"non-nil Content.Source", func() { d.Create(Content{}) }},
		{"Load requires a non-nil function", func() { _ = new(Reader).Load(nil, nil) }},
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, c.rule) {
					t.Errorf("case %d: panic %q, want %q", i, got, c.rule)
				}
			}()
			c.misuse()
		}()
	}
}

func TestWriterAndReaderAgreeOnSectionLimit(t *testing.T) {
	d := openDir(t, vfs.NewMem())
	var list []row
	for i := range sectionsMax + 1 {
		list = append(list, row{fmt.Sprint(i), []byte("x")})
	}
	if _, err := load(d, mustWrite(t, d, testMeta(10, 2), list[:sectionsMax]).Last, nil); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "at most 64 sections") {
			t.Errorf("panic %q does not name the limit", got)
		}
	}()
	_, err := load(d, mustWrite(t, d, testMeta(20, 2), list).Last, nil)
	t.Errorf("wrote %d sections; load: %v", len(list), err)
}
