package wal

import (
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// write appends entries of one term as one batch, and returns where that lies.
func (d *driver) write(t *testing.T, from, to raft.Index, term raft.Term, commit raft.Index) Pos {
	t.Helper()
	return d.writeBatch(t, commit, entries(from, to, term, 50))
}

// writeBatch appends entries. They replace what the log has from the first of them on.
func (d *driver) writeBatch(t *testing.T, commit raft.Index, es []raft.Entry) Pos {
	t.Helper()
	p := &raft.Persist{HardState: raft.HardState{Term: es[len(es)-1].Term, Commit: commit}, Entries: es, MustSync: true}
	if es[0].Index <= d.acked.last().Index {
		p.Truncate = es[0].Index
	}
	must(t, d.append(p))
	must(t, d.log.RunJobs())
	return d.log.state.spans[len(d.log.state.spans)-1].at
}

// killAndLose kills the process, and the disk loses a block of each of some batches.
func (d *driver) killAndLose(t *testing.T, batches ...Pos) {
	t.Helper()
	d.log.Checkpoint()
	must(t, d.log.RunJobs())
	d.fs.Kill()
	d.damaged = true
	for _, at := range batches {
		must(t, d.fs.Zero(path.Join(testDir, segmentName(at.Seq)), at.Offset(), blockBytes))
	}
}

// wantRepaired repairs the log, and wants each entry in it to be one that it held.
func (d *driver) wantRepaired(t *testing.T, held model) {
	t.Helper()
	if !d.repair(t, t.Name()) {
		t.Fatal("the log can't be mended")
	}
	must(t, d.open())
	wantEntries(t, d.log, held.entries[d.log.state.first()-held.first():])
}

// TestReplacedEntryBelowSnapshot loses the batch that replaced an entry, after a snapshot was
// taken that ends with the new one. The log must begin behind the snapshot: else it would
// hold the old entry, and give it to other members.
func TestReplacedEntryBelowSnapshot(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	d.write(t, 1, 2, 1, 1)
	d.write(t, 3, 3, 1, 1)
	lost := d.write(t, 3, 5, 2, 1)
	d.write(t, 6, 8, 2, 5)
	held := d.acked.clone()
	must(t, d.compactTo(3, 1))
	d.killAndLose(t, lost)
	d.wantRepaired(t, held)
}

// TestTwoLostBatches loses a batch, and one that replaced what followed it. Only the entry
// after both tells which copies are right: with those of the first alone the log would
// get entries that were replaced.
func TestTwoLostBatches(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	one := d.write(t, 1, 2, 1, 0)
	d.write(t, 3, 6, 1, 1)
	two := d.write(t, 3, 3, 2, 1)
	d.write(t, 4, 8, 2, 3)
	d.killAndLose(t, one, two)
	d.wantRepaired(t, d.acked.clone())
}

// TestLostEndWithVote loses all from a batch before the superblock's position to the end of
// the newest segment, a vote as well. Entries of other members don't repair that: the member
// would vote a second time.
func TestLostEndWithVote(t *testing.T) {
	d := newDriver(1)
	d.o.SegmentBytes = 64 << 10
	must(t, d.open())
	lost := d.write(t, 1, 2, 1, 0)
	d.log.Checkpoint()
	must(t, d.log.RunJobs())
	must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 9, Vote: 2}, MustSync: true}))
	d.fs.Kill()
	must(t, d.fs.Zero(path.Join(testDir, segmentName(lost.Seq)), lost.Offset(), d.o.SegmentBytes-lost.Offset()))
	if d.repair(t, t.Name()) {
		t.Errorf("the log is mended: %v", d.open())
	}
}

// TestSnapshotAfterInstalledOne takes a newer snapshot for damaged entries in a log that
// begins with a snapshot from the leader. The next start must go by the newer one, or it
// finds the damage again.
func TestSnapshotAfterInstalledOne(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	installed := raft.SnapshotMeta{Last: raft.EntryID{Index: 10, Term: 1}, Config: testInitial().Config}
	must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 1, Commit: 10}, Reset: &installed, MustSync: true}))
	lost := d.write(t, 11, 12, 1, 10)
	d.write(t, 13, 20, 1, 15)
	d.killAndLose(t, lost)
	newer := raft.SnapshotMeta{Last: d.acked.id(15), Config: testInitial().Config}
	m, err := OpenRepair(d.o)
	must(t, err)
	if !m.Cover(newer) {
		t.Fatal("the snapshot isn't taken")
	}
	must(t, m.Finish())
	d.acked.snapshot = newer
	must(t, d.open())
}

