// Package archiveflag has the flags, output and exit codes that the commands which read an archive share.
package archiveflag

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
)

// TimeForms is the part of a flag's help that describes a Time.
const TimeForms = `RFC 3339, or as in "10m ago"`

// BindHistory adds --history to cmd.
func BindHistory(cmd *cobra.Command, id *string) {
	cmd.Flags().StringVar(id, "history", "", "use only the archive's history with this `ID`, from holdfast archive list")
}

// BindTarget adds the flags that select a point to cmd.
func BindTarget(cmd *cobra.Command, t *archive.Target) {
	cmd.Flags().Var((*Revision)(&t.Revision), "to-revision", "the point just after the command that created this revision (default: the archive's end)")
	cmd.Flags().Var((*Time)(&t.Time), "to-time", "the last point that is certainly not after this time: "+TimeForms)
	BindHistory(cmd, &t.History)
}

// Reader is an archive that reports its progress on standard error.
type Reader struct {
	*archive.Archive
	status *cli.StatusLine
	shown  bool
	warned map[string]bool
}

// progressEvery is the time between two updates of the progress line.
const progressEvery = 500 * time.Millisecond

// Open opens an archive without writing to its directory.
func Open(cmd *cobra.Command, dir string) (*Reader, error) {
	a, err := archive.Open(disk.ReadOnly{}, dir)
	if err != nil {
		return nil, err
	}
	r, last := &Reader{Archive: a, status: cli.NewStatusLine(cmd.ErrOrStderr()), warned: map[string]bool{}}, time.Now()
	a.Progress = func(file string, revision int64) {
		if time.Since(last) >= progressEvery {
			last, r.shown = time.Now(), true
			r.status.Show(fmt.Sprintf("reading %s, at revision %d", file, revision), false)
		}
	}
	return r, nil
}

// ClearProgress erases the progress line, before other output.
func (r *Reader) ClearProgress() {
	if r.shown {
		r.shown = false
		r.status.Clear()
	}
}

// PrintWarnings writes each warning to standard error, unless an earlier call has.
func (r *Reader) PrintWarnings(warnings ...string) {
	for _, w := range warnings {
		if !r.warned[w] {
			r.warned[w] = true
			r.status.Say("warning: "+w, false)
		}
	}
}

// PrintPeriod names the period outside which no change can be listed.
func (r *Reader) PrintPeriod(f archive.Filter) {
	if from, to := r.Period(f); from != 0 {
		r.status.Say(fmt.Sprintf("The archive covers %v to %v. Earlier and later changes may be missing.", from, to), false)
	}
}

// Finish erases the progress line, and gives an error about damage its exit code.
func (r *Reader) Finish(err error) error {
	r.ClearProgress()
	if errors.Is(err, archive.ErrDamaged) {
		return cli.ExitWith(cli.ExitData, err)
	}
	return err
}

// CheckAge returns an error unless the archive has every write that is older than maxAge. A maxAge of 0 accepts any age.
func (r *Reader) CheckAge(maxAge time.Duration, now time.Time) error {
	_, end := r.Period(archive.Filter{})
	switch {
	case maxAge == 0 || end == 0: // Err reports an archive without a restorable point
	case end < archive.TimeOf(now.Add(-maxAge)):
		return fmt.Errorf("the archive is complete only up to %v, which is more than %v ago: check the follower, and any job that copies the archive", end, maxAge)
	case end > archive.TimeOf(now.Add(changeset.FutureMax)):
		return fmt.Errorf("the archive ends in the future, at %v, so its age is unknown: check the clocks of the follower and this machine", end)
	}
	return nil
}

// Restore validates the target, replays the archive up to the target, and prints the warnings.
func (r *Reader) Restore(t archive.Target) (*archive.Restored, error) {
	latest := archive.TimeOf(time.Now().Add(changeset.FutureMax))
	for _, s := range r.Spans() {
		latest = max(latest, s.To.Received)
	}
	switch {
	case t.Revision != 0 && t.Time != 0:
		return nil, cli.ExitWith(cli.ExitUsage, errors.New("both a revision and a time are given: pass only one of them"))
	case t.Time > latest:
		return nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%v is in the future: check the date and the time zone", t))
	}
	restored, err := r.Archive.Restore(t)
	if err == nil {
		r.PrintWarnings(restored.Warnings...)
	}
	return restored, r.Finish(err)
}

// RestoreExactly is Restore for a command that stores the point. It refuses a time or an end whose revision is unknown.
// revisionFlag is the command's flag for a revision.
func (r *Reader) RestoreExactly(t archive.Target, revisionFlag string) (*archive.Restored, error) {
	restored, err := r.Restore(t)
	if err == nil && restored.MayBeEarly {
		return nil, fmt.Errorf("the archive doesn't show which revision was current at %v, so the point could lack earlier writes: find the revision with holdfast archive log, and pass %s %d or a later revision",
			t, revisionFlag, restored.Revision)
	}
	return restored, err
}

// Changes lists changes like Archive.Changes, and then warns of the changes that may be missing.
func (r *Reader) Changes(f archive.Filter, visit func(*archive.Change) error) error {
	err := r.Archive.Changes(f, visit)
	r.PrintWarnings(r.Omissions(f)...)
	return r.Finish(err)
}
