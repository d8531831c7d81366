package archive

import (
	"fmt"
	"slices"
	"strings"
)

// Target selects a point by revision or by time. If both are 0, it selects the end.
type Target struct {
	History  string // "" if the point must determine the history
	Revision int64
	Time     Time
}

func (t Target) String() string {
	switch {
	case t.Revision != 0:
		return fmt.Sprintf("revision %d", t.Revision)
	case t.Time != 0:
		return "the time " + t.Time.String()
	}
	return "the end"
}

func (t Target) within(s *Span) bool {
	if t.Revision != 0 {
		return s.From.Revision <= t.Revision && t.Revision <= s.To.Revision
	}
	return t.Time != 0 && s.From.Received <= t.Time && t.Time <= s.To.Received
}

// reachableFrom reports whether a replay to the target can begin at a base. A base at the target's revision may already
// include later commands that create no revision, such as the deletion of a user.
func (t Target) reachableFrom(base *Mark) bool {
	return (t.Revision == 0 || base.Revision < t.Revision) && (t.Time == 0 || base.Received <= t.Time)
}

// Select returns the history or branch with the given ID, or all histories if the ID is empty.
func (a *Archive) Select(id string) ([]*History, error) {
	if id == "" {
		return a.Histories, nil
	}
	if h := a.history(id); h != nil {
		return []*History{h}, nil
	}
	return nil, fmt.Errorf("the archive has no history %q: pass one of these IDs.%s", id, a.restorable())
}

// find returns the span that has the target.
func (a *Archive) find(t Target) (*Span, error) {
	histories, err := a.Select(t.History)
	if err != nil {
		return nil, err
	}
	var found *Span
	candidates := 0 // includes a history that has lost the revision, so that no other history silently takes its place
	for _, h := range histories {
		if span := h.spanOf(t); span != nil {
			found, candidates = span, candidates+1
		} else if h.passed(t.Revision) {
			if len(h.Damage)+len(h.newer) > 0 {
				return nil, fmt.Errorf("cannot restore %v of history %s, because %w", t, h.ID, a.Err())
			}
			candidates++
		}
	}
	switch newest := last(histories); {
	case found != nil && candidates > 1:
		return nil, fmt.Errorf("several histories have had %v: choose one with --history.%s", t, a.restorable())
	case found != nil:
		return found, nil
	case t.Revision == 0 && newest.endIsRestorable() && (t.Time == 0 || t.Time > last(newest.Spans).To.Received):
		return last(newest.Spans), a.checkSupersedes(histories)
	}
	if err := a.Err(); err != nil {
		return nil, fmt.Errorf("cannot restore %v, and %w", t, err)
	}
	causes := strings.Join(slices.Concat([]string{""}, a.Omissions(Filter{History: t.History})), "\n")
	return nil, fmt.Errorf("the archive doesn't have %v: choose another point.%s%s", t, a.restorable(), causes)
}

// spanOf returns the span that has the target, or nil. Only replay can tell whether an open-ended span has a revision
// beyond its recorded end. Each revision takes at least a byte of entries, which bounds those revisions.
func (h *History) spanOf(t Target) *Span {
	if i := slices.IndexFunc(h.Spans, t.within); i >= 0 {
		return h.Spans[i]
	}
	for _, s := range slices.Backward(h.Spans) {
		if s.To.Revision >= t.Revision {
			continue
		}
		if s.OpenEnded() && uint64(t.Revision-s.To.Revision) <= s.To.Bytes-s.From.Bytes {
			return s
		}
		break
	}
	return nil
}

// passed reports whether a revision is within the range of the history's files, including gaps and damaged parts.
func (h *History) passed(revision int64) bool {
	return revision != 0 && h.files[0].From.Revision <= revision && revision <= h.revisionMax()
}

// restoredRevisionMin is a lower bound of the revision of a restored or recovered cluster (server/offline/revision.go).
const restoredRevisionMin = 1e9

// checkSupersedes returns an error if the newest history may be an accident, such as a member that started on an empty
// or older disk. A deliberate restore or recovery has a new lineage, and jumps above the earlier revisions.
// But a revert of the members' and the follower's disks can undo the restore, and a copy then keeps the undone history.
func (a *Archive) checkSupersedes(histories []*History) error {
	newest := last(histories)
	begin := newest.Spans[0].From
	var rivals []string
	for _, h := range slices.Backward(histories[:len(histories)-1]) {
		if h.outlasts(newest) {
			return fmt.Errorf("the follower returned to history %s after history %s, as after a revert of its disk: choose a history with --history.%s",
				h.ID, newest.ID, a.restorable())
		}
		sameLineage := begin.Lineage == h.files[0].From.Lineage
		restored := !sameLineage && begin.Revision >= restoredRevisionMin
		endUnreadable := sameLineage && last(h.files).From.Index == 0 // the follower had to begin a new history
		if begin.Revision < h.revisionMax() || !restored && !endUnreadable {
			rivals = append(rivals, fmt.Sprintf("history %s had reached revision %d", h.ID, h.revisionMax()))
		}
	}
	if rivals == nil {
		return nil
	}
	return fmt.Errorf("the newest history, %s, begins at revision %d and not with a restore, but %s. The cluster may have started without its data, "+
		"or a follower began a new archive that was then copied into this directory: choose a history with --history.%s",
		newest.ID, begin.Revision, strings.Join(rivals, ", and before it "), a.restorable())
}

// filesFrom returns the span's files from the newest base that usable accepts, or else from the first base.
func (s *Span) filesFrom(usable func(base *Mark) bool) []*file {
	for i, f := range slices.Backward(s.files) {
		if f.isBase() && usable(&f.From) {
			return s.files[i:]
		}
	}
	return s.files
}
