package unit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// corruption recovers a log that has lost durable data.
func (f *logFiles) corruption(situation string) *wal.CorruptError {
	_, corrupt := f.reopen()
	forbid(corrupt == nil, "%s, and recovery reported no corruption, so the member silently loses data that it has acknowledged", situation)
	return corrupt
}

// repairable recovers a log that has lost exactly these entries.
func (f *logFiles) repairable(situation string, lost ...raft.Index) *wal.CorruptError {
	corrupt := f.corruption(situation)
	require(corrupt.Repairable(), "%s, and recovery could not identify the lost entries, so the member can't repair its log from its peers", situation)
	var named []raft.Index
	for _, fault := range corrupt.Faults {
		for i := fault.First; i <= fault.Last; i++ {
			named = append(named, i)
		}
	}
	require(slices.Equal(named, lost), "%s, and recovery named the entries %v as lost instead of %v, so the member fetches the wrong entries from its peers", situation, named, lost)
	return corrupt
}

// endsAt recovers a log whose entries after last were never acknowledged.
func (f *logFiles) endsAt(situation string, last raft.Index) *wal.Recovered {
	recovered, _ := f.reopen()
	require(recovered != nil, "%s, and recovery reported corruption, so a member can't restart after an ordinary power loss", situation)
	forbid(recovered.Last < last, "%s, and recovery also discarded earlier entries, which were acknowledged", situation)
	forbid(recovered.Last > last, "%s, and recovery kept entries after the last intact one, so the member uses data that was never written", situation)
	return recovered
}

// torn is like endsAt, and also requires a report of the discarded write.
func (f *logFiles) torn(situation string, last raft.Index) *wal.Torn {
	recovered := f.endsAt(situation, last)
	require(recovered.Torn != nil, "%s, and recovery did not report the torn tail, so the operator can't tell that a write was discarded", situation)
	return recovered.Torn
}

func (b batch) requireProblem(situation string) wal.BatchRow {
	row := b.scanned()
	require(row.Problem != "", "%s, and its scannedBatch has no problem, so the WAL tools show the batch as intact", situation)
	return row
}

// unprovenBatch recovers an intact batch of several blocks. The next segment links to the position before that batch.
func unprovenBatch() {
	f := newLogFiles(wal.SyncGroup)
	f.appendBatch(2 * blockBytes)
	f.restart()
	forbid(!bytes.Contains(f.read(f.newestSegment()), entryData(1, 2*blockBytes)),
		"recovery did not capture the base before the newest batch, so the new segment lacks that batch and the next restart loses an acknowledged write")
}

const healthyDisk = "recovery reported damage in an intact WAL, so the operator suspects a healthy disk"

// intactLog has a short segment before a longer one.
func intactLog() {
	f := newLogFiles(wal.SyncGroup)
	first := f.appendBatch(entryBytes)
	for _, count := range []int{12, 2, 0} {
		require(len(f.restart().Damage) == 0, healthyDisk)
		if count > 0 {
			f.appendBatches(count)
		}
		if count == 12 {
			f.checkpoint()
		}
	}
	require(f.restart().Torn == nil, "recovery reported a torn tail in an intact WAL, so the operator believes that a write was discarded")
	require(first.scanned().Problem == "", "the scannedBatch of an intact batch has a problem, so the WAL tools show a healthy disk as damaged")
}

func tornBatch() {
	f := newLogFiles(wal.SyncGroup)
	f.appendBatches(3)[2].flipData(0)
	f.torn("the payload of the newest batch was torn", 2)

	f = newLogFiles(wal.SyncGroup)
	b := f.appendBatches(3)[2]
	b.flipData(0)
	b.change(func(c []byte) { c[headerCRCOffset] ^= 1 })
	f.torn("the header and the payload of the newest batch were torn", 2)
}

func reorderedWrites() {
	for _, tear := range []func(batch){batch.zero, func(b batch) { b.flipData(0) }} {
		f := newLogFiles(wal.SyncNone)
		batches := f.appendBatches(5)
		tear(batches[1])
		batches[3].flipData(0)
		torn := f.torn("a power loss tore an unsynced batch and kept two later ones", 1)
		require(torn.Batches == 2, "recovery discarded 2 intact batches after a torn one, but reported %d, so the operator is misinformed", torn.Batches)
	}
}

