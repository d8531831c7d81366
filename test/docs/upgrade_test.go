package docs

import "testing"

const upgradeStopped = "upgrade.md#upgrade-from-an-older-release"

// TestUpgradeWithAllMembersStopped runs the commands of the upgrade that stops the whole cluster. The last release
// stands for an older release, whose stored data test/compat opens.
func TestUpgradeWithAllMembersStopped(t *testing.T) {
	t.Parallel()
	s := newSite(t, "10.0.0.1", "10.0.0.2", "10.0.0.3")
	s.run(procedure(t, startCluster)...)
	rollBack(s, procedure(t, "upgrade.md#rollback"))
	s.paste("holdfast put written before")

	s.run(procedure(t, upgradeStopped)...)
	s.membersRun("holdfast_new_amd64.deb")
	s.paste(`holdfast get written | grep -x before`)
}
