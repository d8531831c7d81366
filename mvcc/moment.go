package mvcc

import "math"

// Moment is the revision that a range of keys had at a given time.
type Moment struct {
	// Earliest and Latest are equal if the time identifies the state of the range. Otherwise the time is ambiguous, because
	// a clock went back or a change has no usable time, and the state is that of a revision from Earliest to Latest.
	Earliest, Latest int64
	// TooOld means that the time precedes the recorded history. Earliest is then the oldest readable revision, and
	// Latest is the last revision before the times begin.
	TooOld bool
	// Recorded is false if the store has never recorded a time. TooOld is then set too.
	Recorded bool
}

// clockSkewMax is how many milliseconds a recorded time may be ahead of the caller's clock, and still be believed.
const clockSkewMax = 60_000

// RevisionAt returns the revision that the keys in [key, end) had at the given time. It uses only the changes of those keys
// and the start of the history, so the result discloses nothing about other keys. The cost is in proportion to those changes.
//
// now is the present time. A change that claims to be later was recorded by a wrong clock. RevisionAt counts that change's
// time as unknown, so that the change doesn't make all times after it ambiguous.
func (v *View) RevisionAt(key, end []byte, time, now int64) Moment {
	horizon := now + clockSkewMax
	if time > now {
		horizon = math.MaxInt64 // the caller's clock may be the wrong clock
	}
	keys, start := spanOf(key, end), v.historyStart()
	lastBefore, firstAfter, untimed := int64(0), v.rev+1, false
	v.eachTime(keys, start, func(rev, at int64) {
		switch {
		case at == 0 || at > horizon:
			untimed = true
		case at <= time:
			lastBefore = max(lastBefore, rev)
		default:
			firstAfter = min(firstAfter, rev)
		}
	})
	oldest := max(v.compacted, 1)
	m := Moment{Earliest: max(firstAfter-1, oldest), Latest: max(firstAfter-1, lastBefore), Recorded: v.timedSince != TimeMark{}}
	switch {
	case lastBefore == 0:
		m.Earliest, m.Latest, m.TooOld = oldest, max(m.Latest, start.Revision, oldest), true
	case untimed:
		v.eachTime(keys, start, func(rev, at int64) {
			if (at == 0 || at > horizon) && rev > lastBefore {
				m.Earliest = min(m.Earliest, rev-1)
			}
		})
	}
	return m
}

// historyStart returns the oldest revision for which a time can be looked up, and that revision's time if it is known.
func (v *View) historyStart() TimeMark {
	if v.compacted <= v.timedSince.Revision {
		return v.timedSince
	}
	start := TimeMark{Revision: v.compacted}
	history := v.log.seek(v.compacted)
	if r, _, ok := history.next(); ok && r.rev.Main == v.compacted {
		start.Time = timeOf(r.attribution)
	}
	return start
}

// eachTime calls f with the revision and the time of start, and of each later change of the keys, in no particular order.
func (v *View) eachTime(keys span, start TimeMark, f func(rev, time int64)) {
	f(start.Revision, start.Time)
	if !keys.empty() && v.timedSince != (TimeMark{}) {
		v.tree.root.eachTime(keys, start.Revision, f)
	}
}

func (n *node) eachTime(keys span, after int64, f func(rev, time int64)) {
	if n.newest <= after {
		return
	}
	children, items := n.within(keys)
	for _, child := range children {
		child.eachTime(keys, after, f)
	}
	for i := range items {
		for k := items[i].count() - 1; k >= 0; k-- {
			at := items[i].nth(k)
			if at.main <= after {
				break
			}
			f(at.main, timeOf(at.load().attribution))
		}
	}
}
