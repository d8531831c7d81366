package diskfaults

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	sectorBytes = 512
	blockBytes  = 4096
)

// site is the target of a fault: the disk of a stopped member and, in its log, the record of a key.
type site struct {
	server *server
	member *proc.Member
	place  // only for faults in the log
}

// fault damages one place of a disk.
type fault struct {
	Name string
	harm func(site) error
}

// logFaults hit data that the member had synced to its log. Either server can have them.
var logFaults = []fault{
	{"a bit flipped in a value", func(s site) error { return flip(s.file, s.value, 0) }},
	{"lowest bit of a record length flipped", func(s site) error { return flip(s.file, s.start+s.server.lengthAt, 0) }},
	{"highest bit of a record length flipped", func(s site) error {
		return flip(s.file, s.start+s.server.lengthAt+s.server.lengthBytes-1, 7)
	}},
	{"a record length zeroed", func(s site) error { return zero(s.file, s.start+s.server.lengthAt, s.server.lengthBytes) }},
	{"a sector zeroed (512 bytes)", zeroSector},
	{"a block zeroed (4 KiB)", func(s site) error { return zero(s.file, s.value/blockBytes*blockBytes, blockBytes) }},
	{"a sector of garbage", func(s site) error { return garbage(s.file, s.value/sectorBytes*sectorBytes) }},
	{"a misdirected write: a block replaced by an older block", func(s site) error { return misdirect(s.file, s.value/blockBytes*blockBytes) }},
	{"a lost write: a record reads as zeros", func(s site) error { return zero(s.file, s.start, s.end-s.start) }},
	{"the file truncated between two records", func(s site) error { return os.Truncate(s.file, s.start) }},
	{"the file truncated inside a record", func(s site) error { return os.Truncate(s.file, s.value) }},
	{"the file deleted", func(s site) error { return os.Remove(s.file) }},
}

func zeroSector(s site) error { return zero(s.file, s.value/sectorBytes*sectorBytes, sectorBytes) }

// formatFaults damage the structures that only Holdfast's WAL has (docs/reference/log-format.md).
var formatFaults = []fault{
	{"the segment's header zeroed", func(s site) error { return zero(s.file, 0, blockBytes) }},
	{"a bit flipped in an identity table", func(s site) error { return flip(s.file, s.start+headerBytes, 0) }},
	{"a bit flipped in a trailer", func(s site) error { return flip(s.file, s.end-headerBytes/2, 0) }},
	{"a sector zeroed: header, table and data", func(s site) error { return zero(s.file, s.start, sectorBytes) }},
}

// headerBytes is the size of a batch's header, and of its trailer.
const headerBytes = 128

// diskFaults affect a member's whole data directory.
var diskFaults = []fault{
	{"the data directory emptied", func(s site) error { return s.member.Wipe() }},
}

var superFaults = []fault{
	{"a block of the newest version zeroed", func(s site) error {
		at, err := newestSuper(s.super())
		if err != nil {
			return err
		}
		return zero(s.super(), at, blockBytes)
	}},
	{"the file zeroed", func(s site) error { return zero(s.super(), 0, 4*blockBytes) }},
	{"the file deleted", func(s site) error { return os.Remove(s.super()) }},
}

var snapshotFaults = []fault{
	{"a bit flipped in the newest snapshot", func(s site) error {
		return onNewestSnapshot(s, func(f string, size int64) error { return flip(f, size/2, 0) })
	}},
	{"the newest snapshot's header zeroed", func(s site) error {
		return onNewestSnapshot(s, func(f string, _ int64) error { return zero(f, 0, sectorBytes) })
	}},
	{"the newest snapshot truncated", func(s site) error {
		return onNewestSnapshot(s, func(f string, size int64) error { return os.Truncate(f, size/2) })
	}},
	{"the newest snapshot deleted", func(s site) error { return onNewestSnapshot(s, func(f string, _ int64) error { return os.Remove(f) }) }},
	{"all snapshots deleted", func(s site) error {
		return os.RemoveAll(filepath.Join(s.member.FilesDir(), "snap"))
	}},
}

func (s site) super() string { return filepath.Join(s.member.WALDir(), "super") }

// newestSuper returns the offset of one of the two copies of the superblock's newest version.
func newestSuper(file string) (at int64, err error) {
	b, err := os.ReadFile(file)
	newest := uint64(0)
	for i := 0; i+blockBytes <= len(b); i += blockBytes {
		if version := binary.LittleEndian.Uint64(b[i+24:]); version > newest {
			newest, at = version, int64(i)
		}
	}
	return at, err
}

// snapshots returns a member's snapshots, the newest last.
func snapshots(m *proc.Member) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(m.FilesDir(), "snap", "*.snap"))
	slices.Sort(files)
	return files, err
}

func onNewestSnapshot(s site, f func(file string, size int64) error) error {
	files, err := snapshots(s.member)
	if err != nil || len(files) != 2 {
		return fmt.Errorf("found %d snapshots, want 2: %v", len(files), err)
	}
	info, err := os.Stat(files[1])
	if err != nil {
		return err
	}
	return f(files[1], info.Size())
}
