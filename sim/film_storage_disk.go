package sim

import (
	"bytes"
	"errors"
	"reflect"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// diskLook is a member's disk from one moment on.
type diskLook struct {
	lookSpan
	// Off: the machine has no power, and so no page cache.
	Off bool `json:"off,omitempty"`
	// The counters start at Since, the first view statement. Writes are the client writes that
	// have become durable; -1 if the WAL no longer has all of them.
	Since int64 `json:"since"`
	syncCount
	Writes int `json:"writes"`
	// Batches are the newest and the damaged batches, in the order of the WAL.
	Batches []int      `json:"batches"`
	Files   []dataFile `json:"files"`
	// Recovery is the result that a recovery would have if all unsynced writes were lost.
	Recovery filmedRecovery `json:"recovery"`
}

type filmedRecovery struct {
	// Verdict is clean, torn, corrupt, unreadable, or none for a disk without a WAL.
	Verdict string `json:"verdict"`
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
	// Lost are the corrupt entries, as ranges.
	Lost [][2]uint64 `json:"lost,omitempty"`
}

// walPlace is the position at which a batch starts.
type walPlace struct {
	Segment uint64 `json:"segment"`
	Offset  int64  `json:"offset"`
}

func placeOf(p wal.Pos) walPlace { return walPlace{p.Seq, p.Offset()} }

// filmedBatch is a batch in one state.
type filmedBatch struct {
	walPlace
	batchContent
	State   batchState `json:"state"`
	Problem string     `json:"problem,omitempty"` // in the decoder's words
	// CRC is the payload's checksum in the header or trailer; Computed is that of the bytes found.
	// Both are absent if neither header nor trailer is readable.
	CRC      *uint32 `json:"crc,omitempty"`
	Computed *uint32 `json:"computed,omitempty"`
	// The sectors in the page cache, on the disk, and as the member wrote them (if that was seen).
	Cache   []int `json:"cache"`
	Disk    []int `json:"disk"`
	Written []int `json:"written,omitempty"`
	// Pick is N+1 for the action "rot payload pick N"; 0 if that action can't reach the batch.
	Pick int `json:"pick,omitempty"`
}

// batchContent describes the content of a batch.
type batchContent struct {
	Kind  string `json:"kind"`
	Bytes int64  `json:"bytes"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Data and Payload are the offsets at which the entries' data starts and ends, in bytes after the header.
	Data    int64 `json:"data"`
	Payload int64 `json:"payload"`
	// Synced is the position up to which the WAL was synced when the batch was written.
	Synced walPlace `json:"synced"`
	// Writes counts the commands; Texts names the first few.
	Writes int      `json:"writes"`
	Texts  []string `json:"texts,omitempty"`
}

// filmedSector is a sector without its leading and trailing zeros.
type filmedSector struct {
	At    int    `json:"at,omitempty"`
	Bytes []byte `json:"bytes,omitempty"`
}

// filmedPlace is the camera's record of the batch at one position.
type filmedPlace struct {
	last int // index in Batches
	era  diskEra
	// row, content and written describe the batch as it was written; written is nil if the
	// camera never saw the batch intact.
	row     wal.BatchRow
	content batchContent
	written []int
}

// How much of a WAL is filmed.
const (
	filmedBatchesMax = 16
	filmedSectorsMax = 32 // of one batch; the last sector is always filmed
	filmedTextsMax   = 8
)

func (c *storageCamera) diskLook(n *Node, m *filmedMember) *diskLook {
	im := n.image()
	l := &diskLook{Off: im.version.off, Since: c.w.scenario.viewedAt, syncCount: n.syncsSinceView(), Writes: n.writesSinceView(), Files: im.files(), Recovery: im.filmedRecovery()}
	picks, damaged := 0, 0
	for i := range im.batches {
		b, pick := &im.batches[i], 0
		if _, ok := batchSpot("payload", &b.BatchRow); ok && b.At.Before(im.recovery.Proven) && im.recovery.OK() {
			picks++
			pick = picks
		}
		if b.state != batchProven {
			damaged++
		}
		if i >= len(im.batches)-filmedBatchesMax || b.state != batchProven && damaged <= filmedBatchesMax {
			l.Batches = append(l.Batches, c.batch(im, m, b, pick))
		}
	}
	if len(im.batches) > 0 {
		for lost := im.lostAfter(m, &im.batches[len(im.batches)-1]); lost != nil; lost = im.lostAfter(m, lost) {
			l.Batches = append(l.Batches, c.batch(im, m, lost, 0))
		}
	}
	return l
}

// lostAfter returns a gap for a batch that was written behind the last readable batch. The
// decoder takes such a place for free space.
func (im *diskImage) lostAfter(m *filmedMember, last *imagedBatch) *imagedBatch {
	p := m.places[walPlace{last.At.Seq, last.At.Offset() + last.Bytes}]
	if p == nil || p.written == nil {
		return nil
	}
	b := &imagedBatch{wal.BatchRow{At: p.row.At, Bytes: p.row.Bytes, Gap: true}, batchAbsent}
	if b.At.Before(im.recovery.Proven) {
		b.state = batchCorrupt
	}
	return b
}

// batch returns the index of a batch in the film.
func (c *storageCamera) batch(im *diskImage, m *filmedMember, b *imagedBatch, pick int) int {
	p := m.places[placeOf(b.At)]
	if p != nil && p.era == im.version.diskEra && b.state == batchProven && c.Batches[p.last].State == batchProven && c.Batches[p.last].Pick == pick {
		return p.last
	}
	cached := batchBytes(im.cache, &b.BatchRow)
	f := filmedBatch{walPlace: placeOf(b.At), State: b.state, Problem: b.Problem, Pick: pick, Cache: c.sectorsOf(cached)}
	f.Disk = f.Cache
	if b.state == batchDirty || b.state == batchUnwritten {
		f.Disk = c.sectorsOf(batchBytes(im.durable, &b.BatchRow))
	}
	if !b.Gap {
		stored, computed := b.PayloadCRC, b.ComputedCRC
		f.CRC, f.Computed = &stored, &computed
	}
	if p == nil || !b.Gap && b.PayloadCRC != p.row.PayloadCRC || b.Bytes != p.row.Bytes {
		p = &filmedPlace{last: -1, row: b.BatchRow, content: contentOf(&b.BatchRow, cached)}
		if b.Problem == "" && !b.Gap {
			p.written = f.Cache
		}
		m.places[f.walPlace] = p
	}
	f.batchContent, f.Written, p.era = p.content, p.written, im.version.diskEra
	if p.last < 0 || !reflect.DeepEqual(&f, &c.Batches[p.last]) {
		p.last, c.Batches = len(c.Batches), append(c.Batches, f)
	}
	return p.last
}

// sectorsOf returns the indexes of a batch's sectors in the film.
func (c *storageCamera) sectorsOf(data []byte) []int {
	var zeros [sectorBytes]byte
	count := len(data) / sectorBytes
	list := make([]int, min(count, filmedSectorsMax))
	for i := range list {
		at := i * sectorBytes
		if i == len(list)-1 {
			at = len(data) - sectorBytes
		}
		sector := data[at : at+sectorBytes]
		if bytes.Equal(sector, zeros[:]) {
			continue
		}
		if list[i] = c.sectors[string(sector)]; list[i] == 0 {
			list[i], c.sectors[string(sector)] = len(c.Sectors), len(c.Sectors)
			rest := bytes.TrimLeft(sector, "\x00")
			c.Sectors = append(c.Sectors, filmedSector{sectorBytes - len(rest), slices.Clone(bytes.TrimRight(rest, "\x00"))})
		}
	}
	return list
}

func contentOf(row *wal.BatchRow, data []byte) batchContent {
	if row.Gap {
		return batchContent{Bytes: row.Bytes, First: 1}
	}
	c := batchContent{
		Kind: row.Kind.String(), Bytes: row.Bytes, First: uint64(row.Prev.Index) + 1, Last: uint64(row.Last.Index),
		Payload: row.PayloadBytes, Synced: placeOf(row.Synced),
	}
	if len(row.Entries) > 0 {
		c.Data = row.Entries[0].Offset - batchHeaderBytes
	}
	eachCommand(row, data, func(_ raft.Index, body []byte) {
		c.Writes++
		if len(c.Texts) < filmedTextsMax {
			c.Texts = append(c.Texts, commandText(body))
		}
	})
	return c
}

const batchHeaderBytes = 128

// eachCommand calls f for the commands in a batch's intact entries.
func eachCommand(row *wal.BatchRow, data []byte, f func(index raft.Index, body []byte)) {
	for _, e := range row.Entries {
		if e.Type != raft.EntryCommand || e.Damaged || e.Bytes == 0 {
			continue
		}
		for commands := state.OpenBatch(data[e.Offset:][:e.Bytes]); commands.Next(); {
			f(e.ID.Index, commands.Command.Body)
		}
	}
}

// commandText describes a command in a few words.
func commandText(encoded []byte) string {
	body, _ := state.DecodeBody(encoded) // an undecodable body gets the generic text
	if request, ok := requestOf(&op{body: body}); ok {
		return requestText(&request)
	}
	return "command"
}

func (im *diskImage) filmedRecovery() filmedRecovery {
	r := &im.recovery
	f := filmedRecovery{Verdict: "clean", First: uint64(r.First.Index), Last: uint64(r.Last.Index)}
	switch {
	case errors.Is(im.err, wal.ErrNew), errors.Is(im.err, disk.ErrNotExist):
		f.Verdict = "none"
	case im.err != nil:
		f.Verdict = "unreadable"
	case !r.OK():
		f.Verdict = "corrupt"
	case r.Torn != nil:
		f.Verdict = "torn"
	}
	for _, fault := range r.Faults {
		f.Lost = append(f.Lost, [2]uint64{uint64(fault.First), uint64(fault.Last)})
	}
	return f
}

// viewBase is a member's state at the first view statement, from which the WAL view counts.
type viewBase struct {
	syncCount
	last raft.Index
}

func (n *Node) syncsSinceView() syncCount {
	now, base := n.disk.wal.syncCount, n.disk.viewed
	return syncCount{now.Syncs - base.Syncs, now.Failed - base.Failed}
}

// writesSinceView counts the commands in the durable entries that the log has gained; -1 if some
// of these entries are no longer in the WAL.
func (n *Node) writesSinceView() (writes int) {
	im, base := n.image(), n.disk.viewed.last
	if len(im.batches) > 0 && im.batches[0].Prev.Index > base {
		return -1
	}
	end := im.recovery.Last.Index
	for _, b := range slices.Backward(im.batches) {
		if b.state != batchStored && b.state != batchProven || len(b.Entries) == 0 || b.Kind != wal.KindRepair && b.Last.Index <= base {
			continue
		}
		eachCommand(&b.BatchRow, readRange(im.cache, segmentFile(b.At.Seq), b.At.Offset(), min(b.Bytes, batchHeaderBytes+b.PayloadBytes)), func(index raft.Index, _ []byte) {
			if base < index && index <= end {
				writes++
			}
		})
		if b.Kind != wal.KindRepair { // a repair stands in for a corrupt batch, which is not counted
			end = min(end, b.Prev.Index) // older batches may hold entries that this one replaced
		}
	}
	return writes
}
