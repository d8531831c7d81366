package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// scene is a log of three segments with a batch in each middle to be damaged.
type scene struct {
	fs      *disk.Mem
	o       Options
	entries []raft.Entry
}

// place is one batch, and one before it in the same segment.
type place struct {
	name        string
	off, before int64
	index       raft.Index
	seq         uint64
}

const sceneSegmentBytes = 256 << 10

// newScene fills three segments with one entry of 700 bytes a batch; then the
// member stops cleanly, or is killed after it was idle for two seconds.
func newScene(t *testing.T, clean bool) (*scene, place, place) {
	t.Helper()
	s := &scene{fs: disk.NewMem()}
	s.o = testOptions(s.fs)
	s.o.SegmentBytes = sceneSegmentBytes
	mustCreate(t, s.o)
	l, _ := mustOpen(t, s.o)
	for i := raft.Index(1); i <= 160; i++ {
		e := entry(i, 1+raft.Term(i/50), 700)
		appendEntries(t, l, []raft.Entry{e})
		s.entries = append(s.entries, e)
		must(t, l.RunJobs())
	}
	if len(l.segments) != 3 {
		t.Fatalf("%d segments, want 3", len(l.segments))
	}
	middle, last := s.placeAt(l, 95), s.placeAt(l, 145)
	if middle.seq != l.segments[1].seq || last.seq != l.segments[2].seq {
		t.Fatalf("batches lie in segments %d and %d", middle.seq, last.seq)
	}
	if clean {
		must(t, l.Close())
	} else {
		must(t, l.Idle())
		l.Checkpoint()
		must(t, l.RunJobs())
		s.fs.Kill()
	}
	return s, middle, last
}

func (s *scene) placeAt(l *Log, i raft.Index) place {
	at, before := l.state.spans[i-1].at, l.state.spans[i-20].at
	return place{
		name: path.Join(testDir, segmentName(at.Seq)), off: at.Offset(), before: before.Offset(), index: i, seq: at.Seq,
	}
}

// flip flips a bit of the byte at an offset.
func flip(at int64, bit int64) func(*scene, place) error {
	return func(s *scene, p place) error { return s.fs.FlipBit(p.name, (p.off+at)*8+bit) }
}

// The offsets of faults inside of a batch of one entry.
const (
	lengthAt = headerBytes + 16
	dataAt   = headerBytes + rowBytes + 4
)

// oneDiskFaults are those of the comparison with etcd (24 cells with the place).
var oneDiskFaults = []struct {
	name  string
	apply func(*scene, place) error
}{
	{"1 bit in payload", flip(dataAt+100, 3)},
	{"low bit of length word", flip(lengthAt, 0)},
	{"high bit of length word", flip(lengthAt+3, 7)},
	{"length word zeroed", func(s *scene, p place) error { return s.fs.Zero(p.name, p.off+lengthAt, 4) }},
	{"one 512 B sector zeroed", func(s *scene, p place) error { return s.fs.Zero(p.name, p.off+512, 512) }},
	{"one 4 KiB block zeroed", func(s *scene, p place) error { return s.fs.Zero(p.name, p.off, 4096) }},
	{"512 B of garbage", func(s *scene, p place) error {
		return s.fs.Garbage(p.name, p.off+512, 512, rand.New(rand.NewPCG(1, 1)))
	}},
	{"misdirected: older block of the same file", func(s *scene, p place) error {
		return s.fs.Misdirect(p.name, p.before, p.name, p.off, 4096)
	}},
	{"lost write: whole record reads as zeros", func(s *scene, p place) error {
		return s.fs.Zero(p.name, p.off, 4096)
	}},
	{"file cut at a record boundary", func(s *scene, p place) error { return s.fs.Cut(p.name, p.off) }},
	{"file cut inside a record", func(s *scene, p place) error { return s.fs.Cut(p.name, p.off+600) }},
	{"segment deleted", func(s *scene, p place) error { return s.fs.Delete(p.name) }},
}

// verdict opens the damaged log: "refuses", or "intact" if nothing is lost.
func (s *scene) verdict(t *testing.T) (string, *CorruptError) {
	t.Helper()
	before := s.fs.Clone()
	l, rec, err := Open(s.o)
	if corrupt, ok := errors.AsType[*CorruptError](err); ok {
		sameDisk(t, before, s.fs)
		return "refuses", corrupt
	}
	if err != nil {
		return err.Error(), nil
	}
	defer l.Close()
	got, err := l.Read(1, rec.Last, 1<<30)
	if err == nil {
		err = sameEntries(got, s.entries)
	}
	if err != nil {
		return fmt.Sprintf("silent loss: %v", err), nil
	}
	if len(rec.Damage) > 0 {
		return "intact, reported", nil
	}
	return "intact", nil
}

