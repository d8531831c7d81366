package archive

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/vfs"
)

// baseRetryAfter is the longest pause after a base that didn't fit. Each attempt briefly fills the disk.
const baseRetryAfter = time.Hour

// errBasePostponed means that the recorder has given up a base, but can store further entries. The caller should open
// a new stream, so that the member releases the base.
var errBasePostponed = errors.New("the base doesn't fit")

// restarting reports whether the first base of a span is in progress. The members may discard the next entries before
// that base is complete, so the entries are fetched meanwhile. Their journal keeps its temporary name until the base is
// published, so readers never see a segment without a base.
func (r *recorder) restarting() bool { return r.previous != nil }

// lacksBase reports whether the newest entries can't be restored until a base is complete.
func (r *recorder) lacksBase() bool {
	return r.stored.Index == 0 || r.restarting() || r.needsBase.Load()
}

// baseDue reports whether the next request should ask for a base.
func (r *recorder) baseDue(now instant) bool {
	if r.base != nil || now.running < r.baseNotBefore || r.stopping && !r.lacksBase() {
		return false
	}
	return r.needsBase.Load() || r.uptime(now)-r.lastBase.Uptime >= r.basePeriod().Milliseconds() ||
		r.stored.Bytes-r.lastBase.Bytes >= uint64(max(baseBytesMin, 2*r.lastBaseBytes))
}

// beginBase creates a base at a mark. The next segment begins at the same mark, and gets the same number.
func (r *recorder) beginBase(relation feed.Relation, at Mark) (err error) {
	if err := r.finishSegment(); err != nil {
		return err
	}
	id := r.next
	if relation != feed.Continues && id == r.lastBaseID {
		id.Number++ // the last base has no segment
	}
	if relation == feed.Foreign {
		id.History = rand.Uint32()
	}
	r.baseHeader = header{ID: id, Continues: relation == feed.Continues, From: at, To: at}
	if relation != feed.Continues {
		previous := r.tail
		r.previous, r.tail, r.outrun = &previous, tail{id, at, at.Confirmed}, false
	}
	r.base, err = createFile(r.FS, r.Dir, baseExt, r.baseHeader)
	return err
}

func (r *recorder) finishBase() error {
	base, h := r.base, &r.baseHeader
	if err := base.publish(r.FS); err != nil {
		return err
	}
	base.close()
	r.base, r.lastBase, r.lastBaseID, r.lastBaseBytes = nil, h.From, h.ID, base.offset
	r.baseFailed.Store(false)
	repaired := r.needsBase.Swap(false)
	if repaired || r.restarting() && r.previous.stored.Index != 0 {
		r.lastBreak.Store(int64(h.From.Received))
	}
	if r.restarting() {
		if r.journal != nil {
			if err := r.journal.publish(r.FS); err != nil {
				return err
			}
		}
		r.reportBreak(h)
		r.previous = nil
	}
	r.report(Info, "saved a base at revision %d to %s", h.From.Revision, base.path)
	if repaired || !h.Continues {
		_, _ = r.survey(0) // only updates the metrics; maintain reports a lasting error
	}
	return nil
}

// reportBreak says which changes are missing before the first base of a span.
func (r *recorder) reportBreak(base *header) {
	switch old, now := r.previous.stored, base.From; {
	case old.Index == 0:
	case base.ID.History == r.previous.next.History:
		r.report(Problem, "gap: no reachable member still has the next entry, so the archive is missing %s", Missing(old, now))
	default:
		r.report(Problem, "new history: the cluster (ID %x, lineage %x) doesn't continue history %s (ID %x, lineage %x), which ends at revision %d and is kept. "+
			"History %s begins at revision %d; any changes from %v to %v are missing. Unless the cluster was restored or recovered on purpose, check the members' volumes and --endpoints",
			now.Cluster, now.Lineage, r.previous.next.history(), old.Cluster, old.Lineage, old.Revision, base.ID.history(), now.Revision, r.previous.confirmed, now.Received)
	}
}

// abandonBase removes the base in progress, if there is one, and any entries that depend on that base.
func (r *recorder) abandonBase() error {
	base := r.base
	if base == nil {
		return nil
	}
	base.close()
	r.base = nil
	err := r.FS.Remove(base.path + tempSuffix)
	if r.restarting() {
		r.tail, r.previous = *r.previous, nil
		if journal := r.journal; journal != nil {
			r.closeFiles()
			err = errors.Join(err, r.FS.Remove(journal.path+tempSuffix))
		}
	}
	return err
}

func doesNotFit(err error) bool {
	return errors.Is(err, vfs.ErrNoSpace) || platform.Is(err, syscall.EFBIG)
}

// postponeBase gives up a periodic base for lack of space. The failed write may have been the journal's, so the files
// are recovered as after a crash. The result is errBasePostponed, unless that recovery fails.
func (r *recorder) postponeBase(cause error, now instant) error {
	r.closeFiles()
	if err := r.recoverFiles(); err != nil {
		return err
	}
	a, err := r.survey(0)
	if err == nil {
		err = r.resume(a)
	}
	if err != nil {
		return err
	}
	pause := min(baseRetryAfter, r.basePeriod())
	r.baseNotBefore = now.running + pause
	r.baseFailed.Store(true)
	r.report(Problem, "a new base doesn't fit (%v); archiving only entries, and trying again in %s. Free space or enlarge the disk", cause, durationText(pause))
	return errBasePostponed
}