// TestCoveredDamageAndPowerLoss takes the power away after each disk operation of a start
// that passes over a damaged entry, since a snapshot covers it. The new segment then goes on
// from before the snapshot: if it didn't say where the log begins, the next start would refuse.
func TestCoveredDamageAndPowerLoss(t *testing.T) {
	d := newDriver(1)
	d.o.SegmentBytes = 64 << 10 // the second holds little, and is written again at the start
	must(t, d.open())
	d.write(t, 1, 4, 1, 0)
	damaged := d.write(t, 5, 5, 1, 4)
	for i := raft.Index(6); i <= 20; i++ {
		d.write(t, i, i, 1, i-1)
	}
	must(t, d.compactTo(18, 1))
	d.killAndLose(t)
	must(t, d.fs.FlipBit(path.Join(testDir, segmentName(damaged.Seq)), (damaged.Offset()+dataAt)*8))
	for k, stopped := 1, true; stopped; k++ {
		f := d.fork(uint64(k))
		f.fs.SetInjector(disk.StopAt(k))
		stopped = f.open() != nil
		f.fs.SetInjector(nil)
		f.fs = f.fs.Crash(f.rng, disk.CrashOptions{})
		must(t, f.open())
	}
}

// TestSnapshotWithinLostRange repairs a range of unknown identity, of which the others have only
// the end, and a snapshot that ends within that. The snapshot must do for the rest: nobody
// has those entries any more.
func TestSnapshotWithinLostRange(t *testing.T) {
	for _, bytes := range []int64{512, blockBytes} { // the batch's trailer is left, or nothing
		d := newDriver(1)
		must(t, d.open())
		lost := d.writeBatch(t, 0, append(entries(1, 4, 1, 50), entries(5, 8, 2, 50)...))
		d.write(t, 9, 10, 2, 7)
		d.killAndLose(t)
		must(t, d.fs.Zero(path.Join(testDir, segmentName(lost.Seq)), lost.Offset(), bytes))
		m, err := OpenRepair(d.o)
		must(t, err)
		m.Put(d.acked.entries[2:8])
		d.acked.snapshot = raft.SnapshotMeta{Last: d.acked.id(6), Config: testInitial().Config}
		if w := m.Missing(); len(w) != 1 || w[0].First != 1 || w[0].Last != 2 || !m.Cover(d.acked.snapshot) || len(m.Missing()) > 0 {
			t.Fatalf("%d bytes lost: %+v is missing; the snapshot isn't taken", bytes, w)
		}
		must(t, m.Finish())
		must(t, d.open())
		must(t, d.killAndOpen())
	}
}

// TestDamagedRepair damages an entry for the second time, in the batch that it was put back
// with. Its term isn't known any more: the log must ask for it by the entry behind the range
// that was lost first, not by a guess, which only a log with replaced entries might hold.
func TestDamagedRepair(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	lost := d.writeBatch(t, 0, append(entries(1, 4, 1, 50), entries(5, 8, 2, 50)...))
	d.write(t, 9, 10, 2, 7)
	d.killAndLose(t, lost)
	d.wantRepaired(t, d.acked)
	repair := d.log.state.spans[0].at
	d.killAndLose(t)
	must(t, d.fs.FlipBit(path.Join(testDir, segmentName(repair.Seq)), (repair.Offset()+headerBytes+int64(tableBytes(8))+4*50)*8))
	d.wantRepaired(t, d.acked)
}