// staleBatch replaces an unsynced batch with an intact batch from another history, which does not continue the log.
func staleBatch() {
	f, other := newLogFiles(wal.SyncNone), newLogFiles(wal.SyncNone)
	other.appendBatch(2 * entryBytes)
	stale := other.appendBatch(entryBytes)
	f.appendBatches(2)[1].change(func(c []byte) { copy(c[:blockBytes], other.read(stale.file)[stale.offset:]) })
	torn := f.torn("the newest batch was intact, but unsynced and did not continue the log", 1)
	require(torn.Batches == 1, "recovery discarded 1 intact batch that did not continue the log, but reported %d, so the operator is misinformed", torn.Batches)
}

func unreadableTail() {
	f := newLogFiles(wal.SyncGroup)
	f.options.FS = badBlock{f.disk, int64(f.appendBatch(2*blockBytes).offset + blockBytes)}
	f.corruption("the disk failed to read the newest batch, for which stopAtTornTail returns an error")
}

func damagedEntries() {
	f := newLogFiles(wal.SyncGroup)
	damaged := f.appendBatch(entryBytes, entryBytes, entryBytes)
	damaged.flipData(entryBytes)
	f.appendBatches(4)[1].change(func(c []byte) { c[headerBytes] ^= 1 })
	f.repairable("bits flipped in entry 2 and in the identity table of entry 5, both synced", 2, 5)
	damaged.requireProblem("a batch fails its payload's CRC")
}

// damagedProof leaves the header, or the trailer, of a torn batch as the only proof of the batch before it.
func damagedProof() {
	for _, tear := range []func(batch){func(b batch) { b.flipData(0) }, func(b batch) { b.change(func(c []byte) { clear(c[:512]) }) }} {
		f := newLogFiles(wal.SyncGroup)
		batches := f.appendBatches(3)
		batches[1].flipData(0)
		tear(batches[2])
		f.repairable("a bit flipped in entry 2, which only the header of a torn batch proves durable", 2)
	}
}

func provenByMark() {
	f := newLogFiles(wal.SyncGroup)
	b := f.appendBatches(2)[1]
	must(f.log.Idle())
	b.flipData(0)
	f.repairable("a bit flipped in entry 2, which only a batch without entries proves durable", 2)
}

func lostBatch() {
	for _, count := range []int{3, 5} {
		f := newLogFiles(wal.SyncGroup)
		f.appendBatches(count)[1].zero()
		f.repairable("the batch with entry 2 was erased after the next batch had proved it durable", 2)
	}
}

func damagedHeaderAndPayload() {
	f := newLogFiles(wal.SyncGroup)
	b := f.appendBatches(3)[1]
	b.flipData(0)
	b.change(func(c []byte) { c[headerCRCOffset] ^= 1 })
	const situation = "bits flipped in the header and the payload of the synced batch with entry 2"
	b.requireLocated(situation, f.repairable(situation, 2), b.offset)
}

func damagedHeader() {
	for position := range 3 {
		damagedHeaderAt(position)
	}
}

func damagedHeaderAt(position int) {
	f := newLogFiles(wal.SyncGroup)
	b := f.appendBatches(3)[position]
	b.change(func(c []byte) { c[headerCRCOffset] ^= 1 })
	const situation = "a batch has a damaged header, but an intact trailer and payload"
	b.requireProblem(situation)
	recovered, _ := f.reopen()
	require(recovered != nil, situation+", and recovery reported corruption, so the member needs a repair although it has lost nothing")
	forbid(recovered.Last < 3, situation+", and recovery discarded acknowledged entries")
	require(len(recovered.Damage) == 1, situation+", and recovery did not report the damage once, so the operator doesn't learn of a failing disk")
}

