package sim

import (
	"bytes"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// This file reads a member's disk for the film and for a scenario's expectations. It works on
// copies, so the member's disk sees no operation and no random number is drawn.

const sectorBytes = 512

// walActivity follows the operations on a machine's WAL. It outlives the process.
type walActivity struct {
	// cached and durable count the operations that may have changed those halves of a diskImage.
	cached, durable int
	syncCount
	// first is the oldest write that no sync has covered (zero: none); last is the newest write.
	first, last disk.Op
}

// syncCount counts the syncs of WAL segments.
type syncCount struct {
	Syncs  int `json:"syncs"`
	Failed int `json:"failed,omitempty"`
}

// note records a completed operation.
func (a *walActivity) note(op disk.Op, err error) {
	super := strings.HasSuffix(op.Name, "/super") // a new version shows when it is synced
	switch {
	case !op.Kind.Changes(), op.Kind != disk.OpRename && strings.HasSuffix(op.Name, ".new"):
		return
	case op.Kind == disk.OpSync, op.Kind == disk.OpSyncDir:
		a.durable++
		if super {
			a.cached++
		}
	case !super:
		a.cached++
	}
	switch {
	case !isLog(op) || errors.Is(err, disk.ErrStopped):
	case op.Kind == disk.OpWrite && err == nil:
		a.last = op
		if a.first.Name != op.Name {
			a.first = op
		}
	case op.Kind == disk.OpSync && err == nil:
		a.first = disk.Op{}
		a.Syncs++
	case op.Kind == disk.OpSync:
		a.first = disk.Op{}
		a.Failed++
	}
}

// unsynced reports whether a write at this place still waits for a sync.
func (a *walActivity) unsynced(file string, offset int64) bool {
	return file != "" && a.first.Name == file && offset >= a.first.Offset
}

// diskVersion differs whenever a member's diskImage may differ.
type diskVersion struct {
	diskEra
	cached, durable int
}

// diskEra differs whenever a disk may have changed without an operation.
type diskEra struct {
	fs      *disk.Mem
	actions int
	epoch   uint64
	off     bool
}

func (n *Node) diskVersion() diskVersion {
	return diskVersion{diskEra{n.fs, len(n.w.script), n.epoch, n.checker.lostPower && n.host == nil}, n.disk.wal.cached, n.disk.wal.durable}
}

// diskImage is a member's disk at one moment, as package wal decodes it.
type diskImage struct {
	version diskVersion
	// cache is the disk as a process reads it; durable is the data that certainly survives a power loss.
	cache, durable *disk.Mem
	batches        []imagedBatch
	// recovery is the result of a recovery of durable, unless err is set.
	recovery wal.Report
	err      error
}

// imagedBatch is a batch, or a place without a readable batch, in the page cache.
type imagedBatch struct {
	wal.BatchRow
	state batchState
}

// batchState is the durability or damage of a batch.
type batchState string

const (
	batchDirty     batchState = "dirty"     // in the page cache, and not synced yet
	batchUnwritten batchState = "unwritten" // its sync failed, and the page cache has marked it clean
	batchStored    batchState = "stored"    // intact on the disk
	batchProven    batchState = "proven"    // intact, and a later record says that it was synced
	batchTorn      batchState = "torn"      // damaged or behind a damaged batch, and not proven
	batchCorrupt   batchState = "corrupt"   // damaged, although proven
	batchAbsent    batchState = "absent"    // not readable in the page cache
)

// image reads the member's disk. It decodes only the half that has changed since the last call.
func (n *Node) image() *diskImage {
	version, old := n.diskVersion(), n.disk.image
	if old != nil && old.version == version {
		return old
	}
	same := old != nil && old.version.diskEra == version.diskEra
	im := &diskImage{version: version, cache: n.fs.Clone()}
	if same && old.version.durable == version.durable {
		im.durable, im.recovery, im.err = old.durable, old.recovery, old.err
	} else {
		im.durable = n.durableDisk()
		im.recovery, im.err = wal.Verify(im.durable, dataDir)
	}
	if same && old.version.cached == version.cached {
		im.batches = slices.Clone(old.batches)
	} else {
		_ = wal.Cat(im.cache, dataDir, func(row wal.BatchRow) error { // Verify has reported an unreadable WAL
			im.batches = append(im.batches, imagedBatch{BatchRow: row})
			return nil
		})
	}
	for i := range im.batches {
		im.batches[i].state = im.stateOf(&im.batches[i].BatchRow, &n.disk.wal)
	}
	n.disk.image = im
	return im
}

func (im *diskImage) stateOf(row *wal.BatchRow, a *walActivity) batchState {
	switch state := im.judge(row); {
	case state == batchProven && a.Failed == 0, bytes.Equal(batchBytes(im.cache, row), batchBytes(im.durable, row)):
		return state
	case a.unsynced(segmentFile(row.At.Seq), row.At.Offset()):
		return batchDirty
	}
	return batchUnwritten
}

// durableDisk returns a copy of the disk without its unsynced changes.
func (n *Node) durableDisk() *disk.Mem {
	return n.fs.Crash(nil, disk.CrashOptions{DropAll: true}) // DropAll leaves nothing to chance
}

// judge gives recovery's verdict on a batch that is the same on the disk as in the page cache.
func (im *diskImage) judge(row *wal.BatchRow) batchState {
	damaged := row.Gap || row.PayloadCRC != row.ComputedCRC
	proven, torn := row.At.Before(im.recovery.Proven), im.recovery.Torn
	switch {
	case proven && damaged:
		return batchCorrupt
	case proven:
		return batchProven
	case damaged, torn != nil && torn.File == path.Base(segmentFile(row.At.Seq)) && row.At.Offset() >= torn.Offset:
		return batchTorn
	}
	return batchStored
}

// holding returns the newest batch that has one of these entries, or nil.
func (im *diskImage) holding(ids []raft.EntryID) *imagedBatch {
	for i := len(im.batches) - 1; i >= 0; i-- {
		b := &im.batches[i]
		for _, id := range ids {
			if b.Prev.Index < id.Index && id.Index <= b.Last.Index && b.Prev.Term <= id.Term && id.Term <= b.Last.Term &&
				(len(b.Entries) == 0 || b.Entries[id.Index-b.Prev.Index-1].ID == id) {
				return b
			}
		}
	}
	return nil
}

func batchBytes(fs *disk.Mem, row *wal.BatchRow) []byte {
	return readRange(fs, segmentFile(row.At.Seq), row.At.Offset(), row.Bytes)
}

// readRange reads a part of a file; a part that isn't there reads as zeros.
func readRange(fs *disk.Mem, file string, offset, size int64) []byte {
	b, err := fs.Peek(file, offset, size)
	if err != nil {
		return make([]byte, size)
	}
	return b
}

// segmentSpan is the range of entries in one segment; First > Last if it has none.
type segmentSpan struct {
	seq         uint64
	first, last raft.Index
}

// segments lists the segments of the log, oldest first.
func (im *diskImage) segments() (list []segmentSpan) {
	for i := range im.batches {
		b := &im.batches[i]
		if b.Gap || b.Kind == wal.KindRepair {
			continue
		}
		if len(list) == 0 || list[len(list)-1].seq != b.At.Seq {
			list = append(list, segmentSpan{seq: b.At.Seq, first: b.Prev.Index + 1})
		}
		s := &list[len(list)-1]
		s.first, s.last = min(s.first, b.Prev.Index+1), b.Last.Index
	}
	return list
}
