package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/vfs"
)

// layout is the result of the first phase of recovery: the superblock, the segments that make up the log, and
// the position at which each segment ends. The second phase is [replay].
type layout struct {
	fs    vfs.FS
	dir   string
	super *superblock
	// owner is the identity that the log's segments must have. foreign lists the numbers of the segments that
	// would be part of the log, but have another identity (see foreign.go).
	owner   Identity
	foreign []uint64
	// badSuperBlocks lists the corrupt blocks of the superblock file. staleSuperBlocks lists the blocks that
	// an interrupted write of the newest version did not reach.
	badSuperBlocks, staleSuperBlocks []uint32
	// segments lists the log's segments, oldest first.
	segments []*segmentInfo
	// unlinked lists the numbers of the segment files that are not part of the log. spares lists the names of
	// the files that can be recycled or removed.
	unlinked []uint64
	spares   []string
	// seqMax is the highest segment number in any file name or in the superblock.
	seqMax uint64
	damage []Damage
	torn   *Torn
	// maybeNewest lists the files whose first batch can't be read because of an I/O error, and that may
	// therefore be the newest segment.
	maybeNewest []string
	buf         []byte
}

// segmentInfo describes one of the log's segments during recovery.
type segmentInfo struct {
	seq     uint64
	salt    uint64
	missing bool
	// open is the header of the segment's first batch; nil if it is damaged.
	open *header
	// link is the position in an older segment that this segment continues from. linkGuessed is set if
	// recovery had to guess that position, because neither the segment's first batch nor the superblock
	// provides it.
	link        Pos
	linkGuessed bool
	// end is the first block past the log's data in this segment, as recorded in the next segment. All earlier
	// blocks were synced. It is 0 if this is the newest segment or the record is lost.
	end uint32
	// intactEnd is the block after the last intact batch. It stands in for the end field when the next
	// segment's record is lost, and is set only then.
	intactEnd uint32
	// openUnreadable is set if reading the first batch failed with an I/O error.
	openUnreadable bool
	// saltUnreadable is set if I/O errors prevented finding the segment's salt, the random number that
	// is needed to recognize its batches.
	saltUnreadable bool
}

func (s *layout) path(seq uint64) string { return path.Join(s.dir, segmentName(seq)) }

// readLayout reads the superblock and finds the log's segments (docs/reference/log-format.md, recovery steps 1 and 2).
func readLayout(fs vfs.FS, dir string) (*layout, error) {
	s := &layout{fs: fs, dir: dir}
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	var missing bool
	s.super, s.badSuperBlocks, s.staleSuperBlocks, missing, err = loadSuper(fs, dir)
	if err != nil {
		return nil, fmt.Errorf("wal: superblock: %w", err)
	}
	if s.super == nil {
		return nil, s.noSuperError(names, missing)
	}
	if s.super.maybeOutdated {
		return nil, fmt.Errorf("%w: the newest version of %s may be among its unreadable or missing blocks; %s", ErrHardStateLost, path.Join(dir, superName), checkDisk)
	}
	s.owner = s.super.id
	return s, s.findSegments(names)
}

// findSegments divides the files in names into three groups: the segments that make up the log, segment
// files that are not part of the log, and spare files that await reuse.
func (s *layout) findSegments(names []string) error {
	s.noteSuperDamage()
	seqs := s.classifyFiles(names)
	newest, err := s.findNewest(seqs)
	if err != nil || newest == nil {
		s.unlinked = seqs
		return err
	}
	return s.followLinks(newest, seqs)
}

// noSuperError returns the error for a directory without a usable superblock: [ErrNew] if the directory never
// contained a log, or [ErrHardStateLost] if the member has lost durable state. missing is true if the superblock
// file does not exist.
func (s *layout) noSuperError(names []string, missing bool) error {
	if !missing {
		return fmt.Errorf("%w: no block of %s can be read", ErrHardStateLost, path.Join(s.dir, superName))
	}
	for _, name := range names {
		seq, ok := parseName(name, segmentSuffix)
		if !ok {
			continue
		}
		if found, err := s.anyBatch(seq); err != nil || found {
			return errors.Join(fmt.Errorf("%w: %s contains batches or is unreadable", ErrHardStateLost, name), err)
		}
	}
	return fmt.Errorf("%w: %s", ErrNew, s.dir)
}

// anyBatch reports whether a segment file may contain a batch, regardless of which member wrote it. A block
// that can't be read counts as a batch.
func (s *layout) anyBatch(seq uint64) (bool, error) {
	im, err := s.readSegment(seq)
	if err != nil || im.blocks() == 0 {
		return false, err
	}
	if len(im.unreadable) > 0 {
		return true, nil
	}
	h, _ := decodeSegmentHeader(im.block(0)) // the IDs are zero if the header is corrupt
	salt, _, err := im.salt(h.owner())
	if err != nil {
		return errors.Is(err, ErrVersion), nil // a segment in a newer format may contain batches
	}
	return im.nextBatch(salt, 1, im.blocks()).h != nil, nil
}

