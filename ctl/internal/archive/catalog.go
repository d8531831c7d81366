package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/vfs"
)

// Archive describes the files that a directory had when Open read it. A follower may write to the directory meanwhile.
// When a method finds a damaged file, it updates the histories.
type Archive struct {
	Dir       string
	Histories []*History // oldest first
	// Progress, if set, is called often during a replay, with the name of the file and the revision so far.
	Progress func(file string, revision int64)
	// SkipHashes disables the comparison with the recorded state hashes.
	SkipHashes bool

	fs     vfs.FS
	denied error // set if this user may not read a file
}

// History is the part of an archive that comes from one log.
type History struct {
	ID    string
	Spans []*Span // oldest first
	// Damage describes each file that is known to be damaged or missing.
	Damage []string

	newer    []string   // describes each file that only a later release can read
	files    []*file    // in the order of their names
	listed   []*file    // like files, but includes the files of the branches; nil in a branch
	branches []*History // see branch.go
}

// Span is a range in which every point can be restored.
type Span struct {
	History  *History
	From, To Mark

	files []*file // an intact base, and then segments and intact bases, each beginning where the previous file ends
}

// file describes a base or a segment. In a damaged segment, To is the end of the usable part. Both marks are zero if
// the header is unreadable.
type file struct {
	header
	ext     string
	size    int64
	err     error // the damage, if any is known
	checked bool  // all checksums have been verified
	fold    *fold // nil for a real file; see fold.go
}

func (f *file) name() string { return f.ID.name(f.ext) }
func (f *file) isBase() bool { return f.ext == baseExt }

// ErrEmpty means that a directory has no file of an archive.
var ErrEmpty = errors.New("no archive")

// Open reads the headers of an archive's files, except for most segments before the newest base.
func Open(fs vfs.FS, dir string) (*Archive, error) {
	a, err := scan(fs, dir)
	if errors.Is(err, vfs.ErrNotExist) || err == nil && len(a.Histories) == 0 {
		return nil, fmt.Errorf("%w in %s: pass the directory that holdfast backup --follow writes", ErrEmpty, dir)
	}
	return a, err
}

// scanAttempts bounds how often scan repeats because a follower has renamed or deleted files.
const scanAttempts = 10

// scan is like Open, but accepts an empty directory.
func scan(disk vfs.FS, dir string) (*Archive, error) {
	a := &Archive{Dir: dir, fs: disk}
	known := map[fileName]*file{}
	read := func(name fileName) *file {
		if known[name] == nil {
			known[name] = a.readHeader(name)
		}
		return known[name]
	}
	var files []*file
	var names []string
	for range scanAttempts {
		listed, err := disk.List(dir)
		if err != nil {
			return nil, err
		}
		if slices.Equal(listed, names) {
			break
		}
		names = listed
		files = foldSeries(names, read)
		if a.denied != nil {
			return nil, a.denied
		}
	}
	a.arrange(files)
	if !a.isRegular() {
		return a, a.ReadHeaders()
	}
	return a, nil
}

// readHeader describes a listed file. A lack of permission is no damage, and is recorded separately.
func (a *Archive) readHeader(name fileName) *file {
	f := a.describe(name.id, name.ext, false)
	if a.denied == nil && errors.Is(f.err, fs.ErrPermission) {
		a.denied = fmt.Errorf("%w: run the command as the archive's owner", f.err)
	}
	return f
}

// arrange divides the files into histories, branches and spans.
func (a *Archive) arrange(files []*file) {
	a.Histories = nil
	for _, f := range files {
		a.add(f)
	}
	for _, h := range a.Histories {
		a.findBranches(h)
	}
	a.findSpans()
}