// TestLostResetBelowSegment loses the batch of a reset to a snapshot that ends before the
// segment's first entry. The entries behind the snapshot are all missing, not only those
// above what the segment began with: the repaired log would start behind its snapshot.
func TestLostResetBelowSegment(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	d.write(t, 1, 4, 1, 1)
	d.write(t, 5, 8, 1, 1)
	snap := raft.SnapshotMeta{Last: raft.EntryID{Index: 3, Term: 2}, Config: testInitial().Config}
	must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 2, Commit: 3}, Reset: &snap, Entries: entries(4, 6, 2, 50), MustSync: true}))
	lost := d.log.state.spans[0].at
	d.write(t, 7, 8, 2, 3)
	d.killAndLose(t, lost)
	d.wantRepaired(t, d.acked)
}

// TestLostFirstBatchThenReplaced loses the identity table of the log's first batch, and the
// batch that replaced its end and what followed. The header tells the terms of the first: if
// the log forgot them, it would keep the replaced entries.
func TestLostFirstBatchThenReplaced(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	snap := raft.SnapshotMeta{Last: raft.EntryID{Index: 10, Term: 2}, Config: testInitial().Config}
	must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 2, Commit: 10}, Reset: &snap, MustSync: true}))
	first := d.write(t, 11, 15, 2, 10)
	d.write(t, 16, 18, 2, 12)
	second := d.write(t, 15, 15, 3, 12)
	d.write(t, 16, 20, 3, 12)
	d.killAndLose(t)
	must(t, d.fs.FlipBit(path.Join(testDir, segmentName(first.Seq)), (first.Offset()+headerBytes)*8))
	must(t, d.fs.FlipBit(path.Join(testDir, segmentName(second.Seq)), (second.Offset()+dataAt)*8))
	d.wantRepaired(t, d.acked)
}

// TestLostBatchAmongOneLeadersEntries: a leader never rewrites its own entries, so only what the lost batch held is
// missing, though nothing tells that the entries before it were committed.
func TestLostBatchAmongOneLeadersEntries(t *testing.T) {
	for _, tt := range []struct {
		term  raft.Term // of the entries before the lost one, which has term 2
		first raft.Index
	}{{2, 5}, {1, 1}} {
		d := newDriver(1)
		must(t, d.open())
		d.write(t, 1, 4, tt.term, 0)
		lost := d.write(t, 5, 5, 2, 0)
		d.write(t, 6, 7, 2, 5)
		d.killAndLose(t, lost)
		d.o.FS = d.fs
		m, err := OpenRepair(d.o)
		must(t, err)
		if missing := m.Missing(); len(missing) != 1 || missing[0].First != tt.first || missing[0].Last != 5 {
			t.Errorf("behind entries of term %d: %v is missing, want entries %d to 5", tt.term, missing, tt.first)
		}
		must(t, m.Close())
	}
}

// TestLostResetToCommittedEntry is like TestLostResetBelowSegment, but the log had already committed the snapshot's last
// entry. The commit index then doesn't reveal that the lost batch has replaced the log.
func TestLostResetToCommittedEntry(t *testing.T) {
	for _, last := range []raft.Index{4, 6, 10} { // of the lost batch
		d := newDriver(1)
		must(t, d.open())
		d.write(t, 1, 6, 1, 1)
		d.write(t, 7, 8, 1, 3)
		snap := raft.SnapshotMeta{Last: d.acked.id(3), Config: testInitial().Config}
		must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 2, Commit: 3}, Reset: &snap, Entries: entries(4, last, 2, 50)}))
		lost := d.log.state.spans[0].at
		d.write(t, last+1, 12, 2, 3)
		d.killAndLose(t, lost)
		d.wantRepaired(t, d.acked)
	}
}

// TestTruncationBelowOldestSegment compacts a log until its oldest segment begins with entries that a later batch of
// the same segment has replaced. That batch follows an entry that no segment has any more, and the log is still healthy.
func TestTruncationBelowOldestSegment(t *testing.T) {
	d := newDriver(1)
	must(t, d.open())
	first := d.write(t, 1, 6, 1, 1)
	replaced := d.write(t, 7, 8, 1, 1)
	conflict := d.write(t, 4, 10, 2, 9)
	if first.Seq == replaced.Seq || replaced.Seq != conflict.Seq {
		t.Fatalf("the batches are at %v, %v and %v; want the last two in the second segment", first, replaced, conflict)
	}
	must(t, d.compactTo(9, 10))
	must(t, d.log.RunJobs())
	must(t, d.restart())
}
