package archive

import (
	"cmp"
	"fmt"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/state"
)

// Point is a position between two commands of a history.
type Point struct {
	History string `json:"history"`
	Entry   uint64 `json:"entry"`
	// Command is the number of the entry's last applied command, from 1. It is 0 for a base or an entry without commands.
	Command  int      `json:"command"`
	Revision int64    `json:"revision"`
	Time     Interval `json:"time"`
	// Recorded is the first position that the archive has at or after the point. Only Restore sets it.
	Recorded feed.Position `json:"-"`
}

func (p Point) String() string {
	return fmt.Sprintf("revision %d of history %s (entry %d, command %d, %v)", p.Revision, p.History, p.Entry, p.Command, p.Time)
}

// Restored is the state at a point.
type Restored struct {
	Point
	View *state.View
	// Warnings say how the state may differ from the state that the user expects.
	Warnings []string
	// MayBeEarly is set if changes before the target may be absent, because the follower was not running, or a file is missing.
	MayBeEarly bool
}

// Restore replays the archive up to the target. If a base is damaged, Restore begins at an earlier base.
func (a *Archive) Restore(t Target) (*Restored, error) {
	for {
		span, err := a.find(t)
		if err != nil {
			return nil, err
		}
		restored, err := a.restoreIn(span, t)
		if err == errFoundDamage {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, damage := range append(a.Damage(), a.newerFiles()...) {
			restored.addWarning("%s; the point doesn't depend on that data", damage)
		}
		if missing := a.missingEnd(span.History); missing != "" && t.Revision == 0 && !t.within(span) {
			restored.MayBeEarly = true
			restored.addWarning("%s is missing, unless a later history was deleted: the follower stored more changes after this point. Copy the archive again", missing)
		}
		if t.History == "" && len(a.Histories) > 1 {
			restored.addWarning("the archive has %d histories, and history %s was chosen: see holdfast archive list, and --history", len(a.Histories), restored.History)
		}
		restored.Warnings = append(restored.Warnings, span.History.branchWarnings()...)
		return restored, nil
	}
}

func (r *Restored) addWarning(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (a *Archive) restoreIn(span *Span, t Target) (*Restored, error) {
	files := span.filesFrom(t.reachableFrom)
	r, err := a.load(files[0])
	if err != nil {
		return nil, err
	}
	out := &Restored{}
	capture := func() { out.Point, out.View = r.point(span.History), r.state.View() }
	defer func() { out.Recorded = r.at.Position }()
	if r.state.Revision() == t.Revision {
		capture()
		out.addWarning("revision %d was created before the span's first base, so leases, users and roles are those of %v", t.Revision, r.at.Received)
		return out, nil
	}
	// The rest of the batch is applied after the view is captured, because the hash at its end verifies the replay.
	r.afterCommand = func(_ *state.Encoded, result *state.Result) {
		if out.View == nil && result.Revision == t.Revision {
			capture()
		}
	}
	r.stopBefore = func(b *batch) bool { return t.Time != 0 && b.end.Received > t.Time || out.View != nil }
	if err := r.run(files); err != nil {
		return nil, err
	}
	if t.Revision == 0 {
		capture()
	} else if out.View == nil {
		return nil, cmp.Or(a.Err(), fmt.Errorf("the archive doesn't have %v, because the span of history %s ends at revision %d: choose another point", t, span.History.ID, r.state.Revision()))
	}
	if t.Revision == 0 && t.Time == 0 && span.OpenEnded() {
		out.addWarning("the follower had not caught up: some changes since %v are missing", span.To.Confirmed)
	}
	if t.Time != 0 {
		a.warnOfUncertainChanges(out, files, t.Time)
	}
	if t.Time > span.To.Received {
		out.MayBeEarly = true
		out.addWarning("the archive is complete only up to %v: any changes from then until %v are missing", span.To.Confirmed, t.Time)
	}
	return out, nil
}

// warnOfUncertainChanges names the changes after the restored point whose intervals contain t. It doesn't replay them,
// so that damage after the point can't prevent the restore.
func (a *Archive) warnOfUncertainChanges(out *Restored, files []*file, t Time) {
	var end Mark
	earliest := t
	visit := func(b *batch) error {
		switch {
		case b.end.Received <= t:
		case b.earliest >= t:
			return errStop
		case len(b.entries) > 0:
			end, earliest = b.end, min(earliest, b.earliest)
			out.MayBeEarly = out.MayBeEarly || b.interval().late()
		}
		return nil
	}
	for _, f := range files {
		if !f.isBase() && f.To.Received > t && a.eachBatch(f, visit) != nil {
			break
		}
	}
	changes := fmt.Sprintf("revisions %d to %d", out.Revision+1, end.Revision)
	switch {
	case end.Index == 0:
		return
	case end.HashFormat == 0:
		changes = fmt.Sprintf("the changes after revision %d", out.Revision)
	case end.Revision == out.Revision:
		changes = fmt.Sprintf("entries %d to %d (no key changed)", out.Entry+1, end.Index)
	case end.Revision == out.Revision+1:
		changes = fmt.Sprintf("revision %d", end.Revision)
	}
	out.addWarning("the point leaves out %s, which may be later than %v: the time is only known to be within %v..%v. List the changes with holdfast archive log --since %[2]v --until %[2]v",
		changes, t, earliest, end.Received)
}

// point returns the point after the last applied command.
func (r *replayer) point(h *History) Point {
	p := Point{History: h.ID, Entry: r.state.AppliedIndex(), Command: r.command, Revision: r.state.Revision(), Time: Interval{Latest: r.at.Received}}
	if r.batch != nil {
		p.Time = r.batch.interval()
	}
	return p
}
