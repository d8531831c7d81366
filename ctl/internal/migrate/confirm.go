package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func newConfirm() *cobra.Command {
	var s step
	cmd := &cobra.Command{
		Use:   "confirm DIR",
		Short: "Verify that the old cluster still equals the snapshot",
		Long: `Verify that the old cluster is still fenced, and that its keys, leases, users, roles and
passwords are those of the snapshot. The fence doesn't block changes of users and roles, so
run this step just before you stop the old cluster, and stop that cluster only if this step
succeeds.`,
		Example: "  holdfast migrate confirm /var/tmp/migration --user root && ./switch-all-machines",
	}
	s.bindAllowMissing(cmd)
	return s.bind(cmd, s.confirm)
}

func (s *step) confirm(ctx context.Context) (outcome, error) {
	j := s.journal
	if !j.in(prepared, confirmed) {
		return outcome{}, s.wrongPhase()
	}
	c, err := s.connect(ctx, s.requireOld)
	if err != nil {
		return outcome{}, err
	}
	defer c.close()
	j.ConfirmedAt = time.Time{}
	if err := j.enter(prepared); err != nil { // an earlier confirmation must not outlive a failure
		return outcome{}, err
	}
	if j.ConfirmedUpTo, err = c.position(); err != nil {
		return outcome{}, err
	}
	if err := s.checkUnchanged(c); err != nil {
		return outcome{}, fmt.Errorf("%w\ndon't stop %s: repeat `%s`, or run `%s`", err, j.From, s.command("prepare"), s.command("abort"))
	}
	j.ConfirmedAt = time.Now().UTC()
	j.ConfirmedTerm = cmp.Or(j.ConfirmedTerm, c.term)
	if err := j.enter(confirmed); err != nil {
		return outcome{}, err
	}
	finish := s.command("finish")
	if j.New.AuthEnabled {
		finish += ", and " + stoppedChoice
	}
	return outcome{
		summary: fmt.Sprintf("%s is fenced, and equals the snapshot: %v\nleader: %s", j.From, j.Old, j.ConfirmedUpTo.name(j.ConfirmedUpTo.Leader)),
		next: []string{
			fmt.Sprintf("on every machine at once: kill %s with SIGKILL, keep it from restarting, and start %s", j.From, j.to()),
			"then: " + finish,
		},
	}, nil
}

func (s *step) checkUnchanged(c *cluster) error {
	j := s.journal
	f := fence(j.Fence)
	old, err := c.observe(c.witness(j.Witness))
	if err != nil {
		return err
	}
	if !f.raisedOn(c) {
		return cli.ExitWith(cli.ExitData, errors.New("the fence's alarm was disarmed, so the cluster accepts writes"))
	}
	if err := f.checkNoCorruption(c); err != nil {
		return err
	}
	if differences := j.Old.differences(old); len(differences) > 0 {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%s has changed since the snapshot: %s", j.From, listed(differences)))
	}
	return nil
}
