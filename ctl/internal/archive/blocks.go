package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/vfs"
)

// Every file has this layout:
//
//	magic, version u32 | header block | data block ... | trailer
//	block: length u32, CRC u32, zstd frame
//
// A journal has no trailer, and pads each block to a sector, so that a torn write can't damage a synced block.
const (
	magic         = "HFARCHIV"
	formatVersion = 1
	versionMax    = 255 // of any release; a higher number is damage
	trailer       = "HFARCEND"

	prefixBytes    = int64(len(magic) + 4)
	blockHeadBytes = 8
	sectorBytes    = 512
	blockBytesMax  = 128 << 20 // compressed or not; twice the largest frame between members
)

var (
	errVersion   = errors.New("written by a later release of Holdfast")
	errTruncated = errors.New("the file is truncated")
	errChecksum  = errors.New("checksum mismatch")

	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	// The constructors fail only on invalid options.
	encoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true))
		return e
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(2), zstd.WithDecoderMaxMemory(blockBytesMax))
		return d
	})
)

// blockFile is an open file that is either read or written, from start to end.
type blockFile struct {
	file    vfs.File
	path    string
	id      fileID
	journal bool
	offset  int64 // of the next block
	size    int64 // when the file was opened for reading
}

// checksum covers the block's place too, so that a block from another file or offset is invalid.
func (f *blockFile) checksum(frame []byte) uint32 {
	place := binary.LittleEndian.AppendUint64(feed.AppendFixed(nil, &f.id), uint64(f.offset))
	return crc32.Update(crc32.Checksum(place, castagnoli), castagnoli, frame)
}

// blockEnd returns the offset after the next block, given the size of its frame.
func (f *blockFile) blockEnd(frameBytes int) int64 {
	end := f.offset + blockHeadBytes + int64(frameBytes)
	if f.journal {
		end += -end & (sectorBytes - 1)
	}
	return end
}

// close ignores errors, because data counts as written only after a sync.
func (f *blockFile) close() { _ = f.file.Close() }

// createFile writes a header to a temporary file. publish gives the file its name.
func createFile(fs vfs.FS, dir, ext string, h header) (f *blockFile, err error) {
	f = &blockFile{path: filepath.Join(dir, h.ID.name(ext)), id: h.ID, journal: ext == journalExt, offset: prefixBytes}
	if f.file, err = fs.Create(f.path + tempSuffix); err != nil {
		return nil, err
	}
	if _, err = f.file.WriteAt(binary.LittleEndian.AppendUint32([]byte(magic), formatVersion), 0); err == nil {
		err = f.write(feed.AppendFixed(nil, &h))
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *blockFile) write(data []byte) error {
	block := encoder().EncodeAll(data, make([]byte, blockHeadBytes, len(data)/2+sectorBytes))
	frame := block[blockHeadBytes:]
	binary.LittleEndian.PutUint32(block, uint32(len(frame)))
	binary.LittleEndian.PutUint32(block[4:], f.checksum(frame))
	end := f.blockEnd(len(frame))
	_, err := f.file.WriteAt(append(block, make([]byte, int(end-f.offset)-len(block))...), f.offset)
	f.offset = end
	return err
}

func (f *blockFile) writeSynced(data []byte) error {
	if err := f.write(data); err != nil {
		return err
	}
	return f.file.SyncData()
}

// publish makes the file durable under its name. Only a journal may be written afterwards.
func (f *blockFile) publish(fs vfs.FS) error {
	if !f.journal {
		if _, err := f.file.WriteAt([]byte(trailer), f.offset); err != nil {
			return err
		}
	}
	if err := f.file.SyncData(); err != nil {
		return err
	}
	if err := fs.Rename(f.path+tempSuffix, f.path); err != nil {
		return err
	}
	return fs.SyncDir(filepath.Dir(f.path))
}

// openFile opens a file and reads its header.
func openFile(fs vfs.FS, dir string, id fileID, ext string) (f *blockFile, h header, err error) {
	f = &blockFile{path: filepath.Join(dir, id.name(ext)), id: id, journal: ext == journalExt, offset: prefixBytes}
	if f.file, err = fs.Open(f.path); err != nil {
		return nil, h, err
	}
	if f.size, err = f.file.Size(); err == nil {
		h, err = f.readHeader()
	}
	if err != nil {
		f.close()
		return nil, header{}, err
	}
	return f, h, nil
}

func (f *blockFile) readHeader() (h header, err error) {
	prefix, err := f.readAt(0, prefixBytes)
	if err != nil {
		return h, err
	}
	if !bytes.HasPrefix(prefix, []byte(magic)) {
		return h, errors.New("the file doesn't begin like an archive file")
	}
	switch version := binary.LittleEndian.Uint32(prefix[len(magic):]); {
	case version == 0 || version > versionMax:
		return h, fmt.Errorf("invalid format version %d", version)
	case version != formatVersion:
		return h, fmt.Errorf("%w (format version %d; this release reads version %d)", errVersion, version, formatVersion)
	}
	data, err := f.readBlock()
	if err != nil {
		return h, fmt.Errorf("header: %w", err)
	}
	if _, err := feed.CutFixed(data, &h); err != nil || h.ID != f.id {
		return h, fmt.Errorf("header: %w", feed.ErrMalformed)
	}
	return h, nil
}

func (f *blockFile) readAt(offset, n int64) ([]byte, error) {
	if offset+n > f.size {
		return nil, errTruncated
	}
	data := make([]byte, n)
	if got, err := f.file.ReadAt(data, offset); got < len(data) {
		if err == nil || errors.Is(err, io.EOF) {
			err = errTruncated
		}
		return nil, err
	}
	return data, nil
}

func (f *blockFile) readBlock() ([]byte, error) {
	head, err := f.readAt(f.offset, blockHeadBytes)
	if err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(head)
	if size == 0 || size > blockBytesMax {
		return nil, errChecksum
	}
	frame, err := f.readAt(f.offset+blockHeadBytes, int64(size))
	if err != nil {
		return nil, err
	}
	if f.checksum(frame) != binary.LittleEndian.Uint32(head[4:]) {
		return nil, errChecksum
	}
	f.offset = f.blockEnd(len(frame))
	return decoder().DecodeAll(frame, nil)
}

func (f *blockFile) hasTrailer() bool {
	last, _ := f.readAt(f.size-int64(len(trailer)), int64(len(trailer))) // reading the blocks reports any I/O error
	return string(last) == trailer
}

// eachBlock calls visit for the remaining blocks. A journal ends at a torn block.
func (f *blockFile) eachBlock(visit func([]byte) error) error {
	for f.journal || f.offset != f.size-int64(len(trailer)) || !f.hasTrailer() {
		data, err := f.readBlock()
		if f.journal && (err == errTruncated || err == errChecksum) && !f.hasLaterBlock() {
			return nil
		}
		if err != nil {
			return fmt.Errorf("offset %d: %w", f.offset, err)
		}
		if err := visit(data); err != nil {
			return err
		}
	}
	return nil
}

// hasLaterBlock reports whether a journal has a valid block after the invalid block at the offset. Each block is synced
// before the next is written, so the invalid block is then damaged rather than torn.
func (f *blockFile) hasLaterBlock() bool {
	for probe := *f; probe.offset < f.size; {
		probe.offset += sectorBytes
		if _, err := probe.readBlock(); err == nil {
			return true
		}
	}
	return false
}
