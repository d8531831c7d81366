package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Source supplies the state to be saved, as records that are grouped into named sections. A Source
// can't return an error, so it should read from memory. The state must not change until the Writer is done.
type Source interface {
	// Next returns the next record and the name of its section, or ok == false after the last record.
	// Next may build the record in buf[:0]; the record must stay valid until the next call.
	//
	// A section name has 1 to SectionNameMax bytes and no NUL byte, and the records of a section
	// must be consecutive. A snapshot has at most 64 sections. Writer.Step panics if a rule is broken.
	Next(buf []byte) (section string, record []byte, ok bool)
}

// Content is the input for a new snapshot.
type Content struct {
	Meta raft.SnapshotMeta
	// StateHash is an optional hash of the state. It is stored in the footer, so that the caller can
	// compare Reader.StateHash with the hash of the loaded state.
	StateHash uint64
	Source    Source
}

// syncBytes is the number of bytes written between syncs. A single sync of the whole file would delay the
// WAL's syncs on the same disk.
const syncBytes = 4 << 20

// Writer writes one snapshot incrementally. Each Step does a bounded amount of work, one block or one
// file system operation, so that a worker can interleave it with other work and a simulator can crash
// between any two steps.
//
// The Writer writes the blocks and the footer to a temporary file, syncs the file, renames it, and syncs
// the directory. A file whose name ends in ".snap" is therefore always complete.
type Writer struct {
	dir     *Dir
	content Content
	path    string // final path of the file

	next       func() error // the next step, or nil if there is none
	err        error        // the first error, which every later Step returns
	file       vfs.File
	*workspace // compressor and buffers, borrowed from a pool until the Writer is done

	offset   int64
	unsynced int64
	hash     uint64 // hash of the header or block written last
	footer   footer

	consumed   int    // number of bytes of workspace.raw that were already written
	section    string // the current section, or "" before the first record
	held       heldRecord
	sourceDone bool // the Source has no more records
	filling    bool // set during fill, and afterwards if fill has panicked

	renamed bool
	number  uint64 // the Writer's number in Dir.writers, or 0 before the first step
}

// Benches is a pool of compressors and buffers. Writers that run on the same goroutine may share a
// pool, even if they write to different directories.
type Benches struct{ idle []*workspace }

// workspace is a Writer's compressor and buffers. Workspaces are pooled, because creating a compressor costs
// more than writing a small snapshot. A snapshot's bytes don't depend on the workspace's earlier use.
type workspace struct {
	compressor
	raw     []byte // length-prefixed records of the current section
	scratch []byte
	out     []byte // a block: header and frame
}

// get returns an idle workspace, or a new one if all are in use.
func (s *Benches) get() *workspace {
	last := len(s.idle) - 1
	if last < 0 {
		return &workspace{compressor: compressor{encoder: newEncoder()}}
	}
	b := s.idle[last]
	s.idle = s.idle[:last]
	b.raw, b.samples = b.raw[:0], 0
	return b
}

func (s *Benches) put(b *workspace) { s.idle = append(s.idle, b) }

// heldRecord is the first record of the next section. It is read from the Source while the current section's
// last block is being filled, and held until that block is written.
type heldRecord struct {
	section string
	record  []byte
	ok      bool
}

// Create returns a Writer for a new snapshot. Nothing is written until the first call of Step.
// Create panics if c.Source is nil.
//
// A Writer never completes a snapshot that d can't load. Step fails with [raft.ErrMalformed] if c.Meta fails
// [raft.SnapshotMeta.Check], and with [ErrTooLarge] if the snapshot exceeds a limit in [Options]. Step also fails after
// an earlier Step has panicked, and once another Writer of d has started the same snapshot.
func (d *Dir) Create(c Content) *Writer {
	if c.Source == nil {
		panic("snapshot: Create requires a non-nil Content.Source")
	}
	w := &Writer{dir: d, content: c, path: d.path(snapName(c.Meta.Last))}
	w.footer.stateHash = c.StateHash
	w.next = w.open
	return w
}

