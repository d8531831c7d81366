package wal

import (
	"errors"
	"path"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// raiseSegmentFormat gives a segment the header of a newer release.
func raiseSegmentFormat(t *testing.T, fs *disk.Mem, seq uint64) {
	t.Helper()
	header := must2(fs.Peek(segmentPath(seq), 0, blockBytes))(t)
	header[8] = segmentVersion + 1
	copyCRC(header)
	must(t, fs.Poke(segmentPath(seq), 0, header))
}

// A directory holds a log if it has a superblock, even a damaged one, or a segment that may contain a batch.
func TestWhichDirectoryHoldsALog(t *testing.T) {
	loseSuper := func(t *testing.T, fs *disk.Mem) { must(t, fs.Delete(superPath)) }
	for name, c := range map[string]struct {
		change func(*testing.T, *disk.Mem)
		open   error
	}{
		"a superblock": {func(*testing.T, *disk.Mem) {}, nil},
		"a damaged superblock": {func(t *testing.T, fs *disk.Mem) {
			must(t, fs.Zero(superPath, 0, superBlocks*blockBytes))
		}, ErrHardStateLost},
		"only a preallocated segment": {loseSuper, ErrNew},
		"only a segment of a newer format": {func(t *testing.T, fs *disk.Mem) {
			loseSuper(t, fs)
			raiseSegmentFormat(t, fs, 1)
		}, ErrHardStateLost},
	} {
		t.Run(name, func(t *testing.T) {
			fs := disk.NewMem()
			o := testOptions(fs)
			mustCreate(t, o)
			p := preparation{dir: &segmentDir{fs: fs, path: testDir, owner: testID}, seq: 1, salt: goldenSalt, size: o.SegmentBytes}
			must(t, must2(p.run())(t).file.Close())
			c.change(t, fs)
			if exists, err := Exists(fs, testDir); err != nil || exists != (c.open != ErrNew) {
				t.Errorf("Exists returned %v, %v", exists, err)
			}
			if _, _, err := Open(o); !errors.Is(err, c.open) {
				t.Errorf("Open returned %v, want %v", err, c.open)
			}
		})
	}
}

// The log doesn't touch a file whose name only resembles one of the log's names.
func TestOtherFilesAreLeftAlone(t *testing.T) {
	others := []string{"notes", "9.wal", "9.spare", "0000000000000009", "000000000000000A.wal", "000000000000000g.new", "super.old"}
	fs := closedLog(t)
	for _, name := range others {
		must(t, must2(fs.Create(path.Join(testDir, name)))(t).Close())
	}
	fs.OnOp(func(op disk.Op, _ error) {
		if slices.Contains(others, path.Base(op.Name)) {
			t.Errorf("operation %v", op)
		}
	})
	if rows := filesWithRole(t, fs, "other"); len(rows) < len(others) {
		t.Errorf("List gives only these files the role other: %+v", rows)
	}
	must2(cycle(testOptions(fs)))(t)
	if i := slices.IndexFunc(others, IsName); i >= 0 {
		t.Errorf("IsName accepts %s", others[i])
	}
	for _, name := range []string{"super", "super.tmp", "000000000000000a.wal", "0000000000000003.spare", "0000000000000009.new"} {
		if !IsName(name) {
			t.Errorf("IsName refuses %s", name)
		}
	}
}

// The superblock's start is the log's oldest segment, even if a restart finds that segment nearly empty.
func TestRestartsKeepTheStartSegment(t *testing.T) {
	fs, o, l := emptyLog(t, 4)
	for restart := range 4 {
		must(t, l.Close())
		l, _ = mustOpen(t, o)
		start := must2(Verify(fs, testDir))(t).Super.Start
		if oldest := filesWithRole(t, fs, "segment")[0].Name; oldest != segmentName(start) {
			t.Errorf("restart %d: the log starts in %s, but the superblock names segment %d", restart, oldest, start)
		}
	}
}

// Open replaces a nearly empty segment, and the process is killed before the replacement is durable. The next Open sees
// only the replacement, but must keep the old segment until the log on disk no longer needs that segment.
func TestReplacedSegmentOutlivesUnsyncedReplacement(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	for d.log.Stats().Segments < 2 {
		next := d.acked.last().Index + 1
		must(t, d.append(appendOf(entry(next, 2, 10))))
	}
	must(t, d.log.Close())
	d.fs.SetInjector(disk.FailOn(disk.OpSync, segmentSuffix, 1, disk.Times, disk.ErrStopped))
	if err := d.open(); !errors.Is(err, disk.ErrStopped) {
		t.Fatalf("Open returned %v", err)
	}
	d.fs.Kill()
	for k, stopped := 1, true; stopped; k++ {
		f := d.fork(uint64(k))
		f.fs.SetInjector(disk.StopAt(k))
		stopped = f.open() != nil
		f.fs = f.fs.Crash(f.rng, disk.CrashOptions{DropAll: true})
		if err := f.open(); err != nil {
			t.Errorf("the power fails at change %d of the second Open: %v", k, err)
		}
	}
}
