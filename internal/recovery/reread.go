package recovery

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/server/replica"
)

// A failed read is no evidence of damage. A member that can't open its data inspects the disk at
// once, and again for as long as it waits. If the result changes, the start begins anew.

var (
	// ErrReadFailed is wrapped by an error of Start if the disk returned I/O errors.
	ErrReadFailed = errors.New("the disk returned I/O errors, so the data may be intact: check the disk, and start the member again")
	// errReadAgain makes Start open the member again.
	errReadAgain = errors.New("the disk reads differently now")
)

const (
	// reopenedMax bounds the attempts without a pause: replica.Open may fail where inspect doesn't.
	reopenedMax = 2
	// rereadPauseMax is the longest pause between two inspections of a small disk.
	rereadPauseMax = 16 * time.Second
	// rereadShare limits the inspections of a large disk to a fraction of the waiting time.
	rereadShare = 4
)

// findings are the result of one inspection.
type findings struct {
	walFault  string // "": the WAL is intact
	snapshots []replica.CheckedSnapshot
	// mayOpen: the fault that replica.Open has reported is gone.
	mayOpen bool
	readErr error // the first I/O error
}

func damaged(file replica.CheckedSnapshot) bool { return file.Err != nil }

// restores reports whether a snapshot that was damaged in an earlier inspection is intact.
func (f findings) restores(earlier []replica.CheckedSnapshot) bool {
	return slices.ContainsFunc(earlier, func(file replica.CheckedSnapshot) bool {
		return damaged(file) && slices.Contains(f.snapshots, replica.CheckedSnapshot{Info: file.Info})
	})
}

// blame adds the inspection's I/O error, if there was one, to an error that ends the start.
func (f findings) blame(err error) error {
	if f.readErr == nil {
		return err
	}
	return fmt.Errorf("%w (%w)\n%w", ErrReadFailed, f.readErr, err)
}

// readAgain inspects the disk without disturbing a repair or the peers' requests.
func (s *starter) readAgain(why error) findings {
	l := &damagedLog{why: why}
	if err := errors.Join(s.inspect(l.watch(s.fs), l), l.close()); err != nil {
		l.walFault, l.mayOpen = err.Error(), false
	}
	return l.findings
}

// reopens reports whether the member is to be opened again without a pause.
func (s *starter) reopens(found findings) bool {
	if !found.mayOpen || s.reopened >= reopenedMax {
		return false
	}
	s.reopened++
	s.host.Warn("the data was unreadable, but a second read found it intact; opening it again. Check the disk")
	return true
}

// checkAlone is getHelp for a member without peers, which exits instead of waiting.
func (s *starter) checkAlone(why error) error {
	found := s.readAgain(why)
	if s.reopens(found) {
		return errReadAgain
	}
	return found.blame(why)
}

// rereadTimer schedules the inspections of a waiting member.
type rereadTimer struct{ due, pause time.Duration }

// readsDifferently inspects the disk when that is due, and reports whether the result has changed.
func (r *rejoin) readsDifferently() bool {
	before, began := r.log.findings, r.host.Now()
	flawless := before.walFault == "" && !before.mayOpen && before.readErr == nil && !slices.ContainsFunc(before.snapshots, damaged)
	// A quorum that was asked may have made this member a learner, and only the rejoin undoes that.
	if r.empty() || flawless || began < r.reread.due || r.note.Asked && r.sawQuorum {
		return false
	}
	found := r.readAgain(r.why)
	r.reread.pause = min(2*max(r.reread.pause, rejoinPause), rereadPauseMax)
	r.reread.due = began + max(r.reread.pause, rereadShare*(r.host.Now()-began))
	changed := found.mayOpen || found.walFault != before.walFault || found.restores(before.snapshots) || before.readErr != nil && found.readErr == nil
	if changed {
		r.host.Warn("the disk reads differently now; opening the data again. Check the disk")
	}
	return changed
}

// watchedFS records the first I/O error of a read, which the WAL reports as corruption.
type watchedFS struct {
	disk.FS
	found *findings // nil after stop
}

func (f *findings) watch(fs disk.FS) *watchedFS { return &watchedFS{fs, f} }

// stop must precede any concurrent use of the open files.
func (w *watchedFS) stop() { w.found = nil }

func (w *watchedFS) Open(name string) (disk.File, error) {
	file, err := w.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return watchedFile{file, w}, nil
}

type watchedFile struct {
	disk.File
	fs *watchedFS
}

func (f watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	if found := f.fs.found; found != nil && found.readErr == nil && err != nil && err != io.EOF {
		found.readErr = err
	}
	return n, err
}
