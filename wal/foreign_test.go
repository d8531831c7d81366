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

			_, _, err := Open(testOptions(fs))
			var corrupt *CorruptError
			if !errors.As(err, &corrupt) || corrupt.Mendable() || !strings.Contains(corrupt.Reason, "belongs to another WAL") {
				t.Fatalf("Open returns %v", err)
			}

			salvage, err := OpenSalvage(fs, testDir)
			must(t, err)
			defer salvage.Close()
			var got []raft.Entry
			must(t, salvage.Each(raft.EntryID{}, func(e raft.Entry) error {
				got = append(got, e)
				return nil
			}))
			must(t, sameEntries(got, entries(1, 4, 1, 100)))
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

// Releases up to 0.9 accepted a segment of another cluster, and continued the log after that segment.
func TestAdoptedSegmentStaysInLog(t *testing.T) {
	fs := writeLog(t, testID, 4, 2, 100)
	name := path.Join(testDir, segmentName(1))
	block, err := fs.Peek(name, 0, blockBytes)
	must(t, err)
	h, err := decodeSegmentHeader(block)
	must(t, err)
	h.cluster++
	h.incarnation = 0
	must(t, fs.Poke(name, 0, h.encode()))
	l, _ := mustOpen(t, testOptions(fs))
	wantEntries(t, l, entries(1, 4, 1, 100))
	must(t, l.Close())
}
