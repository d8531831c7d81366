package wal

import (
	"errors"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// writeLog writes a new log whose entries 1 to last have the given size. It reopens the log after each entry from
// reopenAt on, so that later entries are in later segments.
func writeLog(t *testing.T, id Identity, last, reopenAt raft.Index, size int) *disk.Mem {
	t.Helper()
	fs := disk.NewMem()
	o := testOptions(fs)
	o.Salt = counter(uint64(size))
	must(t, Create(o, id, testInitial()))
	l, _ := mustOpen(t, o)
	for i := raft.Index(1); i <= last; i++ {
		appendEntries(t, l, entries(i, i, 1, size))
		if i >= reopenAt {
			must(t, l.Close())
			l, _ = mustOpen(t, o)
		}
	}
	must(t, l.Close())
	return fs
}

// copyOver writes the log's files over those of another disk, as cp does.
func copyOver(t *testing.T, from, to *disk.Mem) {
	t.Helper()
	names, err := from.List(testDir)
	must(t, err)
	for _, name := range names {
		copyFileOver(t, from, to, name)
	}
}

func copyFileOver(t *testing.T, from, to *disk.Mem, name string) {
	t.Helper()
	name = path.Join(testDir, name)
	size, err := from.SizeOf(name)
	must(t, err)
	data, err := from.Peek(name, 0, size)
	must(t, err)
	_ = to.Delete(name) // the file may not exist
	f, err := to.Create(name)
	must(t, err)
	_, err = f.WriteAt(data, 0)
	must(t, errors.Join(err, f.Close()))
}

// relabel changes the cluster and the incarnation in a segment's header.
func relabel(t *testing.T, fs *disk.Mem, seq uint64, incarnation raft.Incarnation) {
	t.Helper()
	name := path.Join(testDir, segmentName(seq))
	block, err := fs.Peek(name, 0, blockBytes)
	must(t, err)
	h, err := decodeSegmentHeader(block)
	must(t, err)
	h.cluster++
	h.incarnation = incarnation
	must(t, fs.Poke(name, 0, h.encode()))
}

func wantForeignSegment(t *testing.T, fs *disk.Mem) {
	t.Helper()
	_, _, err := Open(testOptions(fs))
	var corrupt *CorruptError
	if !errors.As(err, &corrupt) || corrupt.Repairable() || !strings.Contains(corrupt.Reason, "belongs to another WAL") {
		t.Fatalf("Open returns %v", err)
	}
}

func wantSalvaged(t *testing.T, fs *disk.Mem, want []raft.Entry) {
	t.Helper()
	salvage, err := OpenSalvage(fs, testDir)
	must(t, err)
	defer salvage.Close()
	var got []raft.Entry
	must(t, salvage.Each(raft.EntryID{}, func(e raft.Entry) error {
		got = append(got, e)
		return nil
	}))
	must(t, sameEntries(got, want))
}

// A copy is written over the directory of another log, whose later segments link into the copy's first segment.
func TestCopyOverAnotherLog(t *testing.T) {
	otherDisk, otherMember, otherCluster := testID, testID, testID
	otherDisk.Incarnation++
	otherMember.Member++
	otherCluster.Cluster++
	for name, id := range map[string]Identity{"disk": otherDisk, "member": otherMember, "cluster": otherCluster} {
		t.Run(name, func(t *testing.T) {
			fs := writeLog(t, id, 5, 2, 200)
			copyOver(t, writeLog(t, testID, 4, 5, 100), fs)
			wantForeignSegment(t, fs)
			wantSalvaged(t, fs, entries(1, 4, 1, 100))
		})
	}
}

// Another log's header in front of this log's batches is only a corrupt header.
func TestMisdirectedSegmentHeader(t *testing.T) {
	fs := writeLog(t, testID, 4, 5, 100)
	other := segmentHeader{cluster: testID.Cluster, member: testID.Member, incarnation: testID.Incarnation + 1, seq: 1, salt: goldenSalt}
	must(t, fs.Poke(path.Join(testDir, segmentName(1)), 0, other.encode()))
	l, _ := mustOpen(t, testOptions(fs))
	wantEntries(t, l, entries(1, 4, 1, 100))
	must(t, l.Close())
}

// middleSegment is neither the oldest nor the newest segment of the logs that the next three tests write.
const middleSegment = 3

// segmentWriters has the incarnations that releases record in a segment's header.
var segmentWriters = map[string]raft.Incarnation{"release 0.9": 0, "this release": testID.Incarnation + 1}

// An interrupted copy replaces an older segment, and leaves the superblock and the newer segments.
func TestCopyOverOlderSegment(t *testing.T) {
	for name, incarnation := range segmentWriters {
		t.Run(name, func(t *testing.T) {
			fs := writeLog(t, testID, 4, 2, 100)
			copyFileOver(t, writeLog(t, testID, 4, 2, 200), fs, segmentName(middleSegment))
			relabel(t, fs, middleSegment, incarnation)
			wantForeignSegment(t, fs)
		})
	}
}

// An operator must not take another log's segment for a part of this log, nor for an unused file that may be deleted.
func TestListMarksSegmentOfAnotherLog(t *testing.T) {
	fs := writeLog(t, testID, 4, 2, 100)
	copyFileOver(t, writeLog(t, testID, 4, 2, 200), fs, segmentName(middleSegment))
	relabel(t, fs, middleSegment, testID.Incarnation+1)
	if rows := filesWithRole(t, fs, "unknown"); len(rows) != 1 || rows[0].Name != segmentName(middleSegment) {
		t.Errorf("the unknown files are %+v, want only segment %d", rows, middleSegment)
	}
}

// Releases up to 0.9 accepted a segment of another cluster, and continued the log after that segment.
func TestAdoptedSegmentStaysInLog(t *testing.T) {
	for name, incarnation := range segmentWriters {
		t.Run(name, func(t *testing.T) {
			fs := writeLog(t, testID, 4, 2, 100)
			relabel(t, fs, middleSegment, incarnation)
			l, _ := mustOpen(t, testOptions(fs))
			wantEntries(t, l, entries(1, 4, 1, 100))
			must(t, l.Close())

			must(t, fs.Delete(path.Join(testDir, superName)))
			wantSalvaged(t, fs, entries(1, 4, 1, 100))
		})
	}
}

// Two sides of a fork have the same owner and the same entry IDs.
func TestCopyOverOtherSideOfFork(t *testing.T) {
	for name, overwrite := range map[string]func(fs *disk.Mem){
		"one segment":  func(fs *disk.Mem) { copyFileOver(t, writeLog(t, testID, 6, 4, 100), fs, segmentName(1)) },
		"shorter copy": func(fs *disk.Mem) { copyOver(t, writeLog(t, testID, 2, 3, 100), fs) },
	} {
		fs := writeLog(t, testID, 6, 4, 200)
		overwrite(fs)
		_, _, err := Open(testOptions(fs))
		var corrupt *CorruptError
		if !errors.As(err, &corrupt) || corrupt.Repairable() || !strings.Contains(corrupt.Reason, "does not continue the previous segment") {
			t.Errorf("%s: Open returns %v", name, err)
		}
	}
}

// The power fails while Open replaces a nearly empty segment, and tears only the header of the new segment's first
// batch. The superblock's position is then in the replaced segment, to which the next Open must not link.
func TestTornReplacementKeepsChain(t *testing.T) {
	fs := writeLog(t, testID, 3, 3, 5000)
	super := path.Join(testDir, superName)
	size, err := fs.SizeOf(super)
	must(t, err)
	before, err := fs.Peek(super, 0, size)
	must(t, err)
	reopen := func(salt uint64) (newest uint64) {
		o := testOptions(fs)
		o.Salt = counter(salt)
		l, _ := mustOpen(t, o)
		wantEntries(t, l, entries(1, 3, 1, 5000))
		fs.Kill()
		return l.current().seq
	}
	replacement := path.Join(testDir, segmentName(reopen(100)))
	must(t, fs.Poke(super, 0, before))
	must(t, fs.FlipBit(replacement, 8*blockBytes))
	reopen(200)
	reopen(300)
}

// Without the segment's header, the salt comes from a batch. A misdirected batch of another log must not supply it.
func TestMisdirectedBatchSuppliesNoSalt(t *testing.T) {
	fs := writeLog(t, testID, 4, 5, 100)
	other := writeLog(t, testID, 1, 2, 5000) // entry 1 is in blocks 2 and 3
	must(t, fs.Poke(segmentPath(1), blockBytes, must2(other.Peek(segmentPath(1), 2*blockBytes, blockBytes))(t)))
	loseBlock(t, fs, Pos{1, 0})
	l, _ := mustOpen(t, testOptions(fs))
	wantEntries(t, l, entries(1, 4, 1, 100))
}
