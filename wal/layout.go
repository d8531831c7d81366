package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/vfs"
)

// survey is what recovery knows of the files before it reads the batches:
// which segments make up the log, and where each is left for the next.
type layout struct {
	fs    vfs.FS
	dir   string
	super *superblock
	// bad are super's damaged blocks, behind those of an unfinished version.
	badSuperBlocks, staleSuperBlocks []uint32
	// walk lists the log's segments, oldest first.
	segments []*segmentInfo
	// outside lists segment files that are not in the walk, spares the names
	// of what can be recycled or removed.
	unlinked []uint64
	spares   []string
	// seqMax is the highest number that any file or link ever used here.
	seqMax uint64
	damage []Damage
	torn   *Torn
	// hidden names the files that may be the newest segment, but whose open the disk refuses to read.
	maybeNewest []string
	buf         []byte
}

// part is one segment of the walk.
type segmentInfo struct {
	seq     uint64
	salt    uint64
	missing bool
	// open is the header of the segment's first batch; nil if it is damaged.
	open *header
	// link is where the segment goes on from; guessed where neither the open
	// nor the floor tells.
	link        Pos
	linkGuessed bool
	// end is where the next segment goes on from: all before it is proven.
	// 0 for the newest segment, and for one whose successor's link is guessed.
	end uint32
	// refused: the disk failed to read a block of the open.
	openUnreadable bool
	// saltUnread: I/O errors kept the survey from finding the salt.
	saltUnreadable bool
}

func (s *layout) path(seq uint64) string { return path.Join(s.dir, segmentName(seq)) }

// newSurvey reads super and finds the walk (docs/log-format.md, recovery steps
// 1 and 2).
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
		return nil, fmt.Errorf("%w: the newest version of %s may be among its unreadable blocks; %s", ErrAmnesiac, path.Join(dir, superName), checkDisk)
	}
	return s, s.findSegments(names)
}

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

// withoutSuper tells a new directory from a member that lost its memory.
func (s *layout) noSuperError(names []string, missing bool) error {
	if !missing {
		return fmt.Errorf("%w: no block of %s can be read", ErrAmnesiac, path.Join(s.dir, superName))
	}
	for _, name := range names {
		seq, ok := parseName(name, segmentSuffix)
		if !ok {
			continue
		}
		if found, err := s.anyBatch(seq); err != nil || found {
			return errors.Join(fmt.Errorf("%w: %s contains batches or is unreadable", ErrAmnesiac, name), err)
		}
	}
	return fmt.Errorf("%w: %s", ErrNew, s.dir)
}

// anyBatch looks for a batch of any member in a segment file. An unreadable block may hold one.
func (s *layout) anyBatch(seq uint64) (bool, error) {
	im, err := s.readSegment(seq)
	if err != nil || im.blocks() == 0 {
		return false, err
	}
	if len(im.unreadable) > 0 {
		return true, nil
	}
	h, _ := decodeSegmentHeader(im.block(0)) // zero ids if it is damaged
	salt, _, err := im.salt(h.cluster, h.member)
	if err != nil {
		return false, nil
	}
	return im.nextBatch(salt, 1, im.blocks()).h != nil, nil
}

func (s *layout) noteSuperDamage() {
	for _, block := range s.badSuperBlocks {
		// The other parity's blocks may be bad because that version was being
		// written, or was never written at all.
		if uint64(block%2) == s.super.version%2 {
			s.damage = append(s.damage, Damage{
				File: superName, Offset: int64(block) * blockBytes, Bytes: blockBytes,
				What: fmt.Sprintf("version %d: this block is damaged or torn; its copy is intact", s.super.version),
			})
		}
	}
}

