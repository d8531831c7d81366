package archive

import (
	"errors"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/vfs"
)

// maintain checks that the end of the archive is restorable, and deletes expired files. If scrub is set, it verifies
// the checksums of the files that the end depends on. It may run concurrently with record.
func (r *recorder) maintain(now instant, scrub bool) error {
	a, err := scan(r.FS, r.Dir)
	if err != nil || len(a.Histories) == 0 {
		return err
	}
	newest := last(a.Histories)
	intact := newest.endIsRestorable()
	if intact && scrub {
		files := last(newest.Spans).filesFrom(Target{}.reachableFrom)
		intact = !slices.ContainsFunc(files, func(f *file) bool { return !a.check(f) })
		a.findSpans()
	}
	if !intact {
		for _, damage := range newest.Damage {
			r.report(Problem, "%s; taking a new base. Run holdfast archive verify", damage)
		}
		r.needsBase.Store(true)
		return nil
	}
	for _, h := range a.Histories {
		if err := r.remove(r.expired(a, h, now)); err != nil {
			return err
		}
	}
	return nil
}

// expired returns a history's files before its newest intact base that is older than KeepFor. Each history therefore
// keeps its last base and all later entries. The base must be old by both clocks, so that neither a clock that jumps
// ahead nor a long outage expires the archive.
func (r *recorder) expired(a *Archive, h *History, now instant) []*file {
	if r.KeepFor == 0 {
		return nil
	}
	for i, f := range slices.Backward(h.files) {
		age := min(int64(now.wall-f.From.Received), r.uptime(now)-f.From.Uptime)
		if i > 0 && f.isBase() && age > r.KeepFor.Milliseconds() && a.check(f) {
			return h.files[:i]
		}
	}
	return nil
}

// remove deletes files oldest first. It syncs the directory after each base, so a crash leaves no hole after a base.
func (r *recorder) remove(files []*file) error {
	if len(files) == 0 {
		return nil
	}
	if err := r.FS.SyncDir(r.Dir); err != nil { // record may just have renamed the base that replaces the files
		return err
	}
	for _, f := range files {
		err := r.FS.Remove(filepath.Join(r.Dir, f.name()))
		if err == nil && f.isBase() {
			err = r.FS.SyncDir(r.Dir)
		}
		if err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
	}
	r.report(Info, "deleted the expired files of history %s before revision %d", files[0].ID.history(), last(files).To.Revision)
	return nil
}
