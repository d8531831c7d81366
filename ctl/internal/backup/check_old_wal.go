package backup

import (
	"cmp"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/server/offline"
)

// This file has the advice of holdfast check for a WAL that is intact, but older than the member's other data.

// noteCatchUp explains why a member with peers starts with fewer entries than the check has found.
func noteCatchUp(w io.Writer, c *offline.DataCheck) {
	if !c.SnapshotAhead || c.OutdatedWAL || c.SetAside != "" {
		return
	}
	fmt.Fprintf(w, "note: a snapshot is ahead of the WAL, which is normal after a crash or a full disk. The member starts from the WAL, and catches up from its peers. "+
		"Only if the peers' disks were lost or put back from older copies, save the snapshot's data first: holdfast salvage %s FILE\n", memberDirs{c.DataDir, c.WALDir}.args(""))
}

// writeOtherWAL prints the steps for a WAL that the member's other files contradict. dir names the member's directories for a shell.
func writeOtherWAL(w io.Writer, c *offline.DataCheck, dir string) {
	lost := fmt.Sprintf("continue with this data, up to revision %d, unless your last backup is newer:\n             %s", c.Revision, recoverCommand(c, dir))
	if c.OtherVoters {
		lost = "start the member as before: it sets this data aside and rejoins, if a quorum of the others has its data"
	}
	fmt.Fprintf(w, `next       don't start the member on this WAL; find the right WAL, and check it:
             holdfast check %s
           only if that WAL is lost, %s
           to save this data as a snapshot file instead:
             holdfast salvage --accept-loss %s FILE
`, memberDirs{c.DataDir, cmp.Or(c.LastWALDir, "WAL-DIR")}.args(""), lost, dir)
}