func (s *layout) noteSuperDamage() {
	for _, block := range s.badSuperBlocks {
		// Report only the newest version's two blocks. The other two may be invalid because a crash
		// interrupted the next version's write, or because they were never written.
		if uint64(block%2) == s.super.version%2 {
			s.damage = append(s.damage, Damage{
				File: superName, Offset: int64(block) * blockBytes, Bytes: blockBytes,
				What: fmt.Sprintf("version %d: this block is damaged or torn; its copy is intact", s.super.version),
			})
		}
	}
}

// classifyFiles sets s.spares and s.seqMax from the file names, and returns the segment numbers in ascending
// order.
//
// A copy that was written over the directory can leave a segment and a spare with the same number. Such a spare is not
// used, because recycling the segment replaces that file.
func (s *layout) classifyFiles(names []string) []uint64 {
	var seqs []uint64
	s.seqMax = max(s.super.durable.At.Seq, s.super.start-1)
	for _, name := range names {
		seq, ok := parseName(name, segmentSuffix)
		if ok {
			seqs = append(seqs, seq)
		} else if seq, ok = parseName(name, spareSuffix); ok && !slices.Contains(names, segmentName(seq)) {
			s.spares = append(s.spares, name)
		} else if seq, ok = parseName(name, newSuffix); ok {
			s.spares = append(s.spares, name)
		}
		if ok {
			s.seqMax = max(s.seqMax, seq)
		}
	}
	slices.Sort(seqs)
	return seqs
}

func (s *layout) readSegment(seq uint64) (*segmentImage, error) {
	return s.readPrefix(seq, batchBytesMax)
}

// readPrefix reads at most bytesMax bytes from the start of a segment. The image uses s.buf, so it is valid
// only until the next call.
func (s *layout) readPrefix(seq uint64, bytesMax int64) (*segmentImage, error) {
	im, err := s.readInto(s.buf, seq, bytesMax)
	if im != nil {
		s.buf = im.data
	}
	return im, err
}

// readInto is like readPrefix, but reads into buf, or into a new buffer if buf is too small.
func (s *layout) readInto(buf []byte, seq uint64, bytesMax int64) (*segmentImage, error) {
	f, err := s.fs.Open(s.path(seq))
	if err != nil {
		return nil, err
	}
	im, err := readImage(f, segmentName(seq), seq, bytesMax, buf)
	return im, errors.Join(err, f.Close())
}

// probe reads the header and first batch of the segment file with number seq, and reports whether the
// log has started to use the file. A file is in use if:
//   - its first batch is intact;
//   - the superblock or a later batch proves that its first batch was synced; or
//   - the file is truncated, since the missing part may have been durable.
//
// Otherwise the file was only preallocated, or a crash interrupted the write of its first batch. In both
// cases the older segments contain the whole log. A segment of another log counts as missing. next is the
// segment that links to this file, or nil.
func (s *layout) probe(seq uint64, next *segmentInfo) (seg *segmentInfo, inUse bool, err error) {
	if seg, err := s.probeFast(seq); seg != nil || err != nil {
		return seg, err == nil, err
	}
	seg = &segmentInfo{seq: seq}
	im, err := s.readSegment(seq)
	if err != nil {
		return nil, false, err
	}
	if s.isForeign(im, next) {
		s.foreign = append(s.foreign, seq)
		seg.missing = true
		return seg, false, nil
	}
	durable := s.super.durable.At
	inUse = Pos{seq, 1}.Before(durable) && durable.Seq == seq || im.truncated()
	seg.openUnreadable = im.unreadable[1]
	salt, headerOK, err := im.salt(s.owner)
	if errors.Is(err, ErrVersion) {
		return nil, false, fmt.Errorf("wal: %s: %w", segmentName(seq), err)
	}
	if err != nil {
		seg.saltUnreadable = len(im.unreadable) > 0
		return seg, inUse, nil
	}
	seg.salt = salt
	batches := im.scan(salt, im.blocks())
	if !headerOK && anyHeader(batches) {
		s.damage = append(s.damage, Damage{
			File: segmentName(seq), Bytes: blockBytes, What: "segment header is damaged; reconstructed from the batches",
		})
	}
	if len(batches) > 0 && batches[0].h != nil {
		seg.open, seg.link = batches[0].h, batches[0].h.synced
		inUse = inUse || batches[0].intact
		_, seg.openUnreadable = im.unreadableBlock(batches[0])
	}
	inUse = inUse || Pos{seq, 1}.Before(maxSynced(batches))
	if !inUse && anyHeader(batches) {
		s.torn = &Torn{File: segmentName(seq), Offset: blockBytes, Batches: countIntact(batches)}
	}
	return seg, inUse, nil
}

