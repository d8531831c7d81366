package archive

import (
	"fmt"
	"slices"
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

// Select returns the history with the given ID, or all histories if the ID is empty.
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
	var found []*Span
	for _, h := range histories {
		if i := slices.IndexFunc(h.Spans, t.within); i >= 0 {
			found = append(found, h.Spans[i])
		} else if h.mayHaveLost(t) {
			return nil, fmt.Errorf("cannot restore %v of history %s, because %w", t, h.ID, a.Err())
		}
	}
	if found == nil && t.Revision != 0 {
		found = openEndedBefore(histories, t.Revision)
	}
	switch newest := last(histories); {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return nil, fmt.Errorf("several histories have %v: choose one with --history.%s", t, a.restorable())
	case t.Revision == 0 && newest.endIsRestorable() && (t.Time == 0 || t.Time > last(newest.Spans).To.Received):
		return last(newest.Spans), a.checkSupersedes(histories)
	}
	if err := a.Err(); err != nil {
		return nil, fmt.Errorf("cannot restore %v, and %w", t, err)
	}
	return nil, fmt.Errorf("the archive doesn't have %v: choose another point.%s", t, a.restorable())
}

// openEndedBefore returns the spans that may have a revision beyond their recorded end. Only replay can tell.
func openEndedBefore(histories []*History, revision int64) (found []*Span) {
	for _, h := range histories {
		for i, s := range h.Spans {
			if s.OpenEnded() && s.To.Revision < revision && (i == len(h.Spans)-1 || revision < h.Spans[i+1].From.Revision) {
				found = append(found, s)
			}
		}
	}
	return found
}

// mayHaveLost reports whether the target's revision is in a damaged part of the history. The same revision of another
// history must not silently take its place.
func (h *History) mayHaveLost(t Target) bool {
	return len(h.Damage) > 0 && t.Revision != 0 && h.files[0].From.Revision <= t.Revision && t.Revision <= h.revisionMax()
}

// checkSupersedes returns an error if the newest history may be an accident, such as a member that started without its
// data. A deliberate restore or recovery continues above the earlier revisions.
func (a *Archive) checkSupersedes(histories []*History) error {
	newest := last(histories)
	for _, h := range histories[:len(histories)-1] {
		if begin := newest.Spans[0].From.Revision; begin < h.revisionMax() {
			return fmt.Errorf("the newest history, %s, begins at revision %d, but history %s had reached revision %d, so the cluster may have started without its data: choose one with --history.%s",
				newest.ID, begin, h.ID, h.revisionMax(), a.restorable())
		}
	}
	return nil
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
