package archive

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/vfs"
)

// surveyHeaders is the number of old segments that one periodic check opens: those of about 16 days.
const surveyHeaders = 4608

// survey scans the directory, and updates the metrics that describe its files. Successive calls take turns through the
// folds, each reading about the given number of headers. It may run concurrently with record.
func (r *recorder) survey(headers int) (*Archive, error) {
	r.surveying.Lock()
	defer r.surveying.Unlock()
	a, err := scan(r.FS, r.Dir)
	if err != nil {
		return nil, err
	}
	if r.damaged.Load() > 0 { // the damage may be in any fold
		a.unfold()
	}
	r.surveyed = a.checkFolds(r.surveyed, headers)
	if a.denied != nil {
		return nil, a.denied
	}
	oldest, _ := a.Period(Filter{})
	r.oldest.Store(int64(oldest))
	r.damaged.Store(int64(len(a.Damage())))
	return a, nil
}

// reportRetention says how far back the archive reaches, and which files will be deleted.
func (r *recorder) reportRetention() {
	reach, retention := "has no restorable point yet", "keeping everything"
	if oldest := Time(r.oldest.Load()); oldest != 0 {
		reach = "reaches back to " + oldest.String()
	}
	if r.KeepFor != 0 {
		retention = "keeping the last " + durationText(r.KeepFor) + " and deleting older files"
	}
	r.report(Info, "%s %s; %s, with a new base after %s", r.Dir, reach, retention, durationText(r.basePeriod()))
}

// durationText spells out the units of a duration of at least a second, because "6m" can be mistaken for months.
func durationText(d time.Duration) string {
	var parts []string
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"day", 24 * time.Hour}, {"hour", time.Hour}, {"minute", time.Minute}, {"second", time.Second}} {
		if n := int64(d / unit.length); n == 1 {
			parts = append(parts, "1 "+unit.name)
		} else if n > 1 {
			parts = append(parts, fmt.Sprintf("%d %ss", n, unit.name))
		}
		d %= unit.length
	}
	return strings.Join(parts, " ")
}

// maintain checks that the end of the archive is restorable, and deletes expired files. If scrub is set, it verifies
// the checksums of the files that the end depends on. It may run concurrently with record.
func (r *recorder) maintain(now instant, scrub bool) error {
	a, err := r.survey(surveyHeaders)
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
			return a.unfolded(h.listed[:slices.Index(h.listed, f)])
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
	_, err := r.survey(0)
	return err
}