// sameDisk checks that a refused start changed nothing.
func sameDisk(t *testing.T, a, b *disk.Mem) {
	t.Helper()
	names, err := a.List(testDir)
	must(t, err)
	for _, name := range names {
		name = path.Join(testDir, name)
		size, err := a.SizeOf(name)
		must(t, err)
		x, err := a.Peek(name, 0, size)
		must(t, err)
		y, err := b.Peek(name, 0, size)
		if err != nil || string(x) != string(y) {
			t.Errorf("%s was changed by a start that failed: %v", name, err)
		}
	}
}

// TestOneDiskFault strikes a single member's log with one fault at a time, in
// the last and in the middle segment, after a clean stop and after a kill that
// followed two seconds of idleness. etcd 3.7.1 loses entries silently in 8 of
// the first 24 cells; here none may.
func TestOneDiskFault(t *testing.T) {
	var table strings.Builder
	fmt.Fprintf(&table, "%-44s %-12s %-12s %-12s %-12s\n", "fault", "last/clean", "last/kill", "middle/clean", "middle/kill")
	for _, fault := range oneDiskFaults {
		fmt.Fprintf(&table, "%-44s", fault.name)
		for cell := range 4 {
			s, middle, last := newScene(t, cell%2 == 0)
			p := last
			if cell >= 2 {
				p = middle
			}
			must(t, fault.apply(s, p))
			verdict, corrupt := s.verdict(t)
			fmt.Fprintf(&table, " %-12s", verdict)
			if corrupt == nil {
				t.Errorf("%s, cell %d: %s, want a refusal", fault.name, cell, verdict)
				continue
			}
			s.checkReport(t, fault.name, p, corrupt)
		}
		table.WriteByte('\n')
	}
	t.Logf("one disk fault on one member:\n%s", &table)
}

// checkReport wants the damaged entry named, in the right file.
func (s *scene) checkReport(t *testing.T, fault string, p place, e *CorruptError) {
	t.Helper()
	if len(e.Faults) == 0 {
		t.Errorf("%s: no entries named: %v", fault, e)
		return
	}
	f := e.Faults[0]
	if f.First > p.index || f.Last < p.index {
		t.Errorf("%s at entry %d: report says %v", fault, p.index, f)
	}
	if !strings.HasSuffix(p.name, f.File) {
		t.Errorf("%s in %s: report says %v", fault, p.name, f)
	}
	if !strings.Contains(e.Error(), "or restore a backup") {
		t.Errorf("%s: the error doesn't say what to do: %v", fault, e)
	}
}

// TestHarmlessFaults strikes where nothing is lost thanks to a second copy:
// the log must open whole, and tell.
func TestHarmlessFaults(t *testing.T) {
	mark := func(s *scene, p place) int64 { // the newest segment's last batch
		im, _ := (&layout{fs: s.fs, dir: testDir}).readSegment(p.seq)
		salt, _, _ := im.salt(testID)
		var off int64
		for _, sb := range im.scan(salt, im.blocks()) {
			if sb.h != nil {
				off = sb.h.pos.Offset()
			}
		}
		return off
	}
	for _, fault := range []struct {
		name  string
		apply func(*scene, place) error
	}{
		{"a bit in a header", flip(40, 1)},
		{"a bit in a trailer", flip(4096-headerBytes+40, 1)},
		{"trailer sector zeroed", func(s *scene, p place) error { return s.fs.Zero(p.name, p.off+4096-512, 512) }},
		{"segment header zeroed", func(s *scene, p place) error { return s.fs.Zero(p.name, 0, 4096) }},
		{"segment header of another segment", func(s *scene, p place) error {
			return s.fs.Misdirect(path.Join(testDir, segmentName(p.seq-1)), 0, p.name, 0, 4096)
		}},
		{"last mark zeroed", func(s *scene, p place) error { return s.fs.Zero(p.name, mark(s, p), 4096) }},
		{"super block 0", func(s *scene, _ place) error { return s.fs.Zero(path.Join(testDir, superName), 0, 4096) }},
		{"super block 1", func(s *scene, _ place) error { return s.fs.Zero(path.Join(testDir, superName), 4096, 4096) }},
		{"super block 2", func(s *scene, _ place) error { return s.fs.Zero(path.Join(testDir, superName), 8192, 4096) }},
		{"super block 3", func(s *scene, _ place) error { return s.fs.Zero(path.Join(testDir, superName), 12288, 4096) }},
		{"super block misdirected", func(s *scene, _ place) error {
			name := path.Join(testDir, superName)
			return s.fs.Misdirect(name, 0, name, 8192, 4096)
		}},
	} {
		for _, clean := range []bool{true, false} {
			s, _, last := newScene(t, clean)
			must(t, fault.apply(s, last))
			if verdict, _ := s.verdict(t); !strings.HasPrefix(verdict, "intact") {
				t.Errorf("%s, clean %v: %s", fault.name, clean, verdict)
			}
			// And what was found is whole again, or still tolerated, next time.
			if verdict, _ := s.verdict(t); !strings.HasPrefix(verdict, "intact") {
				t.Errorf("%s, clean %v, second start: %s", fault.name, clean, verdict)
			}
		}
	}
}

