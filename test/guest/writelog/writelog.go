// Package writelog reads the log of Linux's dm-log-writes, and rebuilds the drive as a power cut would have left it.
//
// The kernel logs writes in the order in which they become durable. A write with FUA (force unit access) is logged when
// it completes. Any other write is in the drive's cache, and is logged only when a later flush completes, together with
// that flush. A mark is a text that a program adds, and is logged at once:
//
//	mark  [write write write flush]  mark  mark  FUA  [write flush]  mark
//	      ▲                                      ▲    ▲
//
// The entries before an index are therefore the drive's contents after a power cut that loses the whole cache, and the
// marks among them are all that had happened by then. The arrows are the points: the last moments before the contents
// change. At a point before a flush, the drive may also have stored any part of that flush's writes.
//
// The format is little-endian, and each part is padded to whole sectors:
//
//	superblock  magic (8), version (8), number of entries (8), bytes per sector (4)
//	entry       sector (8), number of sectors (8), flags (8), length of the mark (8), the mark; then the written sectors
package writelog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	magic       = 0x6a736677736872
	sectorBytes = 512
	headerBytes = 32
	// tearBytes is the unit in which a drive stores a part of its cache.
	tearBytes = 4096
	// lastMark is the mark that the kernel adds when the device is removed.
	lastMark = "dm-log-writes-end"
)

const (
	flagFlush = 1 << iota
	flagFUA
	flagDiscard
	flagMark
)

// entry is a write, a flush, a discard or a mark. A drive may ignore a discard, so a discard is a write of no bytes.
type entry struct {
	flags         uint64
	offset, bytes int64 // on the drive
	data          int64 // the offset of the written bytes in the log
	mark          string
}

// cached reports whether the entry became durable only through the next flush.
func (e entry) cached() bool { return e.flags&(flagFlush|flagFUA|flagMark) == 0 }

// Log is a complete log. An index is a position between its entries, from 0 to Len.
type Log struct {
	source  io.ReaderAt
	entries []entry
	// buffer is large, so Go aligns it to a page, as direct I/O requires.
	buffer []byte
}

// Read reads the entries' headers. The device that wrote the log must have been removed.
func Read(source io.ReaderAt) (*Log, error) {
	l := &Log{source: source, buffer: make([]byte, 1<<20)}
	sector := l.buffer[:sectorBytes]
	if _, err := source.ReadAt(sector, 0); err != nil {
		return nil, fmt.Errorf("write log: %w", err)
	}
	if field(sector, 0) != magic || field(sector, 1) != 1 || uint32(field(sector, 3)) != sectorBytes {
		return nil, errors.New("write log: not a log of version 1 with sectors of 512 bytes")
	}
	next := int64(sectorBytes)
	for range field(sector, 2) {
		if _, err := source.ReadAt(sector, next); err != nil {
			return nil, fmt.Errorf("write log: %w", err)
		}
		e := decode(sector, next+sectorBytes)
		l.entries = append(l.entries, e)
		next = e.data + e.bytes
	}
	if len(l.entries) == 0 || l.entries[len(l.entries)-1].mark != lastMark {
		return nil, errors.New("write log: the log is incomplete; use a larger log device")
	}
	return l, nil
}

func field(sector []byte, i int) uint64 { return binary.LittleEndian.Uint64(sector[8*i:]) }

func decode(sector []byte, data int64) entry {
	e := entry{flags: field(sector, 2), offset: int64(field(sector, 0)) * sectorBytes, data: data}
	if e.flags&flagMark != 0 {
		e.mark = string(sector[headerBytes:][:min(field(sector, 3), sectorBytes-headerBytes)])
	} else if e.flags&flagDiscard == 0 {
		e.bytes = int64(field(sector, 1)) * sectorBytes
	}
	return e
}

// Len returns the number of entries.
func (l *Log) Len() int { return len(l.entries) }

// Mark is a mark without the prefix by which it was found.
type Mark struct {
	Text  string
	After int // the index just after the mark
}

// Marks returns the marks before an index that have a prefix.
func (l *Log) Marks(prefix string, before int) (marks []Mark) {
	for i, e := range l.entries[:before] {
		text, found := strings.CutPrefix(e.mark, prefix)
		if found && e.flags&flagMark != 0 {
			marks = append(marks, Mark{text, i + 1})
		}
	}
	return marks
}

// Points returns the indexes, in order, just after which the drive's bytes from start to end change.
func (l *Log) Points(start, end int64) (points []int) {
	within := func(e entry) bool { return e.bytes > 0 && start <= e.offset && e.offset < end }
	for i := 0; i < len(l.entries); {
		next := max(l.endOfCache(i), i+1)
		if slices.ContainsFunc(l.entries[i:next], within) {
			points = append(points, i)
		}
		i = next
	}
	return points
}

// endOfCache returns the index after the cached writes that begin at an index.
func (l *Log) endOfCache(i int) int {
	for i < len(l.entries) && l.entries[i].cached() {
		i++
	}
	return i
}

// Replay performs the writes between two indexes.
func (l *Log) Replay(drive io.WriterAt, from, to int) error {
	for _, e := range l.entries[from:to] {
		if err := l.copy(drive, e, 0, e.bytes); err != nil {
			return err
		}
	}
	return nil
}

// Tear performs a random part of the writes that are in the drive's cache at a point. It returns false if there are none.
func (l *Log) Tear(drive io.WriterAt, point int, random *rand.Rand) (bool, error) {
	cache := l.entries[point:l.endOfCache(point)]
	for _, e := range cache {
		// Runs of random length cover whole writes as well as single blocks.
		for from := int64(0); from < e.bytes; {
			blocks := (e.bytes - from + tearBytes - 1) / tearBytes
			to := min(from+(1+random.Int64N(blocks))*tearBytes, e.bytes)
			if random.IntN(2) == 0 {
				if err := l.copy(drive, e, from, to); err != nil {
					return false, err
				}
			}
			from = to
		}
	}
	return len(cache) > 0, nil
}

// copy performs the part of a write between two of its offsets.
func (l *Log) copy(drive io.WriterAt, e entry, from, to int64) error {
	for from < to {
		chunk := l.buffer[:min(to-from, int64(len(l.buffer)))]
		if _, err := l.source.ReadAt(chunk, e.data+from); err != nil {
			return fmt.Errorf("write log: %w", err)
		}
		if _, err := drive.WriteAt(chunk, e.offset+from); err != nil {
			return fmt.Errorf("replay: %w", err)
		}
		from += int64(len(chunk))
	}
	return nil
}
