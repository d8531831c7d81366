package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/raft"
)

// copies returns the wanted entries from another member's log, which equals this log before the damage.
func (m *model) copies(w Wanted) (entries []raft.Entry) {
	if w.End != (raft.EntryID{}) && (w.End.Index > m.last().Index || w.End.Index < m.first() || m.id(w.End.Index) != w.End) {
		return nil
	}
	for _, e := range m.entries {
		if w.First <= e.Index && e.Index <= w.Last {
			entries = append(entries, e)
		}
	}
	return entries
}

// repair puts the missing entries of a damaged log back, from the model. It returns false if
// they aren't all that the log lacks.
func (d *driver) repair(t *testing.T, what string) bool {
	t.Helper()
	d.o.FS = d.fs
	m, err := OpenRepair(d.o)
	if err != nil {
		return false
	}
	defer m.Close()
	for _, w := range m.Missing() {
		m.Put(d.acked.copies(w))
	}
	if len(m.Missing()) > 0 {
		return false // compacted there
	}
	if err := m.Finish(); err != nil {
		t.Errorf("%s: %v", what, err)
	}
	d.damaged = true
	return true
}

// TestRepairAnyFault does random runs, damages each block that was durable, and repairs the log
// from another member's. It must be what it was, and stay so through further use, restarts
// and kills.
func TestRepairAnyFault(t *testing.T) {
	refused, repaired := 0, 0
	for seed := range uint64(anyFaultSeeds / crashStride) {
		d := newDriver(seed)
		must(t, d.run(3+d.rng.IntN(60)))
		d.fs.Kill()
		for i, f := range d.faults(t) {
			if !f.proven {
				continue
			}
			what := fmt.Sprintf("seed %d, %s", seed, f.what)
			damaged := d.fork(uint64(i))
			must(t, f.apply(damaged.fs))
			if _, err := replayLog(damaged.fs, testDir, damaged.o.SegmentBytes); err == nil {
				continue
			}
			refused++
			if !damaged.repair(t, what) {
				continue
			}
			repaired++
			failIfWrong(t, what+", then mended", damaged.open())
			for range 15 {
				must(t, damaged.step())
			}
			damaged.fs.Kill()
			failIfWrong(t, what+", mended, used, then killed", damaged.open())
		}
	}
	t.Logf("%d faults refused, %d of them mended", refused, repaired)
	if repaired < refused/2 {
		t.Errorf("only %d of %d faults could be mended", repaired, refused)
	}
}

// TestRepairManyFaults damages up to three blocks at once, repairs the log, uses it, and damages
// it again: the repairs as well, and beside what is still damaged since the last time.
func TestRepairManyFaults(t *testing.T) {
	repaired := 0
	for seed := range uint64(2 * anyFaultSeeds / crashStride) {
		d := newDriver(seed)
		must(t, d.run(3+d.rng.IntN(80)))
		d.damaged = true
		what := fmt.Sprintf("seed %d", seed)
		for range 4 {
			d.fs.Kill()
			what += d.strikeSome(t)
			if _, err := replayLog(d.fs, testDir, d.o.SegmentBytes); err != nil {
				if !d.repair(t, what) {
					break
				}
				repaired++
			}
			failIfWrong(t, what, d.open())
			for range d.rng.IntN(12) {
				failIfWrong(t, what, d.step())
			}
		}
	}
	t.Logf("mended %d times", repaired)
	if repaired < anyFaultSeeds/crashStride {
		t.Errorf("mended only %d times", repaired)
	}
}

// strikeSome damages blocks that were durable, but not the last two: they hold both copies of
// a vote.
func (d *driver) strikeSome(t *testing.T) (what string) {
	t.Helper()
	faults := slices.DeleteFunc(d.faults(t), func(f anyFault) bool { return !f.proven || strings.HasPrefix(f.what, superName) })
	const last = 2 * 3 // three for each block
	for range 1 + d.rng.IntN(3) {
		if len(faults) > last {
			f := faults[d.rng.IntN(len(faults)-last)]
			must(t, f.apply(d.fs))
			what += ", " + f.what
		}
	}
	return what
}

