package changeset

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// ErrNotRecorded means that the cluster can record times, but hasn't recorded any.
var ErrNotRecorded = errors.New("the cluster has recorded no times, which an upgraded cluster does only after holdfast format raise")

var errFuture = errors.New("in the future")

// FutureMax is the amount by which the clocks of two machines may plausibly differ.
const FutureMax = time.Minute

// Moment is the revision that some keys had at a time. A clock only informs, so a moment can be uncertain.
type Moment struct {
	Time time.Time
	// Earliest is below Latest if the time is ambiguous, because clocks disagree or a change has no time.
	Earliest, Latest int64
	// TooOld means that the time precedes the recorded history. Earliest is then the oldest readable revision, and
	// Latest is the last revision before the times begin.
	TooOld bool
}

// Doubt says why the revision is uncertain, or returns "".
func (m Moment) Doubt() string {
	switch {
	case m.TooOld && m.Earliest < m.Latest:
		return fmt.Sprintf("%s is before the recorded history, and revisions %d to %d have no times", TimeText(m.Time), m.Earliest, m.Latest)
	case m.TooOld:
		return fmt.Sprintf("%s is before the recorded history, whose oldest readable revision is %d", TimeText(m.Time), m.Earliest)
	case m.Earliest < m.Latest:
		return fmt.Sprintf("%s may be revision %d, revision %d or a revision between them, because clocks disagree or a change has no time",
			TimeText(m.Time), m.Earliest, m.Latest)
	}
	return ""
}

// MomentOf returns the revision that disjoint ranges had at a point, which must be a time or a duration ago. The error may
// be ErrNoTimes or ErrNotRecorded.
//
// A duration counts back from a member's clock. If this machine's clock disagrees, either clock may be the wrong clock, so
// the moment covers the results of both.
func (s Store) MomentOf(ctx context.Context, ranges []Range, p Point) (Moment, error) {
	m, err := s.momentByMember(ctx, ranges, p)
	if err != nil || p.Ago == nil || m.TooOld {
		return m, err
	}
	own := time.Now().Add(-*p.Ago)
	if own.Sub(m.Time).Abs() <= FutureMax {
		return m, nil
	}
	byOwn, err := s.momentByMember(ctx, ranges, Point{Time: own})
	if errors.Is(err, errFuture) {
		byOwn, err = s.momentByMember(ctx, ranges, Point{Ago: new(time.Duration)})
	}
	m.Earliest, m.Latest = min(m.Earliest, byOwn.Earliest), max(m.Latest, byOwn.Latest)
	return m, err
}

func (s Store) momentByMember(ctx context.Context, ranges []Range, p Point) (Moment, error) {
	all := Moment{Earliest: math.MaxInt64}
	var latest []int64 // of each range
	for _, r := range ranges {
		m, err := s.momentOfRange(ctx, r, p)
		if err != nil || m.TooOld {
			return m, err
		}
		p, latest = Point{Time: m.Time}, append(latest, m.Latest)
		all.Time, all.Earliest = m.Time, min(all.Earliest, m.Earliest)
	}
	// A member returns the last revision before a range's next change, so the lowest result serves all ranges. But after a
	// clock went back, another range can have a change that is above that revision, and yet not after the time.
	all.Latest = all.Earliest
	for i, upTo := range latest {
		if upTo <= all.Latest {
			continue
		}
		between, err := s.Changes(ctx, Query{Ranges: ranges[i : i+1], After: all.Latest, UpTo: upTo, Limit: 1, KeysOnly: true})
		if err != nil {
			return Moment{}, err
		}
		if len(between.Events) > 0 {
			all.Latest = between.Events[0].Mod
		}
	}
	return all, nil
}

func (s Store) momentOfRange(ctx context.Context, keys Range, p Point) (Moment, error) {
	r := &historypb.RevisionAtRequest{Key: []byte(keys.Key), RangeEnd: []byte(keys.End)}
	if p.Ago != nil {
		r.Ago = p.Ago.Milliseconds()
	} else {
		r.Time = p.Time.UnixMilli()
	}
	resp, err := callHistory(ctx, s, historypb.HistoryClient.RevisionAt, r)
	switch {
	case denied(err):
		return Moment{}, fmt.Errorf("reading %v: %w", keys, err)
	case err != nil:
		return Moment{}, err
	case !resp.Recorded:
		return Moment{}, ErrNotRecorded
	}
	m := Moment{Time: time.UnixMilli(resp.Time).UTC(), Earliest: resp.Earliest, Latest: resp.Latest, TooOld: resp.TooOld}
	if now := time.UnixMilli(resp.Now); m.Time.Sub(now) > FutureMax {
		return Moment{}, fmt.Errorf("%s is %w, since the member's clock shows %s: check the date and the time zone", TimeText(m.Time), errFuture, TimeText(now))
	}
	return m, nil
}