// TestSuperRepaired loses one block of super at a time, start after start.
func TestSuperRepaired(t *testing.T) {
	s, _, _ := newScene(t, true)
	name := path.Join(testDir, superName)
	for i := range int64(12) {
		must(t, s.fs.Zero(name, i%4*4096, 4096))
		if verdict, _ := s.verdict(t); !strings.HasPrefix(verdict, "intact") {
			t.Fatalf("after losing block %d: %s", i%4, verdict)
		}
	}
}

// TestTornSuperIsErasedFirst: the sectors of a torn version must be gone before Open changes a segment, because a second
// torn write of that block could complete the version.
func TestTornSuperIsErasedFirst(t *testing.T) {
	d := newDriver(1)
	o := testOptions(d.fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	must(t, l.Close())
	newest, _, _, _, err := loadSuper(d.fs, testDir)
	must(t, err)
	torn := int64(newest.version+1) % 2 * blockBytes
	f, err := d.fs.Open(path.Join(testDir, superName))
	must(t, err)
	_, err = f.WriteAt([]byte("the first sector of a lost version"), torn)
	must(t, errors.Join(err, f.SyncData(), f.Close()))

	var overwritten, synced bool
	d.fs.OnOp(func(op disk.Op, _ error) {
		switch {
		case path.Base(op.Name) == superName:
			synced = synced || overwritten && op.Kind == disk.OpSync
			overwritten = overwritten || op.Kind == disk.OpWrite && op.Offset == torn
		case op.Kind == disk.OpWrite && !synced:
			t.Errorf("operation %v precedes the erasure", op)
		}
	})
	l, _ = mustOpen(t, o)
	must(t, l.Close())
}

// TestFirstOpenInterruptedBetweenCopies: a block that was never written is not corrupt, and gets its copy.
func TestFirstOpenInterruptedBetweenCopies(t *testing.T) {
	d := newDriver(1)
	o := testOptions(d.fs)
	mustCreate(t, o)
	first, _, _, _, err := loadSuper(d.fs, testDir)
	must(t, err)
	second := *first
	second.version++
	f, err := d.fs.Open(path.Join(testDir, superName))
	must(t, err)
	must(t, writeSuperBlock(f, &second, 0, make([]byte, blockBytes)))
	must(t, f.Close())

	_, bad, stale, _, err := loadSuper(d.fs, testDir)
	if err != nil || len(bad) != 0 || len(stale) != 1 || stale[0] != 2 {
		t.Errorf("corrupt blocks %v, stale blocks %v, error %v; want only the stale block 2", bad, stale, err)
	}
	l, found := mustOpen(t, o)
	defer l.Close()
	if len(found.Damage) != 0 {
		t.Errorf("a crash is reported as corruption: %+v", found.Damage)
	}
}

// TestSuperLost: without super nobody knows what this member promised.
func TestSuperLost(t *testing.T) {
	lose := map[string]func(*scene) error{
		"deleted": func(s *scene) error { return s.fs.Delete(path.Join(testDir, superName)) },
		"zeroed":  func(s *scene) error { return s.fs.Zero(path.Join(testDir, superName), 0, 16384) },
		"cut":     func(s *scene) error { return s.fs.Cut(path.Join(testDir, superName), 0) },
	}
	for name, apply := range lose {
		s, _, _ := newScene(t, true)
		must(t, apply(s))
		if _, _, err := Open(s.o); !errors.Is(err, ErrHardStateLost) {
			t.Errorf("%s: open: %v", name, err)
		}
		if ok, err := Exists(s.fs, testDir); !ok || err != nil {
			t.Errorf("%s: exists: %v, %v", name, ok, err)
		}
		if err := Create(s.o, testID, testInitial()); !errors.Is(err, ErrExists) {
			t.Errorf("%s: create: %v", name, err)
		}
	}
}

// TestAnySingleBlock damages every block of every file, one at a time: the
// start must refuse or be complete, whatever was hit.
func TestAnySingleBlock(t *testing.T) {
	for _, clean := range []bool{true, false} {
		master, _, _ := newScene(t, clean)
		names, err := master.fs.List(testDir)
		must(t, err)
		for _, base := range names {
			name := path.Join(testDir, base)
			size, err := master.fs.SizeOf(name)
			must(t, err)
			for off := int64(0); off < size; off += 4096 * crashStride {
				s := &scene{fs: master.fs.Clone(), o: master.o, entries: master.entries}
				s.o.FS = s.fs
				must(t, s.fs.Zero(name, off, 4096))
				if verdict, _ := s.verdict(t); verdict != "refuses" && !strings.HasPrefix(verdict, "intact") {
					t.Errorf("clean %v, %s at %d: %s", clean, base, off, verdict)
				}
			}
		}
	}
}

// TestChain puts a batch of another history of the same segment in the place of
// one: segment, offset, salt, CRC and the entry before are right, only the chain
// tells. Unproven it is cut; proven, the entries agree by identity, so it is
// taken (Raft §5.3, log matching) and reported.
func TestChain(t *testing.T) {
	for _, proven := range []bool{false, true} {
		d := newDriver(9)
		d.o.SegmentBytes = 64 << 10
		must(t, d.open())
		must(t, d.log.RunJobs())
		must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 1}, MustSync: true}))
		name := path.Join(testDir, segmentName(d.log.current().seq))
		write := func(d *driver, marker byte) {
			for i := raft.Index(1); i <= 2; i++ {
				e := entry(i, 1, 50)
				e.Data[40] = marker
				must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: []raft.Entry{seal(e)}, MustSync: true}))
			}
		}
		at := int64(d.log.block+1) * blockBytes
		other := d.fork(0)
		write(d, 'x')
		foreign, err := d.fs.Peek(name, at, blockBytes)
		must(t, err)
		graft(t, other, d, name, at, foreign, proven)
	}
}

