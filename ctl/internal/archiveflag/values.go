package archiveflag

import (
	"errors"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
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
	p, err := changeset.ParsePoint(text)
	if err != nil || !p.IsTime() {
		return errors.New("write " + changeset.TimeForms)
	}
	*t = Time(archive.TimeOf(p.LocalTime()))
	return nil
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
	p, err := changeset.ParsePoint(text)
	if err != nil || p.Revision < 1 {
		return errors.New("write a revision of 1 or more")
	}
	*r = Revision(p.Revision)
	return nil
}

func (r *Revision) String() string { return strconv.FormatInt(int64(*r), 10) }

// Type implements pflag.Value.
func (*Revision) Type() string { return "revision" }
