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

// A read error may be transient, so it doesn't prove that data is damaged. A member that can't open its data
// therefore inspects the disk immediately, and then periodically while it waits for its peers. If the result
// changes, the member tries to open its data again.

var (
	// ErrReadFailed is wrapped by an error of Start if the disk returned I/O errors.
	ErrReadFailed = errors.New("the disk returned I/O errors, so the data may be intact: check the disk, and start the member again")
	// errReadAgain makes Start open the member again.
	errReadAgain = errors.New("the disk reads differently now")
)

const (
	// reopenedMax limits the immediate retries of replica.Open, which may keep failing although inspect finds
	// no damage.
	reopenedMax = 2
	// rereadPauseMax is the longest pause between two inspections of a small disk.
	rereadPauseMax = 16 * time.Second
	// rereadFactor is the minimum ratio of the interval between inspections to the duration of an inspection.
	// It keeps a member with a large disk from reading continuously.
	rereadFactor = 4
)

// findings is the result of one inspection of the disk.
type findings struct {
	walFault  string // describes the WAL's damage; empty if the WAL is intact
	snapshots []replica.CheckedSnapshot
	// mayOpen is true if the fault that replica.Open reported is no longer present.
	mayOpen bool
	readErr error // the first I/O error
}

func damaged(file replica.CheckedSnapshot) bool { return file.Err != nil }

// showsRestored reports whether f found a snapshot intact that was damaged in an earlier inspection.
func (f findings) showsRestored(earlier []replica.CheckedSnapshot) bool {
	return slices.ContainsFunc(earlier, func(file replica.CheckedSnapshot) bool {
		return damaged(file) && slices.Contains(f.snapshots, replica.CheckedSnapshot{Info: file.Info})
	})
}

// wrapReadError adds the inspection's I/O error, if there was one, to an error that aborts the start.
func (f findings) wrapReadError(err error) error {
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

// shouldReopen reports whether to retry opening the member immediately, and if so counts the attempt.
func (s *starter) shouldReopen(found findings) bool {
	if !found.mayOpen || s.reopened >= reopenedMax {
		return false
	}
	s.reopened++
	s.host.Warn("the data was unreadable, but a second read found it intact; opening it again. Check the disk")
	return true
}

// recheckWithoutPeers takes the place of repairOrRejoin for a member that has no peers. It inspects the disk
// once more, and returns either errReadAgain or an error with which the member exits.
func (s *starter) recheckWithoutPeers(why error) error {
	found := s.readAgain(why)
	if s.shouldReopen(found) {
		return errReadAgain
	}
	return found.wrapReadError(why)
}

// rereadTimer schedules the inspections of a waiting member.
type rereadTimer struct{ due, pause time.Duration }

// readsDifferently inspects the disk if an inspection is due, and reports whether the result has changed.
func (r *rejoin) readsDifferently() bool {
	before, began := r.log.findings, r.host.Now()
	flawless := before.walFault == "" && !before.mayOpen && before.readErr == nil && !slices.ContainsFunc(before.snapshots, damaged)
	// Don't return to the old disk while a readmission is in progress. The quorum may already have demoted this
	// member to a learner, and only completing the rejoin makes it a voter again.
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

// watchedFS records the first I/O error of a read. The WAL reports such an error as corruption, but the
// operator needs to know that the data may be intact.
type watchedFS struct {
	disk.FS
	found *findings // nil after stop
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
