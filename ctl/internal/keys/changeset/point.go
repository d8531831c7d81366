package changeset

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// Point is a revision, a time, or a duration ago. At most one field is set. The zero value means the latest revision.
type Point struct {
	Revision int64
	Time     time.Time      // after 1970
	Ago      *time.Duration // not negative
}

// TimeForms describes the times that ParsePoint accepts, for an error.
const TimeForms = `a time after 1970 in UTC or with a numeric zone, such as 2026-03-01T14:30:00Z or "2026-03-01 15:30:00+01", or "10m ago"`

// ParsePoint parses a revision such as 41, a time with its zone, or a duration as in "1d12h ago".
func ParsePoint(text string) (Point, error) {
	text = strings.TrimSpace(text)
	if revision, ok := parseRevision(text); ok {
		return Point{Revision: revision}, nil
	}
	if length, relative := strings.CutSuffix(text, " ago"); relative {
		if ago, err := cli.ParseDuration(length); err == nil && ago >= 0 && isAfter1970(time.Now().Add(-ago)) {
			return Point{Ago: &ago}, nil
		}
	}
	if at, ok := parseTime(text); ok && isAfter1970(at) {
		return Point{Time: at}, nil
	}
	return Point{}, errors.New("write a revision such as 41, " + TimeForms)
}

// parseRevision reads 050 as 50, like every other integer flag.
func parseRevision(text string) (int64, bool) {
	revision, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		revision, err = strconv.ParseInt(text, 0, 64)
	}
	return revision, err == nil && revision >= 0
}

// isAfter1970 excludes the Unix time 0, which means "unknown" or "none" wherever a time is stored.
func isAfter1970(t time.Time) bool { return t.UnixMilli() > 0 }

// timeLayouts are the forms of RFC 3339, PostgreSQL and date(1). "@" stands for the zone.
var timeLayouts = []string{
	"2006-01-02T15:04:05@", "2006-01-02T15:04:05 @", "2006-01-02 15:04:05@", "2006-01-02 15:04:05 @",
	"Mon Jan _2 15:04:05 @ 2006", "Mon Jan _2 03:04:05 PM @ 2006", "Mon _2 Jan 15:04:05 @ 2006", "Mon _2 Jan 2006 03:04:05 PM @",
	"Mon, _2 Jan 2006 15:04:05 @",
}

// parseTime accepts no zone name but UTC and GMT, because names such as CST and IST have several meanings.
func parseTime(text string) (time.Time, bool) {
	for _, layout := range timeLayouts {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", "UTC", "GMT"} {
			if at, err := time.Parse(strings.Replace(layout, "@", zone, 1), text); err == nil {
				return at.UTC(), true
			}
		}
	}
	return time.Time{}, false
}

// IsTime reports whether the point is a time or a duration ago.
func (p Point) IsTime() bool { return p.Ago != nil || !p.Time.IsZero() }

// LocalTime returns the point's time by this machine's clock. The point must be a time or a duration ago.
func (p Point) LocalTime() time.Time {
	if p.Ago != nil {
		return time.Now().Add(-*p.Ago)
	}
	return p.Time
}

// String returns a text that ParsePoint accepts.
func (p Point) String() string {
	switch {
	case p.Ago != nil:
		return p.Ago.String() + " ago"
	case p.IsTime():
		return TimeText(p.Time)
	}
	return strconv.FormatInt(p.Revision, 10)
}
