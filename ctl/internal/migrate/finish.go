package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/offline"
)

// finishStep has the flags of finish.
type finishStep struct {
	step
	wait, confirmedWithin    time.Duration
	unfenced, usersUnchanged bool
	old                      offline.DataDirs // of the old cluster's last leader
}

func newFinish() *cobra.Command {
	var s finishStep
	cmd := &cobra.Command{
		Use:   "finish DIR",
		Short: "Compare the new cluster with the old cluster, and allow writes",
		Long: `Wait for all members of the new cluster at --endpoints. Compare each member's keys, leases,
users and roles with the values that "holdfast migrate confirm" saw in the old cluster. If
all are equal, disarm the fence's alarm in the new cluster, which then accepts writes. The
migration can't be aborted afterwards. The old cluster's data stays fenced.

With auth enabled, the command needs --old-data-dir or --users-unchanged.

After a difference, the exit code is 65, and no alarm is disarmed.`,
		Example: "  holdfast migrate finish /var/tmp/migration --user root --old-data-dir /var/lib/etcd",
	}
	cmd.Flags().DurationVar(&s.wait, "wait", time.Minute, "time to wait for the members of the new cluster")
	cmd.Flags().DurationVar(&s.confirmedWithin, "confirmed-within", 15*time.Minute, "without --old-data-dir, refuse an older confirmation, because the old cluster may have changed since")
	cmd.Flags().BoolVar(&s.unfenced, "accept-unfenced", false, "accept a cluster without the fence: you know that it is the new cluster, and that its alarm was disarmed by hand")
	cmd.Flags().StringVar(&s.old.Data, "old-data-dir", "", "data directory of the old cluster's stopped leader, to check for changes since confirm")
	cmd.Flags().StringVar(&s.old.Log, "old-wal-dir", "", "that member's --wal-dir, if set")
	cmd.Flags().BoolVar(&s.usersUnchanged, "users-unchanged", false, "finish without --old-data-dir: you know that nobody has changed users, roles or passwords since confirm")
	s.bindAllowMissing(cmd)
	return s.bind(cmd, s.finish)
}

func (s *finishStep) finish(ctx context.Context) (outcome, error) {
	j := s.journal
	if !j.in(confirmed, finishing, finished) {
		return outcome{}, s.wrongPhase()
	}
	if s.old.Data == "" && s.old.Log != "" {
		return outcome{}, cli.ExitWith(cli.ExitUsage, errors.New("--old-wal-dir needs --old-data-dir: add that flag"))
	}
	if j.in(confirmed) && j.New.AuthEnabled && s.old.Data == "" && !s.usersUnchanged {
		return outcome{}, fmt.Errorf("auth is enabled, and %s lacks any change of users or roles that %s has accepted since the confirmation: add %s", j.to(), j.From, stoppedChoice)
	}
	c, err := s.awaitNew(ctx)
	if err != nil {
		return outcome{}, err
	}
	defer c.close()
	if j.in(confirmed) && s.old.Data != "" {
		if err := s.checkStopped(); err != nil {
			return outcome{}, err
		}
	}
	switch fenced := !importedFence.absentFrom(c); {
	case j.in(finished) && fenced:
		err = fmt.Errorf("this migration has finished, so the CORRUPT alarm of cluster %s is not its fence: run holdfast status for the next step", c.identity)
	case fenced:
		err = s.compareAndLift(c)
	case j.in(confirmed):
		err = s.acceptUnfenced(c)
	}
	if err == nil {
		err = j.enter(finished)
	}
	if err != nil {
		return outcome{}, err
	}
	if others := importedFence.otherAlarms(c); len(others) > 0 {
		return outcome{}, fmt.Errorf("the fence is lifted, but cluster %s rejects writes because of %s: run holdfast status for the next step", c.ID, alarmText(others[0]))
	}
	return outcome{
		summary: fmt.Sprintf("the migration has finished: %s cluster %s accepts writes, and began with %v", j.to(), c.ID, j.New),
		next:    []string{fmt.Sprintf("keep %s disabled, and save a backup; then you may remove %s and its copies", j.From, j.snapshotFile())},
	}, nil
}

// retryPause separates the attempts to reach a starting cluster, and the probes of a busy member.
const retryPause = 100 * time.Millisecond

