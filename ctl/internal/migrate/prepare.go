package migrate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func newPrepare() *cobra.Command {
	var s step
	cmd := &cobra.Command{
		Use:   "prepare DIR",
		Short: "Fence the old cluster, and save its snapshot",
		Long: `Fence the cluster at --endpoints, and save its data as DIR/snapshot.db. From then on, that
cluster refuses writes until "holdfast migrate abort". DIR also records the migration.

Before the fence, the command verifies that all members respond and have the same keys, users
and roles, that no alarm is active, and that a trial snapshot fits in DIR and can be imported.
A failure of those checks changes nothing.

If repeated, the command keeps the snapshot, unless the cluster has changed since.`,
		Example: "  holdfast migrate prepare /var/tmp/migration --user root",
	}
	s.bindAllowMissing(cmd)
	return s.bind(cmd, s.prepare)
}

func (s *step) prepare(ctx context.Context) (outcome, error) {
	j := s.journal
	if j.in(finishing, finished, aborting) {
		return outcome{}, s.wrongPhase()
	}
	begins := j.in("", aborted)
	c, err := s.connect(ctx, func(id identity) error {
		if begins {
			return nil
		}
		return s.requireOld(id)
	})
	if err != nil {
		return outcome{}, err
	}
	defer c.close()
	if begins {
		if err := s.begin(c); err != nil {
			return outcome{}, fmt.Errorf("%w\nthe cluster was not fenced", err)
		}
	}
	if err := s.checkSnapshotIsSpare(c); err != nil {
		return outcome{}, err
	}
	if err := s.fenceAndSave(c); err != nil {
		return outcome{}, fmt.Errorf("%w\n%s may be fenced, and then refuses writes: repeat `%s`, or run `%s`", err, j.From, s.command("prepare"), s.command("abort"))
	}
	return s.preparedOutcome(), nil
}

// requireOld refuses any cluster but the journal's old cluster.
func (s *step) requireOld(id identity) error {
	if j := s.journal; id != j.OldCluster {
		return fmt.Errorf("the endpoints lead to cluster %s, but the migration in %s began on %s cluster %s: this step needs that old cluster; against the new cluster, run `%s`",
			id, j.dir, j.From, j.OldCluster, s.command("finish"))
	}
	return nil
}

// begin rehearses all that prepare does behind the fence, and then records a new attempt.
func (s *step) begin(c *cluster) error {
	j := s.journal
	for _, m := range c.members {
		if len(m.alarms) > 0 {
			return fmt.Errorf("cluster %s has %s: if another migration raised that alarm, continue in that migration's directory; otherwise fix the cause, and run holdfast alarm disarm", c.identity, alarmText(m.alarms[0]))
		}
	}
	if _, err := os.Lstat(j.snapshotFile()); err == nil {
		return fmt.Errorf("%s exists, and belongs to no current migration: remove that file, or choose another directory", j.snapshotFile())
	}
	defer os.Remove(j.trialFile())
	trial, err := c.members[0].saveSnapshot(j.trialFile())
	if err != nil {
		return err
	}
	if err := c.compareUnfenced(trial.Revision); err != nil {
		return err
	}
	if _, err := c.commonTables(c.members[0], (*facts).readAuth); err != nil { // leases still come and go
		return err
	}
	if trial.AuthEnabled {
		fmt.Fprintln(s.stderr, "auth is enabled, so finish will need", stoppedChoice)
	}
	j.attempt = attempt{From: trial.from, OldCluster: c.identity, Fence: uint64(importedFence)}
	if j.From == etcd {
		j.Fence = rand.Uint64() | 1
	}
	return j.enter(fencing)
}