// gapAcrossProof erases a range that begins before the proven position and ends after it. The range ends with free
// space, or with an unsynced batch.
func gapAcrossProof() {
	f := newLogFiles(wal.SyncGroup)
	newest := f.appendBatches(2)[1]
	f.checkpoint()
	newest.zero()
	f.corruption("the newest batch was erased after the superblock had proved it durable")

	f = newLogFiles(wal.SyncNone)
	vote := f.appendBatch(entryBytes).next()
	f.vote(2)
	for _, e := range []raft.Entry{logEntry(2, 2), logEntry(3, 2)} {
		f.write(&raft.Persist{HardState: raft.HardState{Term: 2, Vote: 3}, Entries: []raft.Entry{e}})
	}
	vote.zero()
	vote.next().zero()
	_, corrupt := f.reopen()
	forbid(corrupt == nil, "a vote that a later header proves durable was erased with the unsynced batch after it, and recovery reported no corruption, so the member can vote twice in one term")
}

// batchAfterProvenGap erases a mark. No entry is lost, so the log opens, and nothing else reveals a discarded batch.
func batchAfterProvenGap() {
	f := newLogFiles(wal.SyncGroup)
	mark := f.appendBatch(entryBytes).next()
	must(f.log.Idle())
	f.checkpoint()
	f.appendBatch(entryBytes)
	mark.zero()
	const situation = "a batch without entries was erased before the newest batch, which is intact and proves it durable"
	recovered, _ := f.reopen()
	require(recovered != nil, situation+", and recovery reported corruption, so the member needs a repair although it has lost nothing")
	forbid(recovered.Last < 2, situation+", and recovery discarded the newest batch, so an acknowledged write is lost")
}

// overwrittenGap erases entries 2 and 3, of different terms. Only the batch that later overwrote entry 3 records the
// term of entry 2. That batch is intact and follows an intact mark, but does not continue the log as recovery knows it.
func overwrittenGap() {
	f := newLogFiles(wal.SyncGroup)
	f.write(&raft.Persist{HardState: raft.HardState{Term: 1, Commit: 1}, Entries: []raft.Entry{logEntry(1, 1)}})
	lost := f.write(&raft.Persist{HardState: raft.HardState{Term: 3, Commit: 1}, Entries: []raft.Entry{logEntry(2, 2), logEntry(3, 3)}})
	f.write(&raft.Persist{HardState: raft.HardState{Term: 4, Commit: 1}, Truncate: 3, Entries: []raft.Entry{logEntry(3, 4)}})
	lost.zero()
	const situation = "entry 2 of term 2 was erased, and only a later batch that does not continue the log records its term"
	f.repairable(situation, 2)
	mend, err := wal.OpenRepair(f.options)
	must(err)
	defer func() { must(mend.Close()) }()
	forbid(mend.Put([]raft.Entry{logEntry(2, 1)}) > 0, situation+", and the repair accepted a peer's entry of term 1 in its place, so an acknowledged write is replaced")
}

// twoSegments returns a log with entries 1 to 4 in its first segment. The second segment has entry 5, and repeats entry 4.
func twoSegments() (*logFiles, []batch) {
	f := newLogFiles(wal.SyncGroup)
	batches := f.appendBatches(4)
	f.restart()
	f.appendBatches(1)
	return f, batches
}

func (b batch) requireLocated(situation string, corrupt *wal.CorruptError, offset int) {
	d := corrupt.Damage
	require(len(d) == 1 && d[0].File == b.file && d[0].Offset == int64(offset), "%s, and recovery did not report exactly that place as damaged, so the operator examines the wrong data", situation)
}

func truncatedSegment() {
	for kept := range 3 {
		f, batches := twoSegments()
		b, lost := batches[kept], []raft.Index{1, 2, 3}[kept:]
		b.truncate(0)
		situation := fmt.Sprint("an older segment was truncated before the batch with entry ", lost[0])
		corrupt := f.repairable(situation, lost...)
		b.requireLocated(situation, corrupt, b.offset)
		require(!strings.Contains(corrupt.Damage[0].What, "not contiguous"), "%s, and the missing blocks have no problem, so the operator gets a false description of the damage", situation)
		requireMissing(situation, corrupt, len(lost))
	}
}