// open opens a file. If the follower has finished a journal meanwhile, open returns the resulting segment.
func (a *Archive) open(id fileID, ext string) (*blockFile, header, error) {
	in, h, err := openFile(a.fs, a.Dir, id, ext)
	if ext == journalExt && errors.Is(err, vfs.ErrNotExist) {
		names, _ := a.fs.List(a.Dir) // without a list, the journal counts as missing
		if segment, found := segmentFrom(names, id); found {
			return openFile(a.fs, a.Dir, segment, segmentExt)
		}
	}
	return in, h, err
}

// eachBatch calls visit for the batches of a segment, journal or fold, without replay.
func (a *Archive) eachBatch(f *file, visit func(*batch) error) error {
	if f.fold != nil {
		for _, segment := range a.segmentsOf(f) {
			if err := a.eachBatch(segment, visit); err != nil {
				return err
			}
		}
		return nil
	}
	a.progress(f, f.From.Revision)
	in, h, err := a.open(f.ID, f.ext)
	if err != nil {
		return err
	}
	defer in.close()
	_, err = in.eachBatch(h, visit)
	return err
}

// describe reads a file's header. It reads all blocks too if whole is set, or if the file has no trailer.
func (a *Archive) describe(id fileID, ext string, whole bool) *file {
	in, h, err := a.open(id, ext)
	if err != nil {
		return &file{header: header{ID: id}, ext: ext, err: err}
	}
	defer in.close()
	f := &file{header: h, ext: ext, size: in.size, checked: whole || in.journal || !in.hasTrailer()}
	if f.checked && f.isBase() {
		f.err = in.eachBlock(func([]byte) error { return nil })
	} else if f.checked {
		f.To, f.err = in.eachBatch(h, func(*batch) error { return nil })
	}
	return f
}

// check verifies the checksums of a file, and reports whether the file is intact.
func (a *Archive) check(f *file) bool {
	if !f.checked && f.err == nil {
		a.progress(f, f.From.Revision)
		*f = *a.describe(f.ID, f.ext, true)
	}
	return f.err == nil
}

func (a *Archive) progress(f *file, revision int64) {
	if a.Progress != nil {
		a.Progress(f.name(), revision)
	}
}

// add appends a file to its history. A crash or a copy can leave a journal beside the segment that replaced the journal.
func (a *Archive) add(f *file) {
	h := a.history(f.ID.history())
	if h == nil {
		a.Histories = append(a.Histories, &History{ID: f.ID.history(), listed: []*file{f}})
		return
	}
	switch previous := last(h.listed); {
	case previous.ID != f.ID || previous.isBase():
		h.listed = append(h.listed, f)
	case previous.err != nil && f.To.Index > previous.To.Index:
		f.err = fmt.Errorf("used in place of %s: %w", previous.name(), previous.err)
		*previous = *f
	}
}

func (a *Archive) history(id string) *History {
	for _, h := range a.withBranches() {
		if h.ID == id {
			return h
		}
	}
	return nil
}

func last[T any](list []T) T { return list[len(list)-1] }

func (a *Archive) findSpans() {
	for _, h := range a.withBranches() {
		a.forgetExpired(h)
		h.findSpans()
		h.findDamage(a.Dir)
	}
}

// forgetExpired drops the files that a follower has deleted since they were listed. A follower deletes the oldest files
// first, up to a base. Any other file that has vanished is damage.
func (a *Archive) forgetExpired(h *History) {
	vanished := func(f *file) bool { return errors.Is(f.err, vfs.ErrNotExist) }
	for {
		i := slices.IndexFunc(h.files, vanished)
		base := slices.IndexFunc(h.files[i+1:], (*file).isBase)
		if i < 0 || base < 0 || !vanished(a.describe(h.files[0].ID, h.files[0].ext, false)) {
			return
		}
		h.files = h.files[i+1+base:]
	}
}

func (h *History) findSpans() {
	h.Spans = nil
	var span *Span
	for _, f := range h.files {
		switch {
		case f.isBase() && f.err != nil:
		case span != nil && f.From.Position == span.To.Position:
			span.To, span.files = f.To, append(span.files, f)
		case f.isBase():
			span = &Span{History: h, From: f.From, To: f.To, files: []*file{f}}
			h.Spans = append(h.Spans, span)
		}
	}
}

