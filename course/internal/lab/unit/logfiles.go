package unit

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// The parts of the WAL's format (docs/reference/log-format.md) that the cases need to place their damage.
const (
	blockBytes  = 4096
	headerBytes = 128
	rowBytes    = 28

	headerCRCOffset  = 8
	payloadCRCOffset = 116
	rowCRCOffset     = 20
	rowTypeOffset    = 24
)

// logFiles is a WAL on a disk in memory.
type logFiles struct {
	disk    *vfs.Mem
	options wal.Options
	log     *wal.Log
	last    raft.Index
}

func newLogFiles(mode wal.SyncMode) *logFiles {
	var salt uint64
	f := &logFiles{disk: vfs.NewMem()}
	f.options = wal.Options{FS: f.disk, Dir: "wal", SegmentBytes: 32 * blockBytes, Policy: wal.Policy{Mode: mode}, Salt: func() uint64 { salt++; return salt }}
	must(wal.Create(f.options, wal.Identity{}, raft.SnapshotMeta{}))
	f.restart()
	must(f.log.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, MustSync: true}))
	return f
}

// entryData begins with a text that identifies the entry.
func entryData(index raft.Index, size int) []byte {
	return fmt.Appendf(nil, "%-*s", size, fmt.Sprintf("entry %d.", index))
}

// logEntry returns an entry whose data identifies its index and term.
func logEntry(index raft.Index, term raft.Term) raft.Entry {
	e := raft.Entry{Index: index, Term: term, Type: raft.EntryCommand, Data: fmt.Appendf(nil, "entry %d of term %d.", index, term)}
	e.CRC = raft.EntryCRC(e)
	return e
}

// appendBatch writes one batch with entries of term 1 and of these sizes, and returns its place.
func (f *logFiles) appendBatch(sizes ...int) batch {
	p := &raft.Persist{HardState: raft.HardState{Term: 1}, MustSync: true}
	for _, size := range sizes {
		f.last++
		p.Entries = append(p.Entries, raft.Entry{Index: f.last, Term: 1, Type: raft.EntryCommand, Data: entryData(f.last, size)})
	}
	return f.write(p)
}

// write appends a batch with entries, and returns its place. The data of the first entry must be unique in the segment.
func (f *logFiles) write(p *raft.Persist) batch {
	must(f.log.Append(p))
	name := f.newestSegment()
	data := bytes.Index(f.read(name), p.Entries[0].Data)
	return batch{files: f, file: name, offset: data / blockBytes * blockBytes, data: data}
}

// appendBatches writes batches of one block and one entry each.
func (f *logFiles) appendBatches(count int) (batches []batch) {
	for range count {
		batches = append(batches, f.appendBatch(entryBytes))
	}
	return batches
}

// vote writes a vote in a new term. Except under SyncNone, a mark follows the vote.
func (f *logFiles) vote(term raft.Term) {
	must(f.log.Append(&raft.Persist{HardState: raft.HardState{Term: term, Vote: 3}, MustSync: true}))
}

// checkpoint records in the superblock that all batches so far are durable.
func (f *logFiles) checkpoint() {
	f.log.Checkpoint()
	job := f.log.Job() // the superblock's job comes first; the next would preallocate a segment
	for !job.Step() {
	}
	must(f.log.Finish(job))
}

func (f *logFiles) newestSegment() (newest string) {
	names, err := f.disk.List(f.options.Dir)
	must(err)
	for _, name := range names {
		if strings.HasSuffix(name, ".wal") {
			newest = max(newest, name)
		}
	}
	return newest
}

func (f *logFiles) withFile(name string, use func(vfs.File) error) {
	file, err := f.disk.Open(path.Join(f.options.Dir, name))
	must(err)
	must(errors.Join(use(file), file.Close()))
}

func (f *logFiles) read(name string) (content []byte) {
	f.withFile(name, func(file vfs.File) error {
		size, err := file.Size()
		must(err)
		content = make([]byte, size)
		_, err = file.ReadAt(content, 0)
		return err
	})
	return content
}

