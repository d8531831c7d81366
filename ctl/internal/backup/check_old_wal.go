package backup

import (
	"cmp"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/server/offline"
)

// This file has the advice of holdfast check for a WAL that is intact, but older than the member's other data.

// startDropsSnapshot reports whether a start would serve less data than the check has found, and no peer has the rest.
func startDropsSnapshot(c *offline.DataCheck) bool { return c.SnapshotAhead && !c.OtherVoters }

// noteCatchUp explains why a member with peers starts with fewer entries than the check has found.
func noteCatchUp(w io.Writer, c *offline.DataCheck) {
	if !c.SnapshotAhead || !c.OtherVoters || c.OutdatedWAL || c.SetAside != "" {
		return
	}
	fmt.Fprintf(w, "note: a snapshot is ahead of the WAL, which is normal after a crash or a full disk. The member starts from the WAL, and catches up from its peers. "+
		"Only if the peers' disks were lost or put back from older copies, save the snapshot's data first: holdfast salvage %s FILE\n", memberDirs{c.DataDir, c.WALDir}.args(""))
}

// writeKeepSnapshot prints the commands that keep a snapshot's data. dir names the member's directories for a shell.
func writeKeepSnapshot(w io.Writer, c *offline.DataCheck, dir string) {
	fmt.Fprintf(w, `next       don't start the member yet. If the newer WAL still exists, put it back, and repeat this command
           otherwise, to keep the data up to revision %d, run this command, and then start the member:
             %s
           or, to continue from the older WAL on purpose, save that data before the start:
             holdfast salvage %s FILE
`, c.Revision, recoverCommand(c, dir), dir)
}

// writeNewerWAL prints the steps for an outdated WAL. dir names the member's directories for a shell.
func writeNewerWAL(w io.Writer, c *offline.DataCheck, dir string) {
	lost := fmt.Sprintf("continue with this data, up to revision %d, unless your last backup is newer:\n             %s", c.Revision, recoverCommand(c, dir))
	if c.OtherVoters {
		lost = "set this data aside, and start the member; it rejoins if a quorum of the others has its data:\n             holdfast recover --set-aside " + dir
	}
	fmt.Fprintf(w, `next       don't start the member on this WAL; check the newer WAL, and start the member with that --wal-dir:
             holdfast check %s
           only if the newer WAL is lost, %s
`, memberDirs{c.DataDir, cmp.Or(c.LastWALDir, "WAL-DIR")}.args(""), lost)
}
