package store

import (
	"bytes"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// sector is a place on the disk.
type sector struct {
	file   string
	offset int64
}

// read returns the part of the sector that is inside its file, which may be nothing.
func (s sector) read(mem *disk.Mem) []byte {
	size, _ := mem.SizeOf(s.file)
	data, _ := mem.Peek(s.file, s.offset, min(SectorBytes, size-s.offset))
	return data
}

type harmKind int

const (
	flipped harmKind = iota
	zeroed
	garbled
	misplaced
)

// harm is the damage of one sector.
type harm struct {
	sector
	kind   harmKind
	bit    int    // flipped: within the sector
	source sector // misplaced
}

func (w *world) inflict(h *harm) {
	data := h.read(w.mem)
	if len(data) <= h.bit/8 || !w.allows(DamagedSectors) {
		return // a shortened script has other files
	}
	text, mark := "is zeroed", SectorGarbage
	switch h.kind {
	case flipped:
		data[h.bit/8] ^= 1 << (h.bit % 8)
		text = fmt.Sprintf("has a flipped bit in byte %d", h.offset+int64(h.bit/8))
	case zeroed:
		data, mark = make([]byte, len(data)), SectorZero
	case garbled:
		data, text = noise(w.random, len(data)), "is filled with garbage"
	case misplaced:
		clear(data[copy(data, h.source.read(w.mem)):])
		text = fmt.Sprintf("gets the content of %s at %d", brief(h.source.file), h.source.offset)
	}
	w.damaged = w.mem.Poke(h.file, h.offset, data) == nil
	e := &event{row: RowFault, faults: DamagedSectors, Op: disk.Op{Name: h.file, Offset: h.offset, Size: int64(len(data))}}
	e.text, e.fates = fmt.Sprintf("the sector of %s at %d %s", brief(h.file), h.offset, text), map[*event]fate{e: {sectors: string(mark)}}
	w.record(e)
}

// chooseFile gives each kind of file the same chance, however small or rare the files are.
func (w *world) chooseFile(r *rand.Rand, files []fileSize) fileSize {
	return pick(r, ofAnyKind(r, files, func(f fileSize) string { return w.pattern(f.name) })...)
}

func (w *world) filesWithData() []fileSize {
	return slices.DeleteFunc(w.files(), func(f fileSize) bool { return f.size == 0 })
}

// chooseHarm returns nil if all files are empty.
func (w *world) chooseHarm(r *rand.Rand) *harm {
	files := w.filesWithData()
	if len(files) == 0 {
		return nil
	}
	f := w.chooseFile(r, files)
	at := w.chooseByte(r, f)
	h := &harm{sector: sector{f.name, at - at%SectorBytes}, kind: pick(r, flipped, flipped, flipped, zeroed, garbled, misplaced, misplaced)}
	switch h.kind {
	case flipped:
		h.bit = int(at%SectorBytes)*8 + r.IntN(8)
	case misplaced:
		h.source, _ = w.chooseSource(r, h.sector, files, pick(r, 1, 8))
	}
	return h
}

// chooseMisplacement returns the most similar of several pairs of sectors, or nil if all files are empty.
func (w *world) chooseMisplacement(r *rand.Rand) (best *harm) {
	files, most := w.filesWithData(), -1
	for range min(len(files), 1) * pick(r, 1, 1, 3) {
		f := w.chooseFile(r, files)
		target := sector{f.name, w.chooseByte(r, f) &^ (SectorBytes - 1)}
		if source, score := w.chooseSource(r, target, files, pick(r, 3, 12)); score > most {
			best, most = &harm{sector: target, kind: misplaced, source: source}, score
		}
	}
	return best
}

// chooseSource returns the one of n sectors that is most similar to the target. The likely twins are at the same offset
// in another file, at the end of another file, and some records or pages away in the same file.
func (w *world) chooseSource(r *rand.Rand, target sector, files []fileSize, n int) (best sector, most int) {
	own, data := files[slices.IndexFunc(files, func(f fileSize) bool { return f.name == target.file })], target.read(w.mem)
	most = -1
	for range n {
		f, at := pick(r, files...), target.offset
		switch r.IntN(6) {
		case 0:
			at = f.size - 1
		case 1:
			at = w.chooseByte(r, f)
		case 2, 3:
			f = own
			at += pick[int64](r, -1, 1) * (1 + r.Int64N(4)) * pick[int64](r, SectorBytes, SectorBytes, 2*SectorBytes, blockBytes, blockBytes, 4*blockBytes)
		}
		if at < 0 || at >= f.size || f == own && at == target.offset {
			at = r.Int64N(f.size)
		}
		source := sector{f.name, at &^ (SectorBytes - 1)}
		if score := similarity(data, source.read(w.mem)); score > most {
			best, most = source, score
		}
	}
	return best, most
}

// similarity counts the equal bytes other than zeros. It is 0 for equal sectors, whose exchange does no damage.
func similarity(a, b []byte) (score int) {
	if bytes.Equal(a, b) {
		return 0
	}
	for i := range min(len(a), len(b)) {
		if a[i] == b[i] && a[i] != 0 {
			score++
		}
	}
	if len(a) == len(b) {
		score *= 2
	}
	return score + 1
}

// chooseByte prefers the likely places of headers, indexes and trailers: the edges of the file's data, and of the engine's writes
// and reads.
func (w *world) chooseByte(r *rand.Rand, f fileSize) int64 {
	data, _ := w.mem.Peek(f.name, 0, f.size)
	used := int64(max(1, len(bytes.TrimRight(data, "\x00"))))
	near := r.Int64N(pick[int64](r, 16, 48))
	places := []int64{near, used - 1 - near, r.Int64N(used), r.Int64N(used), r.Int64N(f.size), used - 1 - r.Int64N(used/16+1)}
	if writes := w.writesOf(f); len(writes) > 0 {
		some, recent := pick(r, writes...), writes[r.IntN(min(len(writes), 4))]
		places = append(places, some.Offset+near, some.Offset+near, some.Offset+some.Size-1-near, recent.Offset+near, recent.Offset+r.Int64N(recent.Size+1))
	}
	if reads := w.readsOf(f); len(reads) > 0 {
		for range 3 { // each size has the same chance, because the small reads are those of filters, indexes and footers
			e := pick(r, ofAnyKind(r, reads, func(e *event) string { return strconv.Itoa(bits.Len64(uint64(e.Size))) })...)
			places = append(places, e.Offset+r.Int64N(max(1, e.Size)))
		}
	}
	return max(0, min(pick(r, places...), f.size-1))
}

// readsOf returns the recent reads of a file.
func (w *world) readsOf(f fileSize) (reads []*event) {
	const recent = 2000
	for e, n := w.lastRead, 0; e != nil && n < recent && len(reads) < 64; e, n = e.earlier, n+1 {
		if e.Name == f.name {
			reads = append(reads, e)
		}
	}
	return reads
}

// writesOf returns the writes to a file, newest first.
func (w *world) writesOf(f fileSize) (writes []*event) {
	for e, name := w.trace, f.name; e != nil && (e.Kind != disk.OpCreate || e.Name != name); e = e.earlier {
		if e.NewName == name {
			name = e.Name
		} else if e.Kind == disk.OpWrite && e.Name == name {
			writes = append(writes, e)
		}
	}
	return writes
}

// edgeHarms returns harms for the edges of the files and of their last writes: first to whole sectors, and then two flips
// in each byte.
func (w *world) edgeHarms(r *rand.Rand) []*harm {
	const head, tail = 48, 16
	var whole, high, low []*harm
	for _, f := range w.files() {
		var places []int64
		writes := w.writesOf(f)
		for _, e := range append(writes[:min(len(writes), 4)], &event{Op: disk.Op{Size: f.size}}) {
			for i := range int64(head) {
				places = append(places, e.Offset+i, e.Offset+e.Size-1-i%tail)
			}
		}
		slices.Sort(places)
		for _, at := range slices.DeleteFunc(slices.Compact(places), func(at int64) bool { return at < 0 || at >= f.size }) {
			s, bit := sector{f.name, at - at%SectorBytes}, int(at%SectorBytes)*8
			if len(whole) == 0 || whole[len(whole)-1].sector != s {
				whole = append(whole, &harm{sector: s, kind: zeroed}, &harm{sector: s, kind: garbled})
			}
			high, low = append(high, &harm{sector: s, bit: bit + 1 + r.IntN(7)}), append(low, &harm{sector: s, bit: bit})
		}
	}
	r.Shuffle(len(high), func(i, k int) { high[i], high[k] = high[k], high[i] })
	return slices.Concat(whole, high, low)
}
