package sim

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// spot is a byte range that a fault can corrupt.
type spot struct {
	file      string
	off, size int64
}

const snapDir = dataDir + "/snap"

// spots lists the spots of a class on a member's disk, oldest first. It omits WAL batches that no later write proves
// durable, because recovery can't distinguish their loss from a torn write (docs/reference/log-format.md, recovery step 6).
func (dm *nodeDamage) spots(class string) []spot {
	switch class {
	case "super":
		return dm.superSpots()
	case "segment", "header", "table", "payload", "trailer", "mark", "open":
		return dm.logSpots(class)
	default:
		return dm.snapshotSpots(class)
	}
}

// superSpots returns the four blocks of the superblock file.
func (dm *nodeDamage) superSpots() []spot {
	name := path.Join(dataDir, "super")
	size, _ := dm.n.fs.SizeOf(name) // 0 if the file is missing
	var list []spot
	for off := int64(0); off < size; off += 4096 {
		list = append(list, spot{name, off, min(4096, size-off)})
	}
	return list
}

// proven returns a copy of the disk without its unsynced writes, the result of verifying that copy's WAL, and whether
// the WAL is intact.
func (n *Node) proven() (*disk.Mem, wal.Report, bool) {
	fs := n.fs.Clone() // reading a copy triggers no faults
	fs.Kill()
	fs = fs.Crash(n.w.diskDraw.Rand, disk.CrashOptions{DropAll: true})
	report, err := wal.Verify(fs, dataDir)
	return fs, report, err == nil && report.OK()
}

// batches lists the batches that are proven durable and have a spot of the class, oldest first. It also returns the
// log's first index.
func (dm *nodeDamage) batches(class string) (list []wal.BatchRow, first raft.Index) {
	fs, report, ok := dm.n.proven()
	if !ok {
		return nil, 0
	}
	err := wal.Cat(fs, dataDir, func(r wal.BatchRow) error {
		end := wal.Pos{Seq: r.At.Seq, Block: r.At.Block + uint32(r.Bytes/4096)}
		if _, ok := batchSpot(class, &r); ok && !r.Gap && !report.Proven.Before(end) {
			list = append(list, r)
		}
		return nil
	})
	if err != nil {
		return nil, 0
	}
	return list, report.First.Index
}

func (dm *nodeDamage) logSpots(class string) (list []spot) {
	batches, _ := dm.batches(class)
	for i := range batches {
		s, _ := batchSpot(class, &batches[i])
		list = append(list, s)
	}
	return slices.Compact(list) // the batches of a segment share its header
}

// batchSpot locates the bytes of a class in a batch. wal/batch.go shows the layout.
func batchSpot(class string, r *wal.BatchRow) (spot, bool) {
	const headerBytes, rowBytes = 128, 28
	s := spot{file: segmentFile(r.At.Seq), off: r.At.Offset()}
	table := int64(len(r.Entries)) * rowBytes
	switch {
	case class == "header", class == "mark" && r.Kind == wal.KindMark, class == "open" && r.Kind == wal.KindOpen:
		s.size = headerBytes
	case class == "segment":
		s.off, s.size = 0, 48
	case class == "trailer":
		s.off, s.size = s.off+r.Bytes-headerBytes, headerBytes
	case class == "table" && table > 0:
		s.off, s.size = s.off+headerBytes, table+4
	case class == "payload" && table > 0:
		s.off += headerBytes + table + 4
		for _, e := range r.Entries {
			s.size += int64(e.Bytes)
		}
	}
	return s, s.size > 0
}

func segmentFile(seq uint64) string { return path.Join(dataDir, fmt.Sprintf("%016x.wal", seq)) }

// snapshotSpots returns spots in the newest snapshot, or for the class "temp" in an unfinished file.
func (dm *nodeDamage) snapshotSpots(class string) []spot {
	n := dm.n
	name := n.newestSnapshot()
	if class == "temp" {
		name = n.unfinished()
	}
	size, err := n.fs.SizeOf(name)
	if err != nil || size == 0 {
		return nil
	}
	switch class {
	case "snapheader":
		return []spot{{name, 0, min(64, size)}}
	case "snapfooter":
		tail := min(64, size)
		return []spot{{name, size - tail, tail}}
	default:
		return []spot{{name, 0, size}}
	}
}

// names lists a directory without triggering faults.
func (n *Node) names(dir string) []string {
	list, err := n.fs.Clone().List(dir)
	if err != nil {
		return nil
	}
	return list
}

func (n *Node) newestSnapshot() string { return n.lastNamed(snapDir, ".snap") }

func (n *Node) unfinished() string {
	for _, suffix := range []string{".part", ".tmp"} {
		if name := n.lastNamed(snapDir, suffix); name != "" {
			return name
		}
	}
	return n.lastNamed(dataDir, ".spare")
}

func (n *Node) lastNamed(dir, suffix string) string {
	names := n.names(dir)
	slices.Reverse(names)
	for _, name := range names {
		if strings.HasSuffix(name, suffix) {
			return path.Join(dir, name)
		}
	}
	return ""
}
