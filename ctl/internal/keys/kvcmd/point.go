package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

const pointHelp = `

A POINT is a revision, a time such as 2026-03-01T14:30:00Z, or a duration as in "10m ago".
For a time, the command prints the revision that it chose. Against etcd, a time needs --archive.`

// point is the flag --from or --to.
type point struct {
	changeset.Point
	name  string
	setBy string // the flag on the command line, or ""
}

// bind adds the flag, and the flag with the suffix -time, which accepts no revision.
func (p *point) bind(cmd *cobra.Command, name, help string) {
	p.name = name
	cmd.Flags().Var(pointFlag{p, name}, name, help)
	cmd.Flags().Var(pointFlag{p, name + "-time"}, name+"-time", "like --"+name+", but accepts only a time")
}

// pointFlag is one of the two flags that set a point.
type pointFlag struct {
	*point
	flag string
}

// Set implements pflag.Value.
func (f pointFlag) Set(text string) error {
	p, err := changeset.ParsePoint(text)
	switch {
	case f.flag != f.name && !p.IsTime():
		return errors.New("write " + changeset.TimeForms)
	case err != nil:
		return err
	case f.setBy != "" && f.setBy != f.flag:
		return fmt.Errorf("--%s has already set the point: pass only one of the two flags", f.setBy)
	}
	f.Point, f.setBy = p, f.flag
	return nil
}

// Type implements pflag.Value.
func (pointFlag) Type() string { return "time" }

// isZero reports whether the point is missing, or is revision 0.
func (p *point) isZero() bool { return p.Point == changeset.Point{} }

// target returns the point in an archive. This machine's clock decides how long ago a point is.
func (p *point) target() archive.Target {
	if p.IsTime() {
		return archive.Target{Time: archive.TimeOf(p.LocalTime())}
	}
	return archive.Target{Revision: p.Revision}
}

func (p *point) moment(ctx context.Context, s changeset.Store, keys changeset.Selection) (changeset.Moment, error) {
	m, err := s.MomentOf(ctx, keys.Bounds(), p.Point)
	if errors.Is(err, changeset.ErrNoTimes) || errors.Is(err, changeset.ErrNotRecorded) {
		err = fmt.Errorf("%w: pass a revision as --%s, or read a continuous backup with --archive DIR", err, p.name)
	}
	return m, err
}

// chosen says which revision a time has selected. Other keys may have changed between that time and that revision.
func (p *point) chosen(revision int64, at string) string {
	return fmt.Sprintf("Using revision %d for --%s, the state of these keys at %s.", revision, p.name, at)
}

// forReading returns the point's revision, and names the revision of a time on stderr. Of an ambiguous time, --from
// takes the earliest revision and --to the latest, so that the command omits no change.
func (p *point) forReading(ctx context.Context, s changeset.Store, keys changeset.Selection, stderr io.Writer) (int64, error) {
	if !p.IsTime() {
		return p.Revision, nil
	}
	m, err := p.moment(ctx, s, keys)
	if err != nil {
		return 0, err
	}
	revision := m.Latest
	if p.name == "from" {
		revision = m.Earliest
	}
	if doubt := m.Doubt(); doubt != "" {
		fmt.Fprintf(stderr, "Warning: %s. Using revision %d for --%s.\n", doubt, revision, p.name)
	} else {
		fmt.Fprintln(stderr, p.chosen(revision, changeset.TimeText(m.Time)))
	}
	return revision, nil
}

// forWriting returns the moment of a time. It refuses an uncertain moment, because a clock must not decide which values
// are overwritten.
func (p *point) forWriting(ctx context.Context, s changeset.Store, keys changeset.Selection) (changeset.Moment, error) {
	m, err := p.moment(ctx, s, keys)
	switch {
	case err != nil:
		return m, err
	case m.TooOld && m.Earliest == m.Latest:
		return m, fmt.Errorf("%s: pass --%s %d or a later revision from holdfast kv history, or read a continuous backup with --archive DIR", m.Doubt(), p.name, m.Earliest)
	case m.Doubt() != "":
		return m, fmt.Errorf("%s: list the changes with holdfast kv history --from %[3]d --to %[4]d, and pass a revision from %[3]d to %[4]d as --%[2]s", m.Doubt(), p.name, m.Earliest, m.Latest)
	}
	return m, nil
}

// spanForReading returns the revisions of --from and --to.
func spanForReading(ctx context.Context, cmd *cobra.Command, s changeset.Store, keys changeset.Selection, from, to *point) (first, last int64, err error) {
	if first, err = from.forReading(ctx, s, keys, cmd.ErrOrStderr()); err != nil {
		return 0, 0, err
	}
	last, err = to.forReading(ctx, s, keys, cmd.ErrOrStderr())
	return first, last, err
}
