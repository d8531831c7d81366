package archive

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/vfs"
)

// segmentBlockBytes is the uncompressed size at which a block of a finished segment is full.
const segmentBlockBytes = 256 << 10

// finishJournal rewrites a journal's batches, up to the mark to, as the segment with the given number. The segment has
// large blocks, which compress better. The caller removes the journal.
func finishJournal(fs vfs.FS, dir string, id fileID, number uint64, to Mark) error {
	in, h, err := openFile(fs, dir, id, journalExt)
	if err != nil {
		return err
	}
	defer in.close()
	h.ID.Number, h.To = number, to
	out, err := createFile(fs, dir, segmentExt, h)
	if err != nil {
		return err
	}
	defer out.close()
	var block []byte
	var writeErr error
	end, readErr := in.eachBatch(h, func(b *batch) error {
		if len(block) >= segmentBlockBytes {
			writeErr, block = out.write(block), block[:0]
		}
		block = b.append(block)
		return writeErr
	})
	if writeErr != nil || end != to {
		return errors.Join(fmt.Errorf("cannot copy %s beyond entry %d", in.path, end.Index), readErr)
	}
	if err := out.write(block); err != nil {
		return err
	}
	return out.publish(fs)
}

// recoverFiles removes an earlier follower's temporary files, finishes its journal, and skips the used numbers.
func (r *recorder) recoverFiles() error {
	// A killed follower may have renamed a file without syncing the directory.
	if err := r.FS.SyncDir(r.Dir); err != nil {
		return err
	}
	names, err := r.FS.List(r.Dir)
	if err != nil {
		return err
	}
	var journals []fileID
	var newest fileID
	for _, name := range names {
		id, ext, ours := parseName(strings.TrimSuffix(strings.TrimSuffix(name, tempSuffix), damagedSuffix))
		switch {
		case !ours:
		case strings.HasSuffix(name, tempSuffix):
			err = errors.Join(err, r.FS.Remove(filepath.Join(r.Dir, name)))
		case ext == journalExt && IsFileName(name):
			journals, newest = append(journals, id), id
		default:
			newest = id
		}
	}
	r.next.Number = max(r.next.Number, newest.Number+1)
	for _, id := range journals {
		if err == nil {
			err = r.recoverJournal(id, names, id == newest)
		}
	}
	return err
}

// segmentFrom returns the first segment among the sorted names that has the history of id, and at least its number.
func segmentFrom(names []string, id fileID) (segment fileID, found bool) {
	first, _ := slices.BinarySearch(names, id.name(segmentExt))
	for _, name := range names[first:] {
		if segment, ext, _ := parseName(name); ext == segmentExt && segment.History == id.History {
			return segment, true
		}
	}
	return fileID{}, false
}

// recoverJournal replaces a journal with a segment. It keeps a journal that may have more data than the segment.
//
// The segment gets a new number. If the disk was reverted, a copy of the archive may already have a longer segment with
// the journal's number, which must not be overwritten.
func (r *recorder) recoverJournal(id fileID, names []string, newest bool) error {
	a := &Archive{fs: r.FS, Dir: r.Dir}
	journal := a.describe(id, journalExt, true)
	path := filepath.Join(r.Dir, journal.name())
	switch next, found := segmentFrom(names, id); {
	case unusable(journal.err):
		return fmt.Errorf("%s: %w", path, journal.err)
	case journal.To.Index == 0: // the header is unreadable
	case found:
		if segment := a.describe(next, segmentExt, true); segment.err != nil || !a.replaces(segment, journal) {
			return nil
		}
	case !newest: // a new number would put the entries after later files
		return nil
	default:
		r.next.Number++
		if err := finishJournal(r.FS, r.Dir, id, r.next.Number-1, journal.To); err != nil {
			return err
		}
	}
	if journal.err == nil {
		return r.FS.Remove(path)
	}
	r.report(Problem, "%s is damaged (%v), and is kept with the suffix %s; fetching its entries again", path, journal.err, damagedSuffix)
	return r.FS.Rename(path, path+damagedSuffix)
}
