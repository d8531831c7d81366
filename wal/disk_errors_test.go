package wal

import (
	"errors"
	"path"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/raft"
)

// usedDisk returns the disk of a closed log with several segments, and a preallocated segment.
func usedDisk(t *testing.T) *disk.Mem {
	fs := disk.NewMem()
	mustCreate(t, testOptions(fs))
	l, _ := mustOpen(t, testOptions(fs))
	for i := raft.Index(1); i <= 12; i++ {
		appendEntries(t, l, entries(i, i, 1, 100))
		must(t, l.RunJobs())
	}
	must(t, l.Close())
	return fs
}

// cycle opens a log, drops its entries, fills some segments, and runs the jobs.
func cycle(o Options) (any, error) {
	l, rec, err := Open(o)
	if err != nil {
		return nil, err
	}
	err = l.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: rec.Last, Term: 1}, Config: testInitial().Config}, rec.Last+1)
	for i := rec.Last + 1; i <= rec.Last+8 && err == nil; i++ {
		err = errors.Join(l.RunJobs(), l.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: entries(i, i, 1, 100), MustSync: true}))
	}
	if l.Stats().RecycleErrors > 0 { // the log only counts these errors
		err = errors.Join(err, disk.ErrIO)
	}
	return rec.Last, errors.Join(err, l.Close())
}

func TestEveryDiskErrorIsReported(t *testing.T) {
	used := usedDisk(t)
	withSpares := used.Clone()
	larger := testOptions(withSpares)
	larger.SegmentBytes *= 2
	for range 4 {
		must2(cycle(larger))(t)
	}
	withoutSuper := used.Clone()
	must(t, withoutSuper.Delete(path.Join(testDir, superName)))
	cycleWith := func(change func(*Options)) func(disk.FS) (any, error) {
		return func(fs disk.FS) (any, error) {
			o := testOptions(fs)
			change(&o)
			return cycle(o)
		}
	}
	for name, c := range map[string]struct {
		start *disk.Mem
		run   func(disk.FS) (any, error)
	}{
		"exists":                {used, func(fs disk.FS) (any, error) { return Exists(fs, testDir) }},
		"identify":              {used, func(fs disk.FS) (any, error) { return Identify(fs, testDir) }},
		"list":                  {used, listSizes},
		"salvage":               {used, salvageEnd},
		"salvage without super": {withoutSuper, salvageEnd},
		"cycle":                 {used, cycleWith(func(*Options) {})},
		"unsynced batches":      {used, cycleWith(func(o *Options) { o.Policy.Mode = SyncNone })},
		"larger segments":       {withSpares, cycleWith(func(o *Options) { o.SegmentBytes *= 4 })},
		"smaller segments":      {withSpares, cycleWith(func(*Options) {})},
		"fewer spares":          {withSpares, cycleWith(func(o *Options) { o.SparesMax = 1 })},
	} {
		t.Run(name, func(t *testing.T) { disktest.FailEach(t, c.start, c.run) })
	}
}

func listSizes(fs disk.FS) (any, error) {
	rows, err := List(fs, testDir)
	sizes := map[string]int64{}
	for _, row := range rows {
		sizes[row.Name] = row.Bytes
	}
	return sizes, err
}

func salvageEnd(fs disk.FS) (any, error) {
	s, err := OpenSalvage(fs, testDir)
	if err != nil {
		return nil, err
	}
	return s.End(raft.EntryID{}), s.Close()
}

// A member that has lost its superblock must not be taken for a new member, nor the reverse.
func TestIdentifyTellsNewFromLost(t *testing.T) {
	fs := usedDisk(t)
	must(t, fs.Delete(path.Join(testDir, superName)))
	if _, err := Identify(fs, testDir); !errors.Is(err, ErrHardStateLost) {
		t.Errorf("without the superblock: %v", err)
	}
	if _, err := Identify(fs, "/empty"); !errors.Is(err, ErrNew) {
		t.Errorf("without any file: %v", err)
	}
}

// An operator may delete a file that is listed as unused, so no I/O error may give a segment that role.
func TestListTakesNoSegmentForUnused(t *testing.T) {
	fs := usedDisk(t)
	want, err := List(fs, testDir)
	must(t, err)
	for n := 1; n <= len(want); n++ {
		fs.SetInjector(disk.FailOn(disk.OpOpen, segmentSuffix, n, 1, disk.ErrIO))
		got, err := List(fs, testDir)
		if !errors.Is(err, disk.ErrIO) && !slices.Equal(got, want) {
			t.Errorf("open %d fails: %+v, error %v", n, got, err)
		}
	}
}

// recoveredTail opens and closes a log, and returns its newest entries.
func recoveredTail(fs disk.FS) (any, error) {
	l, rec, err := Open(testOptions(fs))
	if err != nil {
		return nil, err
	}
	return rec.Tail, l.Close()
}

func TestDiskErrorsInCreateAreReported(t *testing.T) {
	disktest.FailEach(t, disk.NewMem(), func(fs disk.FS) (any, error) { return nil, Create(testOptions(fs), Identity{}, testInitial()) })
}