// TestRepairIsInterrupted takes the power away after each disk operation of a repair. The log
// can be repaired again then, or it is whole.
func TestRepairIsInterrupted(t *testing.T) {
	tried := 0
	for _, fault := range oneDiskFaults {
		for cell := range 4 {
			s, middle, last := newScene(t, cell%2 == 0)
			p := last
			if cell >= 2 {
				p = middle
			}
			must(t, fault.apply(s, p))
			if _, err := replayLog(s.fs, testDir, sceneSegmentBytes); !repairable(err) {
				continue // the end of the newest segment is lost, and maybe votes with it
			}
			tried++
			for k, stopped := 1, true; stopped; k += crashStride {
				what := fmt.Sprintf("%s, cell %d, power lost after %d operations", fault.name, cell, k)
				fs := s.fs.Clone()
				fs.SetInjector(disk.StopAt(k))
				stopped = s.repair(fs) != nil
				fs.SetInjector(nil)
				s.wantWhole(t, what, fs.Crash(rand.New(rand.NewPCG(uint64(k), 1)), disk.CrashOptions{}))
			}
		}
	}
	if tried < 36 {
		t.Errorf("%d of %d damaged logs can be mended, want 36", tried, 4*len(oneDiskFaults))
	}
}

func repairable(err error) bool {
	corrupt := (*CorruptError)(nil)
	return errors.As(err, &corrupt) && corrupt.Repairable()
}

func (s *scene) repair(fs disk.FS) error {
	o := s.o
	o.FS = fs
	m, err := OpenRepair(o)
	if err != nil {
		return err
	}
	defer m.Close()
	for _, w := range m.Missing() {
		m.Put(s.entries[w.First-1 : w.Last])
	}
	return m.Finish()
}