// probeFast is the fast path of probe, which reads only the start of the file. It returns nil unless it finds
// an intact segment header and an intact first batch.
func (s *layout) probeFast(seq uint64) (*segmentInfo, error) {
	for _, bytesMax := range [...]int64{probeBytes, readChunkBytes} {
		if seg, err := s.probePrefix(seq, bytesMax); seg != nil || err != nil {
			return seg, err
		}
	}
	return nil, nil
}

// probeBytes is enough for a segment header and a small first batch.
const probeBytes = 4 * blockBytes

func (s *layout) probePrefix(seq uint64, bytesMax int64) (*segmentInfo, error) {
	im, err := s.readPrefix(seq, bytesMax)
	if err != nil {
		return nil, err
	}
	salt, headerOK, err := im.salt(s.owner)
	if err != nil || !headerOK {
		return nil, nil
	}
	sb := im.nextBatch(salt, 1, min(2, im.blocks()))
	if !sb.intact {
		return nil, nil
	}
	return &segmentInfo{seq: seq, salt: salt, open: sb.h, link: sb.h.synced}, nil
}

// maxSynced returns the latest synced position in the batches' headers. Everything before that position was
// durable.
func maxSynced(batches []scannedBatch) (p Pos) {
	for _, sb := range batches {
		if sb.h != nil {
			p = later(p, sb.h.synced)
		}
	}
	return p
}

func anyHeader(batches []scannedBatch) bool {
	return slices.ContainsFunc(batches, func(sb scannedBatch) bool { return sb.h != nil })
}

func countIntact(batches []scannedBatch) (n int) {
	for _, sb := range batches {
		if sb.intact {
			n++
		}
	}
	return n
}

// findNewest returns the log's newest segment: the highest-numbered file to which the log has started to write
// (see [layout.probe]). If there is no such file but the superblock records a synced position, findNewest
// returns that position's segment, marked as missing. The result is nil if the log has no segment yet.
func (s *layout) findNewest(seqs []uint64) (*segmentInfo, error) {
	durable := s.super.durable.At.Seq
	for _, seq := range slices.Backward(seqs) {
		if seq < max(durable, s.super.start) {
			break
		}
		seg, inUse, err := s.probe(seq, nil)
		if err != nil || inUse {
			return seg, err
		}
		if seg.openUnreadable {
			s.maybeNewest = append(s.maybeNewest, segmentName(seq))
		}
	}
	if durable == 0 {
		return nil, nil // no Open has completed yet
	}
	return &segmentInfo{seq: durable, missing: true}, nil
}

// followLinks lists the log's segments in s.segments, and the other segment files in s.unlinked. Each
// segment has a link to the position in an older segment that it continues from, and followLinks follows
// these links from the newest segment back to the start of the log.
func (s *layout) followLinks(newest *segmentInfo, seqs []uint64) error {
	for seg := newest; ; {
		s.segments = append(s.segments, seg)
		s.inferLink(seg, seqs)
		if seg.seq <= s.super.start || seg.link.Seq < s.super.start {
			break
		}
		before, _, err := s.probe(seg.link.Seq, seg)
		if errors.Is(err, vfs.ErrNotExist) {
			before, err = &segmentInfo{seq: seg.link.Seq, missing: true}, nil
		}
		if err != nil {
			return err
		}
		if !seg.linkGuessed {
			before.end = seg.link.Block
		}
		seg = before
	}
	slices.Reverse(s.segments)
	for _, seq := range seqs {
		if !slices.ContainsFunc(s.segments, func(seg *segmentInfo) bool { return seg.seq == seq }) {
			s.unlinked = append(s.unlinked, seq)
		}
	}
	return nil
}

// inferLink reconstructs seg.link if the batch header that stored it is lost. If the superblock's synced
// position is in seg, the superblock has a copy of the link. Failing that, seg is assumed to continue from an
// unknown block of the next older segment file.
func (s *layout) inferLink(seg *segmentInfo, seqs []uint64) {
	if seg.open != nil || seg.seq <= s.super.start {
		return
	}
	if s.super.durable.At.Seq == seg.seq {
		seg.link = s.super.durable.Link
		return
	}
	seg.linkGuessed = true
	seg.link = Pos{Seq: s.super.start}
	for _, seq := range seqs {
		if seq < seg.seq && seq > seg.link.Seq {
			seg.link.Seq = seq
		}
	}
}