// sort splits the names and returns the segments' numbers, oldest first.
func (s *layout) classifyFiles(names []string) []uint64 {
	var seqs []uint64
	s.seqMax = max(s.super.floor.At.Seq, s.super.start-1)
	for _, name := range names {
		seq, ok := parseName(name, segmentSuffix)
		if ok {
			seqs = append(seqs, seq)
		} else if seq, ok = parseName(name, spareSuffix); ok {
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

// readSome reads a segment's first bytes.
func (s *layout) readPrefix(seq uint64, bytesMax int64) (*segmentImage, error) {
	im, err := s.readInto(s.buf, seq, bytesMax)
	if im != nil {
		s.buf = im.data
	}
	return im, err
}

// readTo reads a segment's first bytes into buf, which grows as needed.
func (s *layout) readInto(buf []byte, seq uint64, bytesMax int64) (*segmentImage, error) {
	f, err := s.fs.Open(s.path(seq))
	if err != nil {
		return nil, err
	}
	im, err := readImage(f, segmentName(seq), seq, bytesMax, buf)
	return im, errors.Join(err, f.Close())
}

// load looks at one file: its salt, its open, and whether it counts as a
// segment. A file counts if its open is whole, or if something proves that its
// open was durable, or if it is shorter than it was made: what it has lost may
// have been durable. Otherwise it is a spare that already has its number, or the
// start was cut off while the open was being written: then the older files
// stand as they were.
func (s *layout) probe(seq uint64) (seg *segmentInfo, inUse bool, err error) {
	if seg, err := s.probeFast(seq); seg != nil || err != nil {
		return seg, err == nil, err
	}
	seg = &segmentInfo{seq: seq}
	im, err := s.readSegment(seq)
	if err != nil {
		return nil, false, err
	}
	floor := s.super.floor.At
	inUse = Pos{seq, 1}.Before(floor) && floor.Seq == seq || im.truncated()
	seg.openUnreadable = im.unreadable[1]
	salt, headerOK, err := im.salt(s.super.id.Cluster, s.super.id.Member)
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

// glance reads only a segment's beginning; nil if that isn't enough.
func (s *layout) probeFast(seq uint64) (*segmentInfo, error) {
	for _, bytesMax := range [...]int64{probeBytes, readChunkBytes} {
		if seg, err := s.probePrefix(seq, bytesMax); seg != nil || err != nil {
			return seg, err
		}
	}
	return nil, nil
}

// glanceBytes hold a segment's header and the first batch, if that is a small one.
const probeBytes = 4 * blockBytes

func (s *layout) probePrefix(seq uint64, bytesMax int64) (*segmentInfo, error) {
	im, err := s.readPrefix(seq, bytesMax)
	if err != nil {
		return nil, err
	}
	salt, headerOK, err := im.salt(s.super.id.Cluster, s.super.id.Member)
	if err != nil || !headerOK {
		return nil, nil
	}
	sb := im.nextBatch(salt, 1, min(2, im.blocks()))
	if !sb.intact {
		return nil, nil
	}
	return &segmentInfo{seq: seq, salt: salt, open: sb.h, link: sb.h.synced}, nil
}

// synced is the highest position that the batches found prove to be durable.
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

// top finds the newest segment: the highest number that counts, or that the
// floor names.
func (s *layout) findNewest(seqs []uint64) (*segmentInfo, error) {
	floor := s.super.floor.At.Seq
	for _, seq := range slices.Backward(seqs) {
		if seq < max(floor, s.super.start) {
			break
		}
		seg, inUse, err := s.probe(seq)
		if err != nil || inUse {
			return seg, err
		}
		if seg.openUnreadable {
			s.maybeNewest = append(s.maybeNewest, segmentName(seq))
		}
	}
	if floor == 0 {
		return nil, nil // the first start was cut off before its first batch
	}
	return &segmentInfo{seq: floor, missing: true}, nil
}

// follow walks the links from the newest segment to the log's start.
func (s *layout) followLinks(newest *segmentInfo, seqs []uint64) error {
	for seg := newest; ; {
		s.segments = append(s.segments, seg)
		s.inferLink(seg, seqs)
		if seg.seq <= s.super.start || seg.link.Seq < s.super.start {
			break
		}
		before, _, err := s.probe(seg.link.Seq)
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

// link settles where a segment goes on from if its own open can't tell: by the
// floor, else by the nearest older segment, of which the end is then unknown.
func (s *layout) inferLink(seg *segmentInfo, seqs []uint64) {
	if seg.open != nil || seg.seq <= s.super.start {
		return
	}
	if s.super.floor.At.Seq == seg.seq {
		seg.link = s.super.floor.Link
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