// wantWhole opens a log, after repairing it if it must be.
func (s *scene) wantWhole(t *testing.T, what string, fs *disk.Mem) {
	t.Helper()
	if _, err := replayLog(fs, testDir, sceneSegmentBytes); err != nil {
		if err := s.repair(fs); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	o := s.o
	o.FS = fs
	l, rec, err := Open(o)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	got, err := l.Read(1, rec.Last, 1<<30)
	if err == nil {
		err = sameEntries(got, s.entries)
	}
	if err = errors.Join(err, l.Close()); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if _, err := replayLog(fs, testDir, sceneSegmentBytes); err != nil {
		t.Fatalf("%s: at the start after that: %v", what, err)
	}
}

// TestNewerSnapshotCovers damages what a newer snapshot covers: the log then begins behind it.
func TestNewerSnapshotCovers(t *testing.T) {
	for _, fault := range oneDiskFaults {
		s, middle, _ := newScene(t, true)
		must(t, fault.apply(s, middle))
		id := func(i raft.Index) raft.SnapshotMeta {
			return raft.SnapshotMeta{Last: s.entries[i-1].ID(), Config: testInitial().Config}
		}
		m, err := OpenRepair(s.o)
		must(t, err)
		if m.Cover(id(30)) {
			t.Fatalf("%s: a snapshot before the damage covers it", fault.name)
		}
		if !m.Cover(id(155)) || len(m.Missing()) > 0 {
			t.Fatalf("%s: a snapshot behind the damage doesn't cover it", fault.name)
		}
		must(t, m.Finish())
		for range 3 {
			l, rec := mustOpen(t, s.o)
			if rec.Snapshot.Last != s.entries[154].ID() || rec.First > 156 || rec.Last != 160 {
				t.Errorf("%s: log from %d to %d with a snapshot at %v, damage %v", fault.name, rec.First, rec.Last, rec.Snapshot.Last, rec.Damage)
			}
			got, err := l.Read(156, 160, 1<<30)
			must(t, err)
			must(t, sameEntries(got, s.entries[155:]))
			must(t, l.Close())
		}
	}
}

// TestSnapshotBeyondTheLog repairs a log with a snapshot that ends behind it: what it held was
// committed and is in there, or was replaced.
func TestSnapshotBeyondTheLog(t *testing.T) {
	for _, fault := range oneDiskFaults {
		s, middle, _ := newScene(t, true)
		must(t, fault.apply(s, middle))
		m, err := OpenRepair(s.o)
		must(t, err)
		meta := raft.SnapshotMeta{Last: raft.EntryID{Index: 500, Term: 7}, Config: testInitial().Config}
		if !m.Cover(meta) || len(m.Missing()) > 0 {
			t.Fatalf("%s: it isn't taken", fault.name)
		}
		must(t, m.Finish())
		l, rec := mustOpen(t, s.o)
		if rec.Prev != meta.Last || rec.Last != 500 || rec.Snapshot.Last != meta.Last || rec.HardState.Term != 4 {
			t.Errorf("%s: %s", fault.name, brief(rec))
		}
		appendEntries(t, l, entries(501, 510, 7, 100))
		must(t, l.Close())
		l, rec = mustOpen(t, s.o)
		if rec.Last != 510 || rec.First != 501 {
			t.Errorf("%s: after a restart: %s", fault.name, brief(rec))
		}
		must(t, l.Close())
	}
}

// TestOnlyTheMissingEntries: copies with another term or content, or from a log that doesn't
// hold the entry after them, are not taken.
func TestOnlyTheMissingEntries(t *testing.T) {
	for _, fault := range oneDiskFaults {
		s, middle, _ := newScene(t, true)
		must(t, fault.apply(s, middle))
		m, err := OpenRepair(s.o)
		must(t, err)
		missing := m.Missing()
		for _, w := range missing {
			for _, e := range s.entries[w.First-1 : w.Last] {
				later, other := e, e
				later.Term = 9
				other.Data = []byte("another")
				wrong := []raft.Entry{seal(later)}
				if w.End == (raft.EntryID{}) && m.r.state.faults[0].CRCs != nil {
					wrong = append(wrong, seal(other))
				}
				if kept := m.Put(wrong); kept > 0 {
					t.Errorf("%s: %d wrong copies of entry %d were taken", fault.name, kept, e.Index)
				}
			}
		}
		must(t, m.Close())
		elsewhere := raft.EntryID{Index: 150, Term: 9}
		l, err := OpenSalvage(s.fs, testDir)
		must(t, err)
		if got := l.Intact(Wanted{First: 1, Last: 150, End: elsewhere}, 1<<20); len(got) > 0 {
			t.Errorf("%s: a log that lacks %v gives %d entries before it", fault.name, elsewhere, len(got))
		}
		if got := l.Intact(Wanted{First: 1, Last: 160}, 1<<20); len(got) < 160-int(missing[0].Last-missing[0].First+1) {
			t.Errorf("%s: only %d entries are intact, %v is missing", fault.name, len(got), missing)
		}
		must(t, l.Close())
	}
}

// TestRepairBatchWithoutItsEnd: a file ends inside a batch of many entries. The first ones are
// intact and stay where they are; a start reads them there.
func TestRepairBatchWithoutItsEnd(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	appendEntries(t, l, entries(1, 40, 1, 1000))
	cut := l.state.spans[0].at
	appendEntries(t, l, entries(41, 60, 1, 1000))
	must(t, l.RunJobs())
	must(t, l.Close())
	must(t, fs.Cut(path.Join(testDir, segmentName(cut.Seq)), cut.Offset()+20_000))
	m, err := OpenRepair(o)
	must(t, err)
	for _, w := range m.Missing() {
		if w.First < 15 {
			t.Errorf("%v is missing, though the file has it", w)
		}
		m.Put(entries(w.First, w.Last, 1, 1000))
	}
	must(t, m.Finish())
	l, _ = mustOpen(t, o)
	defer l.Close()
	wantEntries(t, l, entries(1, 60, 1, 1000))
}

// largeRepairScene is a closed log whose damaged entries exceed a segment. Its newest segment is nearly empty, so a repair
// also copies an intact entry.
func largeRepairScene(t *testing.T) *scene {
	fs, o, l := emptyLog(t, 4)
	s := &scene{fs: fs, o: o, entries: append(entries(1, 2, 1, 2*blockBytes), entry(3, 1, 10))}
	appendEntries(t, l, s.entries[:2])
	appendEntries(t, l, s.entries[2:])
	must(t, l.Close())
	damageEntry(t, fs, 1)
	damageEntry(t, fs, 2)
	return s
}

func TestDiskErrorsInRepairAreReported(t *testing.T) {
	s := largeRepairScene(t)
	disktest.FailEach(t, s.fs, func(fs disk.FS) (any, error) {
		if err := s.repair(fs); err != nil {
			return nil, err
		}
		return recoveredTail(fs)
	})
}

// However little space is left, a repair either completes, or returns ErrNoSpace and can be repeated.
func TestRepairOnAFullDisk(t *testing.T) {
	s := largeRepairScene(t)
	for blocks, done := int64(0), false; !done; blocks++ {
		what := fmt.Sprintf("%d free blocks", blocks)
		fs := s.fs.Clone()
		fs.SetSpace(fs.Used() + blocks*blockBytes)
		err := s.repair(fs)
		done = err == nil
		if done && !must2(Verify(fs, testDir))(t).OK() || !done && (!errors.Is(err, ErrNoSpace) || errors.Is(err, ErrFailed)) {
			t.Fatalf("%s: the repair is incomplete, and returned %v", what, err)
		}
		fs.SetSpace(-1)
		s.wantWhole(t, what, fs)
	}
}

// With the lost entry's CRC gone, Put can't recognize a wrong copy. Finish must not store a copy that no member can apply.
func TestRepairRefusesMalformedConfiguration(t *testing.T) {
	fs, o, l := emptyLog(t, 8)
	lost := appendAt(t, l, []raft.Entry{configAt(1, 1, testConfig(2))})
	must(t, l.Close())
	loseBlock(t, fs, lost)
	before := fs.Clone()
	m := must2(OpenRepair(o))(t)
	defer m.Close()
	m.Put([]raft.Entry{malformedConfigAt(1, 1)})
	if err := m.Finish(); !errors.Is(err, raft.ErrMalformed) {
		t.Errorf("Finish returned %v", err)
	}
	sameDisk(t, before, fs)
}

// A client chooses a command's data, which may look like a configuration. Only an entry's type makes it a configuration.
func TestRepairRestoresOnlyConfigurationEntries(t *testing.T) {
	fs, o, l := emptyLog(t, 8)
	config, command := configAt(1, 1, testConfig(2)), configAt(2, 1, testConfig(5))
	command.Type = raft.EntryCommand
	s := &scene{o: o, entries: []raft.Entry{config, seal(command)}}
	lost := appendAt(t, l, s.entries)
	must(t, l.Close())
	loseBlock(t, fs, lost)
	must(t, s.repair(fs))
	if _, rec := mustOpen(t, o); len(rec.Configs) != 1 || rec.Configs[0].At != config.ID() {
		t.Errorf("recovered the configurations %+v", rec.Configs)
	}
}

// A member needs the state up to Start. Start is never past the log's snapshot, even if the entries after that snapshot are gone.
func TestRepairStart(t *testing.T) {
	fs := usedDisk(t)
	segments := filesWithRole(t, fs, "segment")
	prev := raft.EntryID{Index: segments[1].First - 1, Term: 1}
	damageEntry(t, fs, 12)
	for _, c := range []struct{ snapshot, want raft.EntryID }{
		{snapshot: prev, want: prev},
		{snapshot: raft.EntryID{Index: prev.Index + 1, Term: 1}, want: prev},
		{}, // no snapshot covers the first segment
	} {
		rewriteSuper(t, fs, func(s *superblock) {
			s.start, _ = parseName(segments[1].Name, segmentSuffix)
			s.snapshot.Last = c.snapshot
		})
		m := must2(OpenRepair(testOptions(fs)))(t)
		if got := m.Start(); got != c.want {
			t.Errorf("with a snapshot at %v, the log starts after %v, want %v", c.snapshot, got, c.want)
		}
		must(t, m.Close())
	}
}
