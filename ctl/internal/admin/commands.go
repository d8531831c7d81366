// Package admin implements the commands for a running cluster: status, health, member, move-leader, alarm, doctor,
// support and cert.
//
// status, doctor and "member replace" share one pipeline: survey.go queries every member, and
// judge.go derives a state and the next step for each.
package admin

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/cert"
)

// ClusterCommands returns the commands that inspect or change a cluster.
func ClusterCommands() []*cobra.Command {
	return []*cobra.Command{newStatus(), newHealth(), newMember(), newMoveLeader(), newAlarm(), newDoctor(), newSupport(), cert.NewCommand()}
}
