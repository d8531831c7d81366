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

// finishJournal rewrites a journal's batches, up to the mark to, as a segment. The segment has large blocks, which
// compress better. The caller removes the journal.
func finishJournal(fs vfs.FS, dir string, id fileID, to Mark) error {
	in, h, err := openFile(fs, dir, id, journalExt)
	if err != nil {
		return err
	}
	defer in.close()
	h.To = to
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

// recoverFiles removes an earlier follower's temporary files, and finishes its journal.
func (r *recorder) recoverFiles() error {
	// A killed follower may have renamed a file without syncing the directory.
	if err := r.FS.SyncDir(r.Dir); err != nil {
		return err
	}
	names, err := r.FS.List(r.Dir)
	if err != nil {
		return err
	}
	for _, name := range names { // a segment's temporary file sorts before the journal
		id, ext, ours := parseName(strings.TrimSuffix(strings.TrimSuffix(name, tempSuffix), damagedSuffix))
		switch {
		case !ours:
		case strings.HasSuffix(name, tempSuffix):
			err = r.FS.Remove(filepath.Join(r.Dir, name))
		case strings.HasSuffix(name, damagedSuffix):
			r.next.Number = id.Number + 1
		case ext == journalExt:
			_, finished := slices.BinarySearch(names, id.name(segmentExt))
			r.next.Number, err = id.Number+1, r.recoverJournal(id, finished)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recoverJournal replaces a journal with a segment. It keeps a journal that may have more data than the segment.
func (r *recorder) recoverJournal(id fileID, finished bool) error {
	a := &Archive{fs: r.FS, Dir: r.Dir}
	journal := a.describe(id, journalExt, true)
	path := filepath.Join(r.Dir, journal.name())
	switch {
	case unusable(journal.err):
		return fmt.Errorf("%s: %w", path, journal.err)
	case finished && a.describe(id, segmentExt, true).err != nil:
		return nil
	case !finished && journal.To.Index != 0:
		if err := finishJournal(r.FS, r.Dir, id, journal.To); err != nil {
			return err
		}
	}
	if journal.err == nil {
		return r.FS.Remove(path)
	}
	r.report(Problem, "%s is damaged (%v), and is kept with the suffix %s; fetching its entries again", path, journal.err, damagedSuffix)
	return r.FS.Rename(path, path+damagedSuffix)
}
