package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/raft"
)

// The offsets of fields of the superblock, from docs/reference/log-format.md.
const (
	superFormatAt, superCRCAt, superVersionAt            = 8, 12, 24
	superConfigBytesAt, superActiveBytesAt, superPeersAt = 168, 192, 200
)

// setSuperField changes a 4-byte field of an encoded superblock, and corrects the block's CRC.
func setSuperField(block []byte, at int, value uint32) {
	binary.LittleEndian.PutUint32(block[at:], value)
	binary.LittleEndian.PutUint32(block[superCRCAt:], superCRC(block))
}

// closedLog returns the disk of a closed log with one entry.
func closedLog(t *testing.T) *disk.Mem {
	fs, _, l := emptyLog(t, 4)
	appendEntries(t, l, entries(1, 1, 1, 10))
	must(t, l.Close())
	return fs
}

func TestMalformedSuperblockIsDamaged(t *testing.T) {
	s := goldenSuper()
	for name, c := range map[string]struct {
		at    int
		value uint32
	}{
		"an odd version in an even block":          {superVersionAt, 5},
		"too many peers":                           {superPeersAt, 1000},
		"a configuration beyond the block":         {superConfigBytesAt, blockBytes},
		"an active configuration beyond the block": {superActiveBytesAt, blockBytes},
		"a truncated active configuration":         {superActiveBytesAt, 2},
	} {
		block := must2(s.encode(0))(t)
		setSuperField(block, c.at, c.value)
		if _, err := decodeSuper(block, 0); !errors.Is(err, errBadSuper) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s.active = s.snapshot.Config
	block := must2(s.encode(0))(t)
	setSuperField(block, superConfigBytesAt, 2)
	if _, err := decodeSuper(block, 0); !errors.Is(err, errBadSuper) {
		t.Errorf("a truncated configuration of the snapshot: %v", err)
	}
}

// A newer release may have written only one block. Open must not take that block for damage and use an older version.
func TestNewerSuperblockFormatIsRefused(t *testing.T) {
	closed := closedLog(t)
	for at := int64(0); at < superBlocks*blockBytes; at += blockBytes {
		fs := closed.Clone()
		block := must2(fs.Peek(superPath, at, blockBytes))(t)
		setSuperField(block, superFormatAt, superVersionFormat+1)
		must(t, fs.Poke(superPath, at, block))
		before := fs.Clone()
		if _, _, err := Open(testOptions(fs)); !errors.Is(err, ErrVersion) {
			t.Errorf("the block at byte %d has a newer format: Open returned %v", at, err)
		}
		sameDisk(t, before, fs)
	}
}

// The superblock has the oldest format that can hold its configurations, so that older releases can still open the log.
// It stores the active configuration only if that configuration differs from the snapshot's.
func TestSuperblockStoresNoMoreThanNeeded(t *testing.T) {
	plain := raft.ConfigAt{Config: testConfig(1)}
	later := raft.ConfigAt{At: raft.EntryID{Index: 5, Term: 1}, Config: testConfig(2)}
	withLineage, withFormat := later, later
	withLineage.Config.Lineage.ID = 7
	withFormat.Config.Format = 2
	for name, c := range map[string]struct {
		snapshot, active raft.ConfigAt
		format           uint32
		storesActive     bool
	}{
		"one configuration":         {plain, plain, 1, false},
		"two configurations":        {plain, later, 1, true},
		"a lineage in the log":      {plain, withLineage, 2, true},
		"a lineage in the snapshot": {withLineage, withLineage, 2, false},
		"a format in the log":       {plain, withFormat, 3, true},
		"a format in the snapshot":  {withFormat, withFormat, 3, false},
	} {
		s := superblock{snapshot: raft.SnapshotMeta{Config: c.snapshot}, active: c.active}
		for block := range uint32(superBlocks) {
			s.version = uint64(block)
			b := must2(s.encode(block))(t)
			format, activeBytes := binary.LittleEndian.Uint32(b[superFormatAt:]), binary.LittleEndian.Uint32(b[superActiveBytesAt:])
			if format != c.format || (activeBytes > 0) != c.storesActive {
				t.Errorf("%s, block %d: format %d, and %d bytes of active configuration", name, block, format, activeBytes)
			}
		}
	}
}

func TestLargestConfigurationIsRecovered(t *testing.T) {
	initial := testInitial()
	c := &initial.Config.Config
	c.Context = make([]byte, ConfigurationBytesMax-len(raft.AppendConfiguration(nil, *c))-1) // its length takes another byte
	if n := len(raft.AppendConfiguration(nil, *c)); n != ConfigurationBytesMax {
		t.Fatalf("the configuration has %d bytes", n)
	}
	o := testOptions(disk.NewMem())
	must(t, Create(o, testID, initial))
	if _, rec := mustOpen(t, o); !reflect.DeepEqual(rec.Snapshot, initial) {
		t.Errorf("recovered the snapshot %+v", rec.Snapshot)
	}
}

// Before Open changes a segment, it overwrites a damaged block once: with a copy if the block belongs to the newest
// version, and otherwise with zeros. Any other write could tear the only copy, or complete a lost version.
func TestOpenOverwritesDamagedSuperBlockOnce(t *testing.T) {
	closed := closedLog(t)
	newest := must2(Verify(closed, testDir))(t).Super.Version
	for block := range uint64(superBlocks) {
		fs, at := closed.Clone(), int64(block)*blockBytes
		want := make([]byte, blockBytes)
		if block%2 == newest%2 {
			want = must2(fs.Peek(superPath, at, blockBytes))(t)
		}
		must(t, fs.FlipBit(superPath, 8*at))
		var writes []int64
		fs.SetInjector(func(op disk.Op) disk.Fault {
			if op.Kind.Changes() && op.Name != superPath {
				return disk.Fault{Err: disk.ErrStopped}
			}
			if op.Kind == disk.OpWrite {
				writes = append(writes, op.Offset)
			}
			return disk.Fault{}
		})
		if _, _, err := Open(testOptions(fs)); !errors.Is(err, disk.ErrStopped) {
			t.Fatalf("block %d: Open returned %v", block, err)
		}
		left := fs.Crash(rand.New(rand.NewPCG(1, 1)), disk.CrashOptions{DropAll: true})
		if got := must2(left.Peek(superPath, at, blockBytes))(t); !bytes.Equal(got, want) || !slices.Equal(writes, []int64{at}) {
			t.Errorf("block %d of version %d: writes at %v have left %x", block, newest, writes, got[:32])
		}
	}
}

func TestDiskErrorsInSuperblockRepairAreReported(t *testing.T) {
	fs := closedLog(t)
	must(t, fs.FlipBit(superPath, 0))
	must(t, fs.FlipBit(superPath, 8*blockBytes))
	disktest.FailEach(t, fs, recoveredTail)
}

// Boots and Remembered read only the superblock, so they also work on a log that can't be opened.
func TestSuperblockIsReadableWithoutSegments(t *testing.T) {
	fs, o, l := emptyLog(t, 4)
	peers := []HighWaterMark{{ID: 2, Incarnation: 9, Boot: 3, Nonce: 8, Term: 4, Match: 77}}
	l.SetPeers(peers)
	must(t, l.Close())
	l, _ = mustOpen(t, o)
	must(t, l.Close())
	for _, row := range filesWithRole(t, fs, "segment") {
		must(t, fs.Delete(testDir+"/"+row.Name))
	}
	if boots, got := Boots(fs, testDir), Remembered(fs, testDir); boots != 2 || !slices.Equal(got, peers) {
		t.Errorf("%d boots and the peers %+v, want 2 and %+v", boots, got, peers)
	}
	must(t, fs.Delete(superPath))
	if boots, got := Boots(fs, testDir), Remembered(fs, testDir); boots != 0 || got != nil {
		t.Errorf("without the superblock: %d boots and the peers %+v", boots, got)
	}
}

// A damaged log finds its peers through the superblock, which must therefore drop a configuration whose entry is truncated.
func TestSuperblockFollowsTruncatedConfiguration(t *testing.T) {
	for from, want := range map[raft.Index]raft.Configuration{1: testInitial().Config.Config, 2: testConfig(4), 3: testConfig(4), 4: testConfig(5)} {
		fs, _, l := emptyLog(t, 16)
		appendEntries(t, l, []raft.Entry{configAt(1, 1, testConfig(4)), entry(2, 1, 10), configAt(3, 1, testConfig(5)), entry(4, 1, 10)})
		must(t, l.RunJobs())
		must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 2}, Truncate: from, Entries: entries(from, from, 2, 10), MustSync: true}))
		must(t, l.RunJobs())
		if got, _ := LastKnown(fs, testDir); !reflect.DeepEqual(got, want) {
			t.Errorf("after a truncation from entry %d, the superblock has %d members, want %d", from, len(got.Members), len(want.Members))
		}
	}
}

// The truncation may also come while the job that writes the configuration is still running.
func TestSuperblockDropsConfigurationTruncatedDuringItsWrite(t *testing.T) {
	fs, _, l := emptyLog(t, 16)
	must(t, l.RunJobs())
	appendEntries(t, l, []raft.Entry{configAt(1, 1, testConfig(5))})
	job := l.Job()
	must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 2}, Truncate: 1, Entries: entries(1, 1, 2, 10), MustSync: true}))
	for !job.Step() {
	}
	must(t, l.Finish(job))
	must(t, l.RunJobs())
	if got, _ := LastKnown(fs, testDir); !reflect.DeepEqual(got, testInitial().Config.Config) {
		t.Errorf("the superblock has %d members, want the initial configuration", len(got.Members))
	}
}