func (s *step) fenceAndSave(c *cluster) error {
	j := s.journal
	f := fence(j.Fence)
	secure := s.raiseOwn
	if f.raisedOn(c) {
		secure = s.checkOwn
	}
	if err := secure(c); err != nil {
		return err
	}
	fmt.Fprintf(s.stderr, "%s is fenced, and refuses writes; to give up, run `%s`\n", j.From, s.command("abort"))
	if err := f.checkNoCorruption(c); err != nil {
		return err
	}
	witness := c.witness(j.Witness)
	old, err := c.observe(witness)
	if err != nil {
		return err
	}
	if j.Old != nil {
		outdated := s.outdated(old)
		if outdated == "" {
			return nil
		}
		s.addWarning("the snapshot is replaced, because %s; remove every copy of the former snapshot, and every data directory that was made from it", outdated)
	}
	if err := j.dropSnapshot(fencing); err != nil {
		return err
	}
	return s.save(c, witness, old)
}

// witness returns the member with an ID, or else the first member.
func (c *cluster) witness(id uint64) *member {
	return c.members[max(slices.IndexFunc(c.members, func(m *member) bool { return m.id == id }), 0)]
}

// outdated returns why the journal's snapshot can't be used for a cluster with these facts, or "".
func (s *step) outdated(old *facts) string {
	j := s.journal
	if differences := j.Old.differences(old); len(differences) > 0 {
		return fmt.Sprintf("%s has changed (%s)", j.From, listed(differences))
	}
	if digest, err := fileDigest(j.snapshotFile()); err != nil || digest != j.SnapshotSHA256 {
		return "the file is missing or has changed"
	}
	return ""
}

// save saves a snapshot with the facts old, and enters the phase prepared. The witness has applied the fence.
func (s *step) save(c *cluster, witness *member, old *facts) error {
	j := s.journal
	saved, err := witness.saveSnapshot(j.snapshotFile())
	if err != nil {
		return err
	}
	if err = s.verify(saved, witness, old); err != nil {
		return errors.Join(err, j.dropSnapshot(fencing))
	}
	if saved.needsDigest {
		if saved.KeysSHA256, err = witness.keysDigest(old.Revision, saved.PageEnds); err != nil {
			return err
		}
	}
	if j.SnapshotSHA256, err = fileDigest(j.snapshotFile()); err != nil {
		return cli.ExitWith(cli.ExitDisk, err)
	}
	for _, line := range saved.adjustments {
		s.addWarning("the import will adjust %s", line)
	}
	s.warnOfOtherAlarms(c, fence(j.Fence))
	j.Old = old
	j.New = saved.facts
	j.Witness = witness.id
	return j.enter(prepared)
}

// verify checks that a snapshot has the fence and the facts old, and completes the snapshot's facts.
func (s *step) verify(saved *snapshot, witness *member, old *facts) error {
	if !saved.fenced {
		return cli.ExitWith(cli.ExitData, witness.explain(errors.New("the snapshot lacks the fence's alarm")))
	}
	saved.Hash = old.Hash
	served := *old
	if len(saved.adjustments) > 0 { // those rows differ on purpose; confirm finds a concurrent change
		served.Leases = saved.Leases
		served.Users = saved.Users
		served.Roles = saved.Roles
	}
	if differences := saved.differences(&served); len(differences) > 0 {
		return cli.ExitWith(cli.ExitData, witness.explain(fmt.Errorf("the member differs from its snapshot: %s", listed(differences))))
	}
	return nil
}

func (s *step) preparedOutcome() outcome {
	j := s.journal
	create := "holdfast import snapshot.db, with the member's settings and a new data directory"
	if j.to() == etcd {
		create = "etcdutl snapshot restore snapshot.db, with the member's --name and --initial- flags, a new --data-dir, and a token that neither cluster has had"
	}
	return outcome{
		summary: fmt.Sprintf("saved %s: %v\nSHA-256: %s", j.snapshotFile(), j.Old, j.SnapshotSHA256),
		next: []string{
			"copy that file to every machine, and run there: " + create,
			"then, just before you stop " + j.From + ": " + s.command("confirm"),
		},
	}
}