// requireMissing checks the size of the last damaged range.
func requireMissing(situation string, corrupt *wal.CorruptError, blocks int) {
	d := corrupt.Damage
	require(len(d) > 0 && d[len(d)-1].Bytes == int64(blocks*blockBytes), "%s, and recovery did not report exactly the %d missing durable bytes, so the operator misjudges the damage", situation, blocks*blockBytes)
}

// truncatedBatch cuts a batch inside its payload, and between its payload and its trailer.
func truncatedBatch() {
	for _, size := range []int{blockBytes, blockBytes - 2*headerBytes} {
		f := newLogFiles(wal.SyncGroup)
		b := f.appendBatch(size)
		b.truncate(1)
		const situation = "a file ends inside a batch"
		row := b.requireProblem(situation)
		require(row.Bytes == blockBytes, situation+", and the scannedBatch extends beyond the file, so recovery misses the truncation")
		require(len(row.Entries) == 1, situation+", and the scannedBatch lacks the rows of its intact table, so recovery can't identify the entries to repair")
	}
}

// damagedSegmentEnd ends the durable part of an older segment with a batch of one block, or of several.
func damagedSegmentEnd() {
	for _, size := range []int{entryBytes, 2 * blockBytes} {
		f := newLogFiles(wal.SyncGroup)
		b := f.appendBatch(size)
		f.appendBatches(1)
		f.restart()
		require(len(f.restart().Damage) == 0, healthyDisk)
		f.appendBatches(1)
		b.flipData(0)
		const situation = "a bit flipped in entry 1, the last durable batch of an older segment"
		b.requireLocated(situation, f.repairable(situation, 1), b.offset)
	}
}

func deletedSegment() {
	f, batches := twoSegments()
	f.remove(batches[0].file)
	const situation = "an older segment was deleted"
	batches[0].requireLocated(situation, f.repairable(situation, 1, 2, 3), blockBytes)
}

func deletedVote() {
	f := newLogFiles(wal.SyncGroup)
	f.appendBatches(1)
	f.checkpoint()
	f.restart()
	f.vote(2)
	f.remove(f.newestSegment())
	f.corruption("the newest segment, with a vote and no entry, was deleted")
}

// truncatedVote also damages the segment's header, which records the file's size and would reveal the truncation.
func truncatedVote() {
	f := newLogFiles(wal.SyncGroup)
	b := f.appendBatch(entryBytes)
	f.vote(2)
	f.checkpoint()
	f.vote(3)
	b.truncate(1)
	batch{files: f, file: b.file}.zero()
	_, corrupt := f.reopen()
	forbid(corrupt == nil, "the newest segment lost its header and its end, with a vote and no entry, and recovery reported no corruption, so the member can vote twice in one term")
	requireMissing("the newest segment lost a vote and its mark", corrupt, 2)
}

func invalidTable() {
	f := newLogFiles(wal.SyncGroup)
	b := f.appendBatches(2)[1]
	b.forge(entryBytes, func(payload []byte) { payload[0] ^= 1 })
	const situation = "the newest batch has a correct payload CRC, but an identity table that does not decode"
	b.requireProblem(situation)
	f.torn(situation, 1)
}

// invalidEntry makes the first of two entries a configuration that does not decode, in an intact and in a damaged batch.
func invalidEntry() {
	for _, damaged := range []bool{false, true} {
		f := newLogFiles(wal.SyncGroup)
		b := f.appendBatch(entryBytes, entryBytes)
		f.checkpoint()
		b.forge(2*entryBytes, func(payload []byte) {
			payload[rowTypeOffset] = byte(raft.EntryConfig)
			binary.LittleEndian.PutUint32(payload[rowCRCOffset:], raft.EntryCRC(raft.Entry{Index: 1, Term: 1, Type: raft.EntryConfig, Data: entryData(1, entryBytes)}))
			binary.LittleEndian.PutUint32(payload[2*rowBytes:], crc32.Checksum(payload[:2*rowBytes], castagnoli))
		})
		if damaged {
			b.flipData(entryBytes)
		}
		f.corruption("a durable batch has an invalid entry, for which applyIntact and applyCorrupt return an error")
	}
}
