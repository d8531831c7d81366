package member

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/settings"
)

// Waits says in words what keeps this member from answering, as far as it knows; "" if nothing
// does. A probe that fails prints it.
func (m *Member) Waits() string {
	st := m.Status()
	writing := time.Duration(m.published.writeTicks.Load()*settings.TickMS) * time.Millisecond
	own, _ := st.Raft.Config.Config.Find(raft.NodeID(m.set.Member))
	switch {
	case st.DataDirRemoved != "":
		return st.DataDirProblem()
	case writing >= time.Duration(m.set.ElectionMS)*time.Millisecond:
		return fmt.Sprintf("the disk hangs or is slow: a write to the log in %s has lasted %v", m.logDir(), writing)
	case !st.HasLeader:
		waits, peers := describeWait(st.Raft, m.Links())
		return waits + " (" + strings.Join(peers, "; ") + ")"
	case st.DiskFull:
		return "the disk is full: no room for another segment of the log in " + m.logDir()
	case own.Joining:
		return fmt.Sprintf("catching up, after which the member votes: entry %d of %d", st.Applied, st.Raft.Commit)
	case st.Applied+behindMin < uint64(st.Raft.Commit):
		return fmt.Sprintf("catching up: entry %d of %d", st.Applied, st.Raft.Commit)
	}
	return ""
}

// behindMin is by how many entries a member is behind that has to catch up. Under load some are
// always on their way.
const behindMin = 1000