// graft builds the other history on a copy of the disk, with equal salts, and
// opens it with the foreign batch in place.
func graft(t *testing.T, d, from *driver, name string, at int64, foreign []byte, proven bool) {
	t.Helper()
	src := from.log
	l := &Log{
		o: src.o, dir: src.dir, state: state{snapshot: testInitial(), hard: raft.HardState{Term: 1}}, super: src.super, chain: 0,
	}
	f, err := d.fs.Open(name)
	must(t, err)
	if l.superFile, err = d.fs.Open(path.Join(testDir, superName)); err != nil {
		t.Fatal(err)
	}
	seg := *src.current()
	seg.file = f
	l.segments, l.block, l.link = []segment{seg}, uint32(at/blockBytes)-1, src.link
	im, err := readImage(f, "", seg.seq, batchBytesMax, nil)
	must(t, err)
	batches := im.scan(seg.salt, l.block)
	last := batches[len(batches)-1].h
	l.chain, l.durable = last.nextChain(), DurablePosition{At: last.end(), Link: src.link}
	es := entries(1, 2, 1, 50)
	appendEntries(t, l, es[:1])
	appendEntries(t, l, es[1:])
	if proven {
		l.Checkpoint()
		must(t, l.RunJobs())
	}
	must(t, d.fs.Poke(name, at, foreign))
	o := d.o
	o.FS = d.fs
	_, rec := mustOpen(t, o)
	if proven && (rec.Last != 2 || len(rec.Damage) != 1) {
		t.Errorf("proven: %s", brief(rec))
	}
	if !proven && (rec.Last != 1 || rec.Torn == nil) {
		t.Errorf("unproven: %s", brief(rec))
	}
}