// Step does the next unit of work. When it returns done, the snapshot is durable. After an error, Step
// tries to delete the temporary file, and every later call returns the same error.
func (w *Writer) Step() (done bool, err error) {
	if w.err != nil || w.next == nil {
		return w.err == nil, w.err
	}
	if w.superseded() {
		w.fail(errSuperseded)
		return false, w.err
	}
	if err := w.next(); err != nil {
		w.fail(err)
		return false, w.err
	}
	return w.next == nil, nil
}

// Info describes the snapshot. Size is the number of bytes written so far.
func (w *Writer) Info() Info { return Info{Last: w.content.Meta.Last, Size: w.offset} }

// Renamed reports whether the Writer has tried to give the file its final name. Abort does not delete a file
// that has its final name.
func (w *Writer) Renamed() bool { return w.renamed }

// Abort stops the Writer and deletes its temporary file.
func (w *Writer) Abort() {
	if w.next != nil && w.err == nil {
		w.fail(errAborted)
	}
}

var (
	errAborted    = errors.New("aborted")
	errSuperseded = errors.New("another Writer has started the same snapshot; use one Writer at a time")
	errPanicked   = errors.New("an earlier Step panicked, so a record may be missing; correct the Source and create a new Writer")
)

// superseded reports whether a later Writer has replaced this Writer's temporary file.
func (w *Writer) superseded() bool {
	return w.number != 0 && !w.renamed && w.dir.writers.owners[w.path] != w.number
}

func (w *Writer) fail(err error) {
	w.err = fmt.Errorf("snapshot: write %s: %w", w.path, err)
	w.next = nil
	if w.file != nil {
		_ = w.file.Close()
		if !w.superseded() {
			_ = w.dir.fs.Remove(w.tempPath())
		}
		w.file = nil
	}
	w.release()
}

// release returns the workspace to the pool and drops the Source. The Source references an old view of the
// state, which would keep overwritten data from being garbage collected.
func (w *Writer) release() {
	w.content.Source = nil
	if w.number != 0 && w.dir.writers.owners[w.path] == w.number {
		delete(w.dir.writers.owners, w.path)
	}
	if w.workspace != nil {
		w.dir.options.Benches.put(w.workspace)
		w.workspace = nil
	}
}

func (w *Writer) tempPath() string { return w.path + tempSuffix }

// open creates the temporary file, and replaces any that a crash left behind.
func (w *Writer) open() error {
	if err := w.content.Meta.Check(); err != nil {
		return fmt.Errorf("%w; set Meta.Last to the index and term of the last applied entry, and Meta.Config to raft.Node.ConfigurationAt of that index", err)
	}
	w.dir.writers.started++
	w.number, w.dir.writers.owners[w.path] = w.dir.writers.started, w.dir.writers.started
	if err := w.dir.fs.Remove(w.tempPath()); err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return err
	}
	f, err := w.dir.fs.Create(w.tempPath())
	if err != nil {
		return err
	}
	w.file, w.workspace = f, w.dir.options.Benches.get()
	w.next = w.writeHeader
	return nil
}

func (w *Writer) writeHeader() error {
	h := header{cluster: w.dir.options.Cluster, meta: w.content.Meta}
	b := appendHeader(nil, &h)
	if len(b) > headerFixedBytes+headerMetaMax+hashBytes {
		return fmt.Errorf("%w: %d bytes of header", ErrTooLarge, len(b))
	}
	w.hash = h.hash
	w.next = w.writeBlock
	return w.write(b)
}

