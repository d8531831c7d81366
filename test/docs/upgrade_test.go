package docs

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	upgradeStopped = "upgrade.md#upgrade-from-an-older-release"
	rollingUpgrade = "upgrade.md#rolling-upgrade"
	rollBack       = "upgrade.md#rollback"
	raiseFormat    = "upgrade.md#raise-the-format"

	newPackage      = "holdfast_new_amd64.deb"
	releasedPackage = "previous/holdfast_old_amd64.deb"
)

// TestUpgradeRollbackAndRaise takes a cluster with TLS and authentication from the last release to the newest format. After
// each procedure, a member restarts and another member loses its disk, while a lock, a watch and a backup follower keep working.
func TestUpgradeRollbackAndRaise(t *testing.T) {
	t.Parallel()
	s := releasedSite(t)
	s.run(procedure(t, "tls.md#give-an-application-a-certificate")...)
	addPasswordUser(s, "person", "app")
	addPasswordUser(s, "keeper", "root")
	s.startClients("password", appPassword, rootPassword)
	for _, stage := range []struct{ section, deb string }{
		{rollingUpgrade, newPackage}, {rollBack, releasedPackage}, {rollingUpgrade, newPackage}, {raiseFormat, newPackage},
	} {
		t.Log("following", stage.section)
		s.paste("holdfast format | grep 'has format 1'")
		s.paste("(cd machines/10.0.0.9; ! " + appPassword + " holdfast format raise --yes)")
		s.run(procedure(t, stage.section)...)
		s.membersRun(stage.deb)
		s.disturb()
	}
	s.paste("holdfast format | grep 'has format 2'")
	s.paste("holdfast archive verify password-archive")
}

// TestUpgradeWithAllMembersStopped runs the commands of the upgrade that stops the whole cluster. The last release
// stands for an older release, whose stored data test/compat opens.
func TestUpgradeWithAllMembersStopped(t *testing.T) {
	t.Parallel()
	s := releasedSite(t)
	s.paste("holdfast put written before")

	s.run(procedure(t, upgradeStopped)...)
	s.membersRun(newPackage)
	s.paste(`holdfast get written | grep -x before`)
}

// releasedSite starts a cluster, and returns it to the last release through a backup, because a new cluster's format
// allows no rollback.
func releasedSite(t *testing.T) *site {
	released, err := proc.Released(t.Context(), proc.Releases[0])
	if errors.Is(err, proc.ErrNoCommit) {
		t.Skip(err)
	}
	must(t, err)
	s := newSite(t, "10.0.0.1", "10.0.0.2", "10.0.0.3")
	must(t, os.Mkdir(s.path("previous"), 0o700))
	must(t, os.Symlink(released, s.path(releasedPackage)))
	s.run(procedure(t, startCluster)...)
	s.paste("holdfast put first value; holdfast export backup.db")
	s.run(procedure(t, rollBack)[0]) // installs the package
	s.paste(`for host in $(hosts); do
		scp backup.db root@$host:
		ssh root@$host 'systemctl stop holdfast; holdfast restore backup.db --config-file /etc/holdfast/holdfast.yaml'
	done
	for host in $(hosts); do ssh root@$host systemctl start --no-block holdfast; done`)
	s.await("holdfast health; holdfast get first | grep -x value")
	s.membersRun(releasedPackage)
	return s
}

// membersRun checks that every member's process runs the binary of a package.
func (s *site) membersRun(deb string) {
	s.t.Helper()
	s.paste(fmt.Sprintf(`for host in $(hosts); do test /proc/$(<machines/$host/member.pid)/exe -ef %s; done`, deb))
}