// TestLostSegmentBelowSnapshot loses a whole segment whose entries a snapshot
// covers, just before the newest one, which holds little and so is written again
// at the start: the log begins behind the snapshot, now and at the next starts.
func TestLostSegmentBelowSnapshot(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	var all []raft.Entry
	for i := raft.Index(1); len(l.segments) < 4; i++ {
		all = append(all, entry(i, 1, 700))
		appendEntries(t, l, all[i-1:])
		must(t, l.RunJobs())
	}
	covered := l.current().base
	must(t, l.Compact(raft.SnapshotMeta{Last: all[covered-1].ID(), Config: testInitial().Config}, 1))
	l.Checkpoint()
	must(t, l.RunJobs())
	must(t, fs.Delete(path.Join(testDir, segmentName(l.segments[2].seq))))
	for start := range 3 {
		fs.Kill()
		var rec *Recovered
		l, rec = mustOpen(t, o)
		if rec.First != covered+1 || int(rec.Last) != len(all) || start == 0 && len(rec.Damage) == 0 {
			t.Fatalf("log %d to %d, want %d to %d; damage %v", rec.First, rec.Last, covered+1, len(all), rec.Damage)
		}
		got, err := l.Read(rec.First, rec.Last, 1<<20)
		must(t, err)
		must(t, sameEntries(got, all[covered:]))
		must(t, l.RunJobs())
	}
}

// TestLostResetBeforeTruncation loses the batch of a reset, whose entries were
// all rewritten later, in a segment that holds little and so is written again at
// the start: what it rewrote goes along, now and at the next starts.
func TestLostResetBeforeTruncation(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 16 << 10 // three batches
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	write := func(p *raft.Persist) {
		p.MustSync = true
		must(t, l.Append(p))
		must(t, l.RunJobs())
	}
	hard := raft.HardState{Term: 1}
	write(&raft.Persist{HardState: hard})
	write(&raft.Persist{HardState: hard, Entries: entries(1, 3, 1, 50)})
	write(&raft.Persist{HardState: hard, Entries: entries(4, 4, 1, 50)})
	lost := Pos{l.current().seq, l.block}
	hard = raft.HardState{Term: 4, Commit: 37}
	meta := raft.SnapshotMeta{Last: raft.EntryID{Index: 37, Term: 4}, Config: raft.ConfigAt{Config: testConfig(3)}}
	write(&raft.Persist{HardState: hard, Reset: &meta, Entries: entries(38, 39, 4, 50)})
	hard.Term = 5
	write(&raft.Persist{HardState: hard})
	hard.Term = 6
	all := entries(38, 42, 6, 50)
	write(&raft.Persist{HardState: hard, Truncate: 38, Entries: all})
	if l.current().seq != lost.Seq+2 {
		t.Fatalf("the truncation is in segment %d, the reset at %v", l.current().seq, lost)
	}
	fs.Kill()
	must(t, fs.Zero(path.Join(testDir, segmentName(lost.Seq)), lost.Offset(), blockBytes))
	for start := range 3 {
		l, rec := mustOpen(t, o)
		if rec.First != 38 || rec.Last != 42 || rec.HardState != hard {
			t.Fatalf("start %d: %s", start, brief(rec))
		}
		got, err := l.Read(38, 42, 1<<20)
		must(t, err)
		must(t, sameEntries(got, all))
		fs.Kill()
	}
}

// TestLostBatchAcrossSnapshot loses a batch of which a snapshot covers a part;
// the rest was rewritten. The log starts behind the snapshot, not before the hole.
func TestLostBatchAcrossSnapshot(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	all := entries(1, 7, 1, 50)
	appendEntries(t, l, all[:1])
	lost := Pos{l.current().seq, l.block}
	appendEntries(t, l, all[1:6])
	appendEntries(t, l, all[6:])
	must(t, l.Compact(raft.SnapshotMeta{Last: all[2].ID(), Config: testInitial().Config}, 1))
	must(t, l.RunJobs())
	all = append(all[:3:3], entries(4, 8, 2, 50)...)
	hard := raft.HardState{Term: 2}
	must(t, l.Append(&raft.Persist{HardState: hard, Truncate: 4, Entries: all[3:], MustSync: true}))
	fs.Kill()
	must(t, fs.Zero(path.Join(testDir, segmentName(lost.Seq)), lost.Offset(), blockBytes))
	for start := range 3 {
		l, rec := mustOpen(t, o)
		if rec.First != 4 || rec.Last != 8 || rec.HardState.Term != 2 {
			t.Fatalf("start %d: %s", start, brief(rec))
		}
		got, err := l.Read(4, 8, 1<<20)
		must(t, err)
		must(t, sameEntries(got, all[3:]))
		fs.Kill()
	}
}