// writeBlock writes the next block, or syncs the file instead if a sync is due. After the last block, it
// advances to writeFooter.
func (w *Writer) writeBlock() error {
	if w.unsynced >= syncBytes {
		w.unsynced = 0
		return w.file.SyncData()
	}
	if w.filling {
		return errPanicked
	}
	w.filling = true
	w.fill()
	w.filling = false
	n := min(len(w.raw)-w.consumed, BlockBytes)
	if n == 0 {
		w.next = w.writeFooter
		return nil
	}
	w.out = w.appendFrame(grow(w.out, blockHeaderBytes), w.raw[w.consumed:w.consumed+n])
	frame := w.out[blockHeaderBytes:]
	w.consumed += n
	h := blockHeader{
		number:  w.footer.blocks,
		section: nameOf(w.section),
		raw:     uint32(n),
		stored:  uint32(len(frame)),
	}
	appendBlockHeader(w.out[:0], &h, w.hash, frame) // fills the space reserved before the frame
	w.hash = h.hash
	w.footer.blocks++
	s := &w.footer.sections[len(w.footer.sections)-1]
	s.Raw += uint64(n)
	s.Stored += uint64(len(frame))
	return w.write(w.out)
}

// fill reads records into w.raw until it contains a full block or the section ends. Data beyond one block
// stays in w.raw for the following blocks.
func (w *Writer) fill() {
	if len(w.raw)-w.consumed >= BlockBytes {
		return
	}
	w.raw, w.consumed = w.raw[:copy(w.raw, w.raw[w.consumed:])], 0
	for len(w.raw) < BlockBytes && !w.sourceDone {
		section, record, ok := w.nextRecord()
		switch {
		case !ok:
			w.sourceDone = true
			return
		case section != w.section && len(w.raw) > 0:
			w.held = heldRecord{section: section, record: append([]byte(nil), record...), ok: true}
			return
		case section != w.section, len(w.footer.sections) == 0:
			w.openSection(section)
		}
		w.raw = binary.AppendUvarint(w.raw, uint64(len(record)))
		w.raw = append(w.raw, record...)
		w.footer.sections[len(w.footer.sections)-1].Records++
	}
}

func (w *Writer) nextRecord() (section string, record []byte, ok bool) {
	if held := w.held; held.ok {
		w.held = heldRecord{}
		return held.section, held.record, true
	}
	section, record, ok = w.content.Source.Next(w.scratch[:0])
	// Grow the scratch buffer to fit a record of this size. The record itself can't become the buffer: it may
	// be the Source's own memory, which a later Next would then overwrite.
	w.scratch = slices.Grow(w.scratch[:0], len(record))
	return section, record, ok
}

func (w *Writer) openSection(section string) {
	for _, s := range w.footer.sections {
		if s.Name == section {
			panic(fmt.Sprintf("snapshot: the records of a section must be consecutive, but the Source returned section %q again after %q", section, w.section))
		}
	}
	if len(w.footer.sections) == sectionsMax {
		panic(fmt.Sprintf("snapshot: a snapshot must have at most %d sections, but the Source returned another, %q", sectionsMax, section))
	}
	w.section = section
	w.footer.sections = append(w.footer.sections, Section{Name: nameOf(section).String()})
}

func (w *Writer) writeFooter() error {
	w.footer.size = uint64(w.offset) + uint64(footerSize(len(w.footer.sections)))
	if err := w.dir.checkSize(&w.footer); err != nil {
		return err
	}
	w.next = w.sync
	return w.write(appendFooter(nil, &w.footer, w.hash))
}

func (w *Writer) sync() error {
	w.next = w.rename
	return w.file.SyncData()
}

// rename gives the file its final name. The file must already be synced, or a power loss could leave an
// incomplete file under that name.
func (w *Writer) rename() error {
	if err := w.file.Close(); err != nil {
		return err
	}
	w.next, w.renamed = w.syncDir, true
	return w.dir.fs.Rename(w.tempPath(), w.path)
}

func (w *Writer) syncDir() error {
	w.file, w.next = nil, nil
	w.release()
	if err := w.dir.fs.SyncDir(w.dir.options.Path); err != nil {
		return err
	}
	w.dir.synced.Store(true)
	return nil
}

func (w *Writer) write(b []byte) error {
	if _, err := w.file.WriteAt(b, w.offset); err != nil {
		return err
	}
	w.offset += int64(len(b))
	w.unsynced += int64(len(b))
	return nil
}