// findDamage ignores the segments before the first base, which an interrupted deletion of expired files leaves behind.
func (h *History) findDamage(dir string) {
	h.Damage, h.newer = nil, nil
	first := slices.IndexFunc(h.files, (*file).isBase)
	if first < 0 {
		h.Damage = []string{filepath.Join(dir, h.files[0].ID.name(baseExt)) + " or an earlier base is missing"}
		return
	}
	var previous *file
	for _, f := range h.files[first:] {
		if previous != nil && previous.err == nil && (f.Continues && f.From.Position != previous.To.Position || f.forgets(previous)) {
			h.Damage = append(h.Damage, fmt.Sprintf("%s is missing or incomplete: %s doesn't continue %s",
				filepath.Join(dir, missingBetween(previous, f)), f.name(), previous.name()))
		}
		previous = f
		if errors.Is(f.err, errVersion) {
			h.newer = append(h.newer, fmt.Sprintf("%s was %v", filepath.Join(dir, f.name()), f.err))
		} else if f.err != nil {
			h.Damage = append(h.Damage, fmt.Sprintf("%s is damaged: %v", filepath.Join(dir, f.name()), f.err))
		}
	}
}

// missingBetween returns the name of the first file that is expected between two files.
func missingBetween(previous, next *file) string {
	id := previous.ID
	if previous.ext == segmentExt {
		id.Number++
	}
	if id == next.ID {
		return id.name(baseExt)
	}
	if next.ID.Number > id.Number+1 { // a follower skips numbers when it starts
		return id.name(segmentExt) + " or a later file"
	}
	return id.name(segmentExt)
}

// missingEnd returns the path of the file that would continue h, if the next history's first base counts more entries
// than h's end. That is not proof of damage, because the user may have deleted a history between the two.
func (a *Archive) missingEnd(h *History) string {
	i := slices.Index(a.Histories, h)
	if i < 0 || h == last(a.Histories) {
		return ""
	}
	end, next := last(h.files), a.Histories[i+1].files[0]
	if next.Continues || next.From.Bytes <= end.To.Bytes {
		return ""
	}
	return filepath.Join(a.Dir, missingBetween(end, next))
}

// Suspicions describes the files that are missing unless they were deleted on purpose. Such a file is not Damage,
// because an intact archive can look the same. Suspicions also describes the branches, and the files of a later release.
func (a *Archive) Suspicions() (list []string) {
	for _, h := range a.Histories {
		if first := slices.IndexFunc(h.files, (*file).isBase); first > 0 {
			list = append(list, fmt.Sprintf("%s or an earlier base is missing, so the changes up to revision %d are not restorable. Copy the archive again, unless --keep-for is deleting those changes",
				filepath.Join(a.Dir, h.files[0].ID.name(baseExt)), h.files[first-1].To.Revision))
		}
		if missing := a.missingEnd(h); missing != "" {
			list = append(list, fmt.Sprintf("%s is missing, unless a later history was deleted: the follower stored more changes of history %s. Copy the archive again", missing, h.ID))
		}
		list = append(list, h.branchWarnings()...)
	}
	return append(list, a.newerFiles()...)
}

// endIsRestorable reports whether the last span reaches the end of the history's last file.
func (h *History) endIsRestorable() bool {
	f := last(h.files)
	return len(h.Spans) > 0 && last(h.Spans).To.Position == f.To.Position && (f.err == nil || f.isBase())
}

// Spans returns the spans of all histories and their branches, oldest history first.
func (a *Archive) Spans() (spans []*Span) {
	for _, h := range a.withBranches() {
		spans = append(spans, h.Spans...)
	}
	return spans
}