// TestLostBatchBeforeUnprovenTruncation loses a batch with two terms, so recovery cannot verify the previous entry of
// the newest batch, which overwrites one of the lost entries. Nothing proves the newest batch durable, but it is intact
// and was acknowledged, so it must survive the repair.
func TestLostBatchBeforeUnprovenTruncation(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	write := func(term raft.Term, truncate raft.Index, es []raft.Entry) {
		must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: term, Commit: 1}, Truncate: truncate, Entries: es, MustSync: true}))
	}
	old := slices.Concat(entries(1, 1, 1, 50), entries(2, 2, 2, 50), entries(3, 3, 3, 50))
	want := slices.Concat(old[:2], entries(3, 3, 4, 50))
	write(3, 0, old[:1])
	lost := Pos{l.current().seq, l.block}
	write(3, 0, old[1:])
	write(4, 0, nil)
	write(4, 3, want[2:])
	fs.Kill()
	must(t, fs.Zero(path.Join(testDir, segmentName(lost.Seq)), lost.Offset(), blockBytes))

	m, err := OpenRepair(o)
	must(t, err)
	m.Put(old[1:])
	must(t, m.Finish())
	for start := range 3 {
		l, rec := mustOpen(t, o)
		got, err := l.Read(1, rec.Last, 1<<20)
		must(t, err)
		if err := sameEntries(got, want); err != nil {
			t.Fatalf("start %d: %s: %v", start, brief(rec), err)
		}
		fs.Kill()
	}
}

// A newer format may keep the batch header. Open must not treat such a segment as one with a corrupt header.
func TestNewerSegmentFormatIsRefused(t *testing.T) {
	for _, which := range []string{"middle", "last"} {
		t.Run(which, func(t *testing.T) {
			s, at, last := newScene(t, true)
			if which == "last" {
				at = last
			}
			raiseSegmentFormat(t, s.fs, at.seq)
			before := s.fs.Clone()
			if _, _, err := Open(s.o); !errors.Is(err, ErrVersion) {
				t.Fatalf("Open returned %v, want ErrVersion", err)
			}
			sameDisk(t, before, s.fs)
		})
	}
}

// Consecutive damaged entries of a batch are one fault, which has their terms and CRCs.
func TestFaultsAreRunsOfDamagedEntries(t *testing.T) {
	fs, _, l := emptyLog(t, 8)
	all := slices.Concat(entries(1, 2, 1, 10), entries(3, 6, 2, 10))
	first, second := appendAt(t, l, all[:5]), appendAt(t, l, all[5:])
	must(t, l.Close())
	for _, i := range []raft.Index{2, 3, 5, 6} {
		damageEntry(t, fs, i)
	}
	file := segmentName(first.Seq)
	want := []Fault{
		{File: file, Offset: first.Offset(), First: 2, Last: 3, Terms: []raft.Term{1, 2}, CRCs: []uint32{all[1].CRC, all[2].CRC}},
		{File: file, Offset: first.Offset(), First: 5, Last: 5, Terms: []raft.Term{2}, CRCs: []uint32{all[4].CRC}},
		{File: file, Offset: second.Offset(), First: 6, Last: 6, Terms: []raft.Term{2}, CRCs: []uint32{all[5].CRC}},
	}
	if got := must2(Verify(fs, testDir))(t).Faults; !reflect.DeepEqual(got, want) {
		t.Errorf("got the faults %v, want %v", got, want)
	}
}

// The snapshot's file has the configuration too, so damage to the log's copy loses nothing. The damaged copy is not returned.
func TestDamagedConfigurationOfReset(t *testing.T) {
	fs, o, l := emptyLog(t, 8)
	at := Pos{l.current().seq, l.block}
	snapshot := raft.SnapshotMeta{Last: raft.EntryID{Index: 9, Term: 2}, Config: raft.ConfigAt{Config: testConfig(1)}}
	must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 2}, Reset: &snapshot}))
	fs.Kill()
	for i := range int64(len(raft.AppendConfiguration(nil, snapshot.Config.Config))) {
		damaged := fs.Clone()
		must(t, damaged.FlipBit(segmentPath(at.Seq), 8*(at.Offset()+dataAt+i)))
		o.FS = damaged
		if _, rec := mustOpen(t, o); !reflect.DeepEqual(rec.Snapshot, raft.SnapshotMeta{Last: snapshot.Last}) || len(rec.Damage) != 1 {
			t.Errorf("byte %d is damaged: the snapshot is %+v, with the damage %v", i, rec.Snapshot, rec.Damage)
		}
	}
}
