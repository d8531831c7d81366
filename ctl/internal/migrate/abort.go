package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// abortStep has the flags of abort.
type abortStep struct {
	step
	discardNew bool
}

func newAbort() *cobra.Command {
	var s abortStep
	s.allowMissing = true // a quorum suffices to end the outage
	cmd := &cobra.Command{
		Use:   "abort DIR",
		Short: "Give up a migration, and allow writes on the old cluster again",
		Long: `Disarm the fence's alarm in the old cluster at --endpoints, and remove DIR/snapshot.db. Other
alarms stay. If you have already switched, first stop the new cluster and start the old
cluster again.

The command refuses once "holdfast migrate finish" may have allowed writes on the new
cluster, because the old cluster lacks those writes.`,
		Example: "  holdfast migrate abort /var/tmp/migration --user root",
	}
	cmd.Flags().BoolVar(&s.discardNew, "discard-new-cluster", false, "abort after a switch: you know that the new cluster has no writes to keep")
	return s.bind(cmd, s.abort)
}

func (s *abortStep) abort(ctx context.Context) (outcome, error) {
	j := s.journal
	if j.in(finishing, finished) {
		return outcome{}, s.wrongPhase()
	}
	if !j.in(aborted) || fence(j.Fence) != importedFence { // a fence with its own ID can't be mistaken for a later alarm
		if err := s.liftOld(ctx); err != nil {
			return outcome{}, err
		}
	}
	if err := j.dropSnapshot(aborted); err != nil {
		return outcome{}, err
	}
	return outcome{
		summary: fmt.Sprintf("the migration was aborted: its fence no longer blocks %s cluster %s", j.From, j.OldCluster.ID),
		next:    []string{"on every machine: remove the copy of the snapshot, and the data directory that was made from it, because both are outdated"},
	}, nil
}

func (s *abortStep) liftOld(ctx context.Context) error {
	j := s.journal
	c, err := s.connect(ctx, func(identity) error { return nil })
	if err != nil {
		return err
	}
	defer c.close()
	if c.identity != j.OldCluster {
		return s.refuseOther(c)
	}
	if j.ConfirmedTerm != 0 && c.term != j.ConfirmedTerm && !s.discardNew && !j.in(aborting, aborted) {
		return fmt.Errorf("%s has restarted or held an election since the confirmation, so %s may have run: if nobody has disarmed the alarm there, it has accepted no write, and you can add --discard-new-cluster", j.From, j.to())
	}
	f := fence(j.Fence)
	raised := f.raisedOn(c)
	if raised && f == importedFence {
		if err := s.checkOwnAlarm(c); err != nil {
			return err
		}
	}
	if err := j.enter(aborting); err != nil {
		return err
	}
	if raised {
		if err := f.lift(c); err != nil {
			return fmt.Errorf("%w\n%s may still be fenced: repeat `%s`", err, j.From, s.command("abort"))
		}
	}
	s.warnOfOtherAlarms(c, f)
	return nil
}

// checkOwnAlarm refuses an alarm that has the fence's ID, but that a corruption check or a later migration has raised.
func (s *abortStep) checkOwnAlarm(c *cluster) error {
	hash, err := c.commonHash()
	if errors.Is(err, errDiverged) {
		return fmt.Errorf("%w\nthe alarm stays, because it may report that difference: run holdfast status for the next step", err)
	}
	if err != nil {
		return err
	}
	if old := s.journal.Old; old != nil && old.Revision != hash.Header.Revision {
		return fmt.Errorf("the cluster has accepted writes since this migration's fence at revision %d, so its alarm was raised later, and stays: run holdfast status for the next step", old.Revision)
	}
	return nil
}

// refuseOther explains why a cluster other than the old cluster can't be aborted. If that cluster is the new cluster
// and accepts writes, the migration has finished.
func (s *abortStep) refuseOther(c *cluster) error {
	j := s.journal
	if j.in(confirmed) && !importedFence.raisedOn(c) {
		switch err := s.acceptUnfenced(c); {
		case err == nil:
			return errors.Join(j.enter(finished), s.wrongPhase())
		case cli.ExitCode(err) != cli.ExitData:
			return err
		}
	}
	return fmt.Errorf("the endpoints lead to cluster %s, but abort needs the old cluster, %s: if you have switched, stop %s, start %s again, and repeat this step", c.identity, j.OldCluster, j.to(), j.From)
}
