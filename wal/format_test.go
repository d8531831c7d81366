package wal

import (
	"encoding/binary"
	"errors"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// An older release would take the entry for corruption. It must see the superblock's version first, although no background
// job has run, and also after the entry is truncated.
func TestSuperblockAnnouncesAFormatBeforeItsEntry(t *testing.T) {
	d := newDriver(1)
	failIfWrong(t, "open", d.open())
	config := testConfig(3)
	config.Format = 2
	raised := seal(raft.Entry{Index: 1, Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)})
	if err := d.log.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: []raft.Entry{raised}}); err != nil {
		t.Fatal(err)
	}
	d.wantAnnouncedFormat(t)
	if err := d.log.Append(&raft.Persist{HardState: raft.HardState{Term: 2}, Truncate: 1, Entries: []raft.Entry{entry(1, 2, 20)}}); err != nil {
		t.Fatal(err)
	}
	for range 2 { // one version for each pair of blocks
		d.log.SetPeers(nil)
		if err := d.log.RunJobs(); err != nil {
			t.Fatal(err)
		}
	}
	d.wantAnnouncedFormat(t)
}

func (d *driver) wantAnnouncedFormat(t *testing.T) {
	t.Helper()
	f, err := d.fs.Open(path.Join(testDir, superName))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var version [4]byte
	if _, err := f.ReadAt(version[:], int64(d.log.super.version%2)*blockBytes+8); err != nil || binary.LittleEndian.Uint32(version[:]) != 3 {
		t.Fatalf("the superblock has format %x: %v", version, err)
	}
}

// If the superblock can't announce the format, the entry must not be written.
func TestFailedAnnouncementWritesNoEntry(t *testing.T) {
	fs, _, l := emptyLog(t, 4)
	config := testConfig(3)
	config.Format = 2
	fs.SetInjector(disk.FailOn(disk.OpWrite, superName, 1, 1, disk.ErrIO))
	if err := l.Append(&raft.Persist{Entries: []raft.Entry{configAt(1, 0, config)}}); !errors.Is(err, ErrFailed) {
		t.Errorf("Append returned %v", err)
	}
	if last := must2(Verify(fs, testDir))(t).Last; last.Index != 0 {
		t.Errorf("the log ends at %v", last)
	}
}
