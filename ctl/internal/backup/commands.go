// Package backup implements the commands for backup and recovery: backup, restore, archive, export, import,
// check, recover, salvage, set-aside, wal and snapshot. The procedures that change a data directory are in
// package server; this package parses flags, prints results and rotates backups.
//
// The commands export, snapshot save and backup share one choice of source (source.go). Rotation deletes a backup only
// if the IDs, the revision, the log position and the contents show no break in the history.
package backup

import "github.com/spf13/cobra"

// Commands returns the commands for backup and recovery.
func Commands() []*cobra.Command {
	return []*cobra.Command{newBackup(), newRestore(), newArchive(), newExport(), newImport(), newCheck(), newRecover(), newSalvage(), newSetAside(), newWAL(), newSnapshot()}
}
