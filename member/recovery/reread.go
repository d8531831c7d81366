package recovery

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
)

// A read error may be transient, so it doesn't prove that data is damaged. A member that can't open its data
// therefore inspects the disk immediately, and then periodically while it waits for its peers. If the result
// changes, the member tries to open its data again.

var (
	// ErrReadFailed is wrapped by an error of Start if the disk returned I/O errors.
	ErrReadFailed = errors.New("the disk returned I/O errors, so the data may be intact: check the disk, and start the member again")
	// errReadAgain means that a second read of the disk gave a different result, so the fault may have been
	// transient. Start then tries to open the member again.
	errReadAgain = errors.New("the disk reads differently now")
)

const (
	// reopenedMax limits the immediate retries of replica.Open, which are made when a second read finds no damage.
	// Open may keep failing for a reason that the second read doesn't detect.
	reopenedMax = 2
	// rereadPauseMax caps the exponential backoff between a waiting member's inspections of its disk. After a slow
	// inspection, the member may wait longer than the backoff (see rereadFactor).
	rereadPauseMax = 16 * time.Second
	// rereadFactor is the minimum ratio of the interval between inspections to the duration of an inspection.
	// It keeps a member with a large disk from reading continuously.
	rereadFactor = 4
)

// findings is the result of one inspection of the disk.
type findings struct {
	walFault  string // describes the WAL's damage; empty if the WAL is intact
	snapshots []replica.CheckedSnapshot
	// mayOpen is true if the fault that replica.Open reported is no longer present, so another attempt may succeed.
	mayOpen bool
	readErr error // the first I/O error
}

func damaged(file replica.CheckedSnapshot) bool { return file.Err != nil }

// showsRestored reports whether a snapshot that was damaged in an earlier inspection is intact in the inspection f.
func (f findings) showsRestored(earlier []replica.CheckedSnapshot) bool {
	return slices.ContainsFunc(earlier, func(file replica.CheckedSnapshot) bool {
		return damaged(file) && slices.Contains(f.snapshots, replica.CheckedSnapshot{Info: file.Info})
	})
}

// wrapReadError annotates err, which aborts the start. If the inspection met an I/O error, the result wraps err, the
// I/O error and ErrReadFailed, to tell the operator that the data may be intact. If not, the result is err.
func (f findings) wrapReadError(err error) error {
	if f.readErr == nil {
		return err
	}
	return fmt.Errorf("%w (%w)\n%w", ErrReadFailed, f.readErr, err)
}

// readAgain inspects the disk once more, given the error that keeps the member from starting. It opens its own files,
// so it disturbs neither a repair in progress nor the peers' requests.
func (s *starter) readAgain(why error) findings {
	l := &damagedLog{why: why}
	if err := errors.Join(s.inspect(l.watch(s.fs), l), l.close()); err != nil {
		l.walFault, l.mayOpen = err.Error(), false
	}
	return l.findings
}

// shouldReopen reports whether to try opening the member again immediately, because a second inspection no longer
// found the fault. It counts each such attempt, and allows at most reopenedMax.
func (s *starter) shouldReopen(found findings) bool {
	if !found.mayOpen || s.reopened >= reopenedMax {
		return false
	}
	s.reopened++
	s.host.Warn("the data was unreadable, but a second read found it intact; opening it again. Check the disk")
	return true
}

// recheckWithoutPeers handles the start error of a member that has no peers to repair its disk. It inspects the disk
// once more. It returns errReadAgain if the fault is gone, and otherwise the error with which the member exits.
func (s *starter) recheckWithoutPeers(why error) error {
	found := s.readAgain(why)
	if s.shouldReopen(found) {
		return errReadAgain
	}
	return found.wrapReadError(why)
}

// rereadTimer schedules the periodic disk inspections of a member that is waiting for repair or readmission. due is
// the time of the next inspection, and pause is the current interval.
type rereadTimer struct{ due, pause time.Duration }

// readsDifferently inspects the disk if an inspection is due, and reports whether the result has changed.
func (r *rejoin) readsDifferently() bool {
	before, began := r.log.findings, r.host.Now()
	flawless := before.walFault == "" && !before.mayOpen && before.readErr == nil && !slices.ContainsFunc(before.snapshots, damaged)
	// Skip the inspection if it is not due yet, or if there is no fault to recheck. Also skip it while a quorum is
	// processing this member's request to rejoin, because the member must not return to its old disk then. The quorum
	// may already have demoted the member to a learner, and only completing the rejoin makes it a voter again.
	if r.empty() || flawless || began < r.reread.due || r.note.Asked && r.sawQuorum {
		return false
	}
	found := r.readAgain(r.why)
	r.reread.pause = min(2*max(r.reread.pause, rejoinPause), rereadPauseMax)
	r.reread.due = began + max(r.reread.pause, rereadFactor*(r.host.Now()-began))
	changed := found.mayOpen || found.walFault != before.walFault || found.showsRestored(before.snapshots) || before.readErr != nil && found.readErr == nil
	if changed {
		r.host.Warn("the disk reads differently now; opening the data again. Check the disk")
	}
	return changed
}

// watchedFS wraps a file system and records the first I/O error of a read. The WAL reports such an error as
// corruption, but the operator needs to know that the data may be intact.
type watchedFS struct {
	disk.FS
	found *findings // receives the error; nil after stop
}

func (f *findings) watch(fs disk.FS) *watchedFS { return &watchedFS{fs, f} }

// stop ends the recording. It must be called before the open files are used concurrently.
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
