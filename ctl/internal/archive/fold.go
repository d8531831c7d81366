package archive

import "slices"

// A follower adds a segment every five minutes, but most commands need only a few segments. Consecutive numbers show that
// one process wrote a series of segments, and that none is missing. Of such a series before the newest base, scan reads
// only the first and the last header. One placeholder, a fold, stands for the segments in between:
//
//	1.base  1.log  [2.log ... 287.log]  288.log  289.base  289.log  290.log  291.open
//
// A replay reads the headers of a fold when it reaches the fold. At any sign of damage all folds are replaced with their
// segments, so that an error describes the whole archive.

// foldMin is the length of the shortest series that has a fold.
const foldMin = 16

// fileName is a parsed name.
type fileName struct {
	id  fileID
	ext string
}

// fold is the part of a placeholder that a real file lacks.
type fold struct {
	names    []fileName
	segments []*file // nil until the headers are read
}

// foldSeries returns the files and folds for a sorted directory listing. It calls read for each file outside the folds.
func foldSeries(listing []string, read func(fileName) *file) (files []*file) {
	names := make([]fileName, 0, len(listing))
	newestBase := 0
	for _, name := range listing {
		if id, ext, ok := parseName(name); ok {
			if ext == baseExt {
				newestBase = len(names)
			}
			names = append(names, fileName{id, ext})
		}
	}
	for i := 0; i < len(names); i++ {
		first := read(names[i])
		files = append(files, first)
		if n := seriesLength(names[i:max(i, newestBase)]); n >= foldMin {
			inner := names[i+1 : i+n-1]
			i += n - 1
			end := read(names[i])
			h := header{ID: inner[0].id, Continues: true, From: first.To, To: end.From}
			files = append(files, &file{header: h, ext: segmentExt, fold: &fold{names: inner}}, end)
		}
	}
	return files
}

// seriesLength counts the leading segments that have one history and consecutive numbers.
func seriesLength(names []fileName) int {
	for i, name := range names {
		if name.ext != segmentExt || name.id != (fileID{names[0].id.Number + uint64(i), names[0].id.History}) {
			return i
		}
	}
	return len(names)
}

// segmentsOf reads the headers of a fold's segments, once.
func (a *Archive) segmentsOf(f *file) []*file {
	if f.fold.segments == nil {
		for _, name := range f.fold.names {
			f.fold.segments = append(f.fold.segments, a.readHeader(name))
		}
	}
	return f.fold.segments
}

// checkFold reports whether a fold's segments lead from its beginning to its end. If not, it replaces all folds.
func (a *Archive) checkFold(f *file) bool {
	at := f.From
	intact := true
	for _, segment := range a.segmentsOf(f) {
		intact = intact && segment.err == nil && segment.From.Position == at.Position
		at = segment.To
	}
	if intact && at == f.To { // a replay ends at any other mark
		return true
	}
	a.unfold()
	return false
}

// checkFolds checks the folds after a file number, until it has read limit headers. It returns the number for the next
// call, which is 0 after the last fold.
func (a *Archive) checkFolds(after uint64, limit int) uint64 {
	for _, h := range a.Histories {
		for _, f := range h.files {
			switch {
			case f.fold == nil || f.ID.Number <= after:
			case limit <= 0 || !a.checkFold(f):
				return after
			default:
				after = f.ID.Number
				limit -= len(f.fold.names)
			}
		}
	}
	return 0
}

// unfolded returns the files, with each fold replaced by its segments.
func (a *Archive) unfolded(files []*file) (all []*file) {
	for _, f := range files {
		if f.fold == nil {
			all = append(all, f)
		} else {
			all = append(all, a.segmentsOf(f)...)
		}
	}
	return all
}

// unfold replaces all folds, and updates the spans.
func (a *Archive) unfold() {
	for _, h := range a.withBranches() {
		h.files = a.unfolded(h.files)
		h.listed = a.unfolded(h.listed)
	}
	a.findSpans()
}

// isRegular reports whether no damage, branch or file of a later release is known.
func (a *Archive) isRegular() bool {
	return !slices.ContainsFunc(a.Histories, func(h *History) bool { return len(h.Damage)+len(h.newer)+len(h.branches) > 0 })
}

// ReadHeaders reads the headers that Open has skipped. Only then are all sizes and all truncated files known.
func (a *Archive) ReadHeaders() error {
	var files []*file
	for _, h := range a.Histories {
		files = append(files, a.unfolded(h.listed)...)
	}
	a.arrange(files)
	return a.denied
}
