package archiveflag

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// Duration is a flag for a duration that may begin with days, as in 7d or 1d12h.
type Duration time.Duration

// Set implements pflag.Value.
func (d *Duration) Set(text string) error {
	v, err := cli.ParseDuration(text)
	if err != nil || v < 0 {
		return errors.New("write a duration such as 90s, 12h or 7d")
	}
	*d = Duration(v)
	return nil
}

func (d *Duration) String() string {
	if *d == 0 {
		return "0"
	}
	return time.Duration(*d).String()
}

// Type implements pflag.Value.
func (*Duration) Type() string { return "duration" }

// Time is a flag for a time with its zone, or relative to now as in "10m ago".
type Time archive.Time

// Set implements pflag.Value.
func (t *Time) Set(text string) error {
	at, err := parseTime(text)
	if length, relative := strings.CutSuffix(text, " ago"); relative {
		var d Duration
		err = d.Set(length)
		at = time.Now().Add(-time.Duration(d))
	}
	if err != nil || archive.TimeOf(at) <= 0 {
		return errors.New(`write a time after 1970 in UTC or with a numeric zone, such as 2026-03-01T14:30:00Z or "2026-03-01 15:30:00+01", or "10m ago"`)
	}
	*t = Time(archive.TimeOf(at))
	return nil
}

// timeLayouts are the forms of RFC 3339, PostgreSQL and date(1). "@" stands for the zone.
var timeLayouts = []string{
	"2006-01-02T15:04:05@", "2006-01-02T15:04:05 @", "2006-01-02 15:04:05@", "2006-01-02 15:04:05 @",
	"Mon Jan _2 15:04:05 @ 2006", "Mon Jan _2 03:04:05 PM @ 2006", "Mon _2 Jan 15:04:05 @ 2006", "Mon _2 Jan 2006 03:04:05 PM @",
	"Mon, _2 Jan 2006 15:04:05 @",
}

// parseTime accepts no zone name but UTC and GMT, because names such as CST and IST have several meanings.
func parseTime(text string) (at time.Time, err error) {
	for _, layout := range timeLayouts {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", "UTC", "GMT"} {
			if at, err = time.Parse(strings.Replace(layout, "@", zone, 1), strings.TrimSpace(text)); err == nil {
				return at, nil
			}
		}
	}
	return at, err
}

func (t *Time) String() string {
	if *t == 0 {
		return ""
	}
	return archive.Time(*t).String()
}

// Type implements pflag.Value.
func (*Time) Type() string { return "time" }

// Revision is a flag for a revision. It rejects 0, so that a script's missing value doesn't select the archive's end.
type Revision int64

// Set implements pflag.Value.
func (r *Revision) Set(text string) error {
	v, err := strconv.ParseInt(text, 10, 64)
	if err != nil || v < 1 {
		return errors.New("write a revision of 1 or more")
	}
	*r = Revision(v)
	return nil
}

func (r *Revision) String() string { return strconv.FormatInt(int64(*r), 10) }

// Type implements pflag.Value.
func (*Revision) Type() string { return "revision" }