func (f *logFiles) remove(name string) {
	f.disk.Kill()
	must(f.disk.Remove(path.Join(f.options.Dir, name)))
}

// reopen kills the process that uses the log, and recovers the log. It returns nil for one of the results.
func (f *logFiles) reopen() (*wal.Recovered, *wal.CorruptError) {
	f.disk.Kill()
	log, recovered, err := wal.Open(f.options)
	if corrupt := (*wal.CorruptError)(nil); errors.As(err, &corrupt) {
		return nil, corrupt
	}
	require(err == nil, "recovery failed with the unexpected error %q, so the member can't start", err)
	f.log = log
	return recovered, nil
}

// restart recovers an intact log, and so begins a new segment.
func (f *logFiles) restart() *wal.Recovered {
	recovered, _ := f.reopen()
	require(recovered != nil, "recovery reported an intact WAL as corrupt, so the member can't start")
	forbid(recovered.Last != f.last, "after a restart, an intact WAL with %d synced entries had %d entries, so acknowledged writes are lost", f.last, recovered.Last)
	return recovered
}

// batch is the place of a batch. The offsets are in the file.
type batch struct {
	files  *logFiles
	file   string
	offset int
	data   int // the offset of the first entry's data
}

// next returns the place after a batch of one block.
func (b batch) next() batch {
	return batch{files: b.files, file: b.file, offset: b.offset + blockBytes}
}

// change edits the file from the start of the batch.
func (b batch) change(edit func(content []byte)) {
	content := b.files.read(b.file)
	edit(content[b.offset:])
	b.files.withFile(b.file, func(file vfs.File) error {
		_, err := file.WriteAt(content, 0)
		return err
	})
}

// flipData corrupts the entries' data at an offset from its start.
func (b batch) flipData(offset int) { b.change(func(c []byte) { c[b.data-b.offset+offset] ^= 1 }) }

// zero erases a batch of one block.
func (b batch) zero() { b.change(func(c []byte) { clear(c[:blockBytes]) }) }

// truncate ends the file after so many blocks of the batch.
func (b batch) truncate(blocks int) {
	b.files.withFile(b.file, func(file vfs.File) error { return file.Truncate(int64(b.offset + blocks*blockBytes)) })
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// forge edits the payload of the log's last batch, which has one block, and corrects the checksums in its header.
func (b batch) forge(dataBytes int, edit func(payload []byte)) {
	b.change(func(c []byte) {
		payload := c[headerBytes : b.data-b.offset+dataBytes]
		edit(payload)
		binary.LittleEndian.PutUint32(c[payloadCRCOffset:], crc32.Checksum(payload, castagnoli))
		sum := crc32.Update(crc32.Checksum(c[:headerCRCOffset], castagnoli), castagnoli, c[headerCRCOffset+4:headerBytes])
		binary.LittleEndian.PutUint32(c[headerCRCOffset:], sum)
		copy(c[blockBytes-headerBytes:], c[:headerBytes])
	})
}

// scanned returns the batch as the solution's checkBatch describes it.
func (b batch) scanned() (found wal.BatchRow) {
	must(wal.Cat(b.files.disk, b.files.options.Dir, func(row wal.BatchRow) error {
		if fmt.Sprintf("%016x.wal", row.At.Seq) == b.file && row.At.Offset() == int64(b.offset) {
			found = row
		}
		return nil
	}))
	return found
}

// badBlock is a file system on which one block of every segment can't be read.
type badBlock struct {
	vfs.FS
	offset int64
}

type badBlockFile struct {
	vfs.File
	offset int64
}

func (fs badBlock) Open(name string) (vfs.File, error) {
	file, err := fs.FS.Open(name)
	if err != nil || !strings.HasSuffix(name, ".wal") {
		return file, err
	}
	return badBlockFile{file, fs.offset}, nil
}

func (f badBlockFile) ReadAt(p []byte, offset int64) (int, error) {
	if offset <= f.offset && f.offset < offset+int64(len(p)) {
		return 0, errors.New("input/output error")
	}
	return f.File.ReadAt(p, offset)
}