// awaitNew connects to the new cluster, whose members may still be starting.
func (s *finishStep) awaitNew(ctx context.Context) (*cluster, error) {
	deadline := time.Now().Add(s.wait)
	for {
		var refusal error
		c, err := s.connect(ctx, func(id identity) error {
			refusal = s.requireNew(id)
			return refusal
		})
		if err == nil || refusal != nil || denied(err) || time.Now().After(deadline) {
			return c, err
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

func (s *step) requireNew(id identity) error {
	j := s.journal
	if id == j.OldCluster {
		return fmt.Errorf("the endpoints still lead to the old cluster, %s: stop %s on every machine, start %s, and repeat this step", id, j.From, j.to())
	}
	if j.NewCluster != (identity{}) && id != j.NewCluster {
		return fmt.Errorf("the endpoints lead to cluster %s, but this migration's new cluster is %s: pass the endpoints of that cluster", id, j.NewCluster)
	}
	return nil
}

func (s *finishStep) compareAndLift(c *cluster) error {
	j := s.journal
	if age := time.Since(j.ConfirmedAt); age > s.confirmedWithin && j.in(confirmed) && s.old.Data == "" {
		return fmt.Errorf("the confirmation is %v old, so %s may have changed since: start %[2]s again, and repeat `%s`; if %[2]s has been stopped since the confirmation, add --confirmed-within=%[4]v instead",
			age.Round(time.Second), j.From, s.command("confirm"), age.Truncate(time.Hour)+2*time.Hour)
	}
	if err := s.compare(c); err != nil {
		if cli.ExitCode(err) == cli.ExitData && j.in(confirmed) {
			return fmt.Errorf("%w\nno fence was lifted: %s", err, s.wayOut())
		}
		return err
	}
	j.NewCluster = c.identity
	if err := j.enter(finishing); err != nil {
		return err
	}
	if err := importedFence.lift(c); err != nil {
		return fmt.Errorf("%w\n%s may already accept writes: repeat `%s`", err, j.to(), s.command("finish"))
	}
	return nil
}

// wayOut is the remedy for a new cluster with the wrong data.
func (s *step) wayOut() string {
	j := s.journal
	return fmt.Sprintf("stop %s, move its data directories away, and start %s again; then create the directories from %s and repeat `%s`, or run `%s --discard-new-cluster`",
		j.to(), j.From, j.snapshotFile(), s.command("confirm"), s.command("abort"))
}

// compare returns an error with the exit code ExitData unless a fenced cluster has the facts that the journal expects.
func (s *step) compare(c *cluster) error {
	want := s.journal.New
	if names := importedFence.lacking(c); len(names) > 0 {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("only some members have the fence, as if %s was created from another snapshot", strings.Join(names, " and ")))
	}
	got, err := c.observe(c.members[0])
	if err != nil {
		return err
	}
	if err := importedFence.checkNoCorruption(c); err != nil {
		return cli.ExitWith(cli.ExitData, err)
	}
	if want.KeysSHA256 != "" {
		if got.KeysSHA256, err = c.members[0].keysDigest(got.Revision, want.PageEnds); err != nil {
			return err
		}
	}
	if differences := want.differences(got); len(differences) > 0 {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("cluster %s differs from the old cluster, as if it was created from another snapshot: %s", c.identity, listed(differences)))
	}
	return nil
}

// acceptUnfenced handles a cluster without a fence that this migration has lifted. Either somebody has disarmed the
// alarm, or the cluster never had the fence, like that of a rehearsal. The data can only rule out the first case.
func (s *finishStep) acceptUnfenced(c *cluster) error {
	j := s.journal
	if err := importedFence.checkNoCorruption(c); err != nil {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%w: check --endpoints, and that the new cluster runs %s on directories that were created from %s", err, j.to(), j.snapshotFile()))
	}
	for _, m := range c.members {
		objection, err := m.objection(j.New)
		if err != nil {
			return err
		}
		if objection != "" {
			return cli.ExitWith(cli.ExitData, fmt.Errorf("cluster %s is not fenced, and member %s %s: check --endpoints; if that cluster has no writes that you need, %s", c.identity, m.name, objection, s.wayOut()))
		}
	}
	if !s.unfenced {
		return fmt.Errorf("cluster %s is not fenced, so it may come from another snapshot with the same keys, as in a rehearsal: check --endpoints; if that cluster was created from %s, and its alarm was disarmed by hand, add --accept-unfenced",
			c.identity, j.snapshotFile())
	}
	j.NewCluster = c.identity
	s.addWarning("the fence's alarm in cluster %s was disarmed by hand; the keys at revision %d equal the old cluster's, but leases, users and roles may differ", c.identity, j.New.Revision)
	return nil
}

// objection returns why a member that accepts writes doesn't seem to have begun with the facts want, or "".
func (m *member) objection(want *facts) (string, error) {
	continues, err := m.continues(want)
	if err != nil {
		return "", err
	}
	if !continues {
		return fmt.Sprintf("doesn't show the snapshot's keys at revision %d, as if it was started without the snapshot or has been compacted since", want.Revision), nil
	}
	got := newFacts(0)
	if err := got.readAuth(m); err != nil {
		return "", err
	}
	if got.AuthRevision == 0 || got.AuthRevision > want.AuthRevision { // users and roles may have changed since
		return "", nil
	}
	differences := slices.Concat(compareRows("user", want.Users, got.Users), compareRows("role", want.Roles, got.Roles))
	if got.AuthRevision < want.AuthRevision {
		differences = append(differences, fmt.Sprintf("the auth revision is %d instead of %d", got.AuthRevision, want.AuthRevision))
	}
	if len(differences) == 0 {
		return "", nil
	}
	return fmt.Sprintf("was created from another snapshot (%s)", listed(differences)), nil
}

// continues reports whether the member had the keys of want at the revision of want.
func (m *member) continues(want *facts) (same bool, err error) {
	if want.KeysSHA256 != "" {
		var digest string
		digest, err = m.keysDigest(want.Revision, want.PageEnds)
		same = digest == want.KeysSHA256
	} else {
		hash, failure := m.hash(want.Revision)
		same = failure == nil && hash.Hash == want.Hash
		err = failure
	}
	if errors.Is(err, rpctypes.ErrFutureRev) || errors.Is(err, rpctypes.ErrCompacted) {
		return false, nil
	}
	return same, err
}