// RevisionMax returns the highest revision that any file records.
func (a *Archive) RevisionMax() (revision int64) {
	for _, h := range a.withBranches() {
		revision = max(revision, h.revisionMax())
	}
	return revision
}

// Ends returns the positions with the highest revisions in a history and in the newest history.
func (a *Archive) Ends(history string) (given, newest feed.Position) {
	return a.history(history).highest(), last(a.Histories).highest()
}

func (h *History) revisionMax() int64 { return h.highest().Revision }

func (h *History) highest() feed.Position {
	return slices.MaxFunc(h.files, func(a, b *file) int { return cmp.Compare(a.To.Revision, b.To.Revision) }).To.Position
}

// Size returns the number of bases in the span, and the size of all its files. It requires Archive.ReadHeaders.
func (s *Span) Size() (bases int, bytes int64) {
	for _, f := range s.files {
		bytes += f.size
		if f.isBase() {
			bases++
		}
	}
	return bases, bytes
}

// OpenEnded reports whether the span ends while the follower was catching up. To.Revision is then a lower bound.
func (s *Span) OpenEnded() bool { return s.To.HashFormat == 0 }

// Revisions describes the span's range of revisions.
func (s *Span) Revisions() string {
	if s.OpenEnded() {
		return fmt.Sprintf("%d to at least %d", s.From.Revision, s.To.Revision)
	}
	return fmt.Sprintf("%d to %d", s.From.Revision, s.To.Revision)
}

func (s *Span) String() string {
	return fmt.Sprintf("history %s: revisions %s, %v to %v", s.History.ID, s.Revisions(), s.From.Received, s.To.Received)
}

// Missing describes the changes between two spans of one history.
func Missing(end, next Mark) string {
	what := fmt.Sprintf("the changes after revision %d up to revision %d", end.Revision, next.Revision)
	if end.Revision == next.Revision {
		what = fmt.Sprintf("entries %d to %d, which changed no key", end.Index+1, next.Index)
	}
	return fmt.Sprintf("%s (%v to %v)", what, end.Confirmed, next.Received)
}

// restorable lists the spans, for the end of an error message.
func (a *Archive) restorable() string {
	var list strings.Builder
	for _, s := range a.Spans() {
		fmt.Fprintf(&list, "\n  %v", s)
	}
	return "\nRestorable points:" + cmp.Or(list.String(), " none")
}

// Damage describes each file that is known to be damaged or missing.
func (a *Archive) Damage() (list []string) {
	for _, h := range a.Histories {
		damage := slices.Clone(h.Damage)
		for _, b := range h.branches {
			damage = append(damage, b.Damage...)
		}
		slices.Sort(damage)
		list = append(list, slices.Compact(damage)...) // branches share files
	}
	return list
}

// newerFiles describes each history's first file that only a later release can read.
func (a *Archive) newerFiles() (list []string) {
	for _, h := range a.withBranches() {
		list = append(list, h.newer[:min(1, len(h.newer))]...)
	}
	return slices.Compact(list)
}

// ErrDamaged is wrapped by errors about damaged or missing files.
var ErrDamaged = errors.New("the archive is damaged")

// Err returns an error if any file is truncated, or is known to be damaged or to need a later release. After damage, it
// verifies the checksums of all files, so that the error can list the points that remain restorable.
func (a *Archive) Err() error {
	a.unfold()
	if a.denied != nil {
		return a.denied
	}
	if len(a.Damage()) == 0 {
		if newer := a.newerFiles(); len(newer) > 0 {
			return fmt.Errorf("%s: run the command with the members' release.%s", newer[0], a.restorable())
		}
		return nil
	}
	for _, h := range a.withBranches() {
		for _, f := range h.files {
			a.check(f)
		}
	}
	a.findSpans()
	return fmt.Errorf("%w:\n  %s\nCopy these files again, or choose a restorable revision or time.%s",
		ErrDamaged, strings.Join(a.Damage(), "\n  "), a.restorable())
}
