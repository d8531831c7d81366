// Package admin assembles the commands for a running cluster. Each job has its own package:
//
//   - status surveys the members, and derives a state and the next step for each.
//   - doctor examines a machine and a member's settings, and adds the findings of the survey.
//   - members changes the membership, the leader, the alarms and the format.
//   - support packs the doctor's findings and the logs into a support bundle.
//   - cert creates, renews and revokes certificates.
//
// The tests of this package are those that run the commands of several jobs.
package admin

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/cert"
	"github.com/holdfast-db/holdfast/ctl/internal/admin/doctor"
	"github.com/holdfast-db/holdfast/ctl/internal/admin/members"
	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/admin/support"
)

// ClusterCommands returns the commands that inspect or change a cluster.
func ClusterCommands() []*cobra.Command {
	return []*cobra.Command{
		status.NewCommand(),
		status.NewHealthCommand(),
		members.NewCommand(),
		members.NewMoveLeaderCommand(),
		members.NewAlarmCommand(),
		members.NewFormatCommand(),
		doctor.NewCommand(),
		support.NewCommand(),
		cert.NewCommand(),
	}
}
