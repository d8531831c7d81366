package driver

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// If a member's files are deleted while it runs, its memory may hold the last copy of the data, so the process
// keeps running. The member stops writing its WAL and closes its peer connections, which looks like a crash to the
// peers. Requests in flight time out, and new requests that need Raft are refused. Reads of the local state still
// work, which is enough to take a backup.

// dataDirCheckInterval is how often a member checks that its files still exist. It bounds how long the member
// keeps acknowledging writes after the files were removed.
const dataDirCheckInterval = 500 * time.Millisecond

type dataDirLoss struct {
	what  string
	since time.Time
}

// guardFiles wraps fs in a fileGuard, which detects when another process removes this member's files. It returns
// the file system that the replica must use, and the guard.
func (m *Member) guardFiles(fs disk.FS) (disk.FS, *fileGuard) {
	if m.set.Seams.FS != nil || m.set.TestDisk != "" {
		return fs, &fileGuard{} // a simulated disk's files don't exist in the OS
	}
	guard := newFileGuard(fs, m.SnapshotName, m.set.MemberDir, m.set.WALDir)
	return guard, guard
}

// watchDataDir periodically checks that this member's files still exist, until the member halts. If files were
// removed or replaced, it records the loss, closes the peer connections and stops all writes to the WAL.
func (m *Member) watchDataDir() {
	d := m.driver
	for d.guard.check() == nil {
		select {
		case <-d.stop:
			return
		case <-periodic.Next(dataDirCheckInterval):
		}
	}
	loss := d.guard.check().Error()
	m.published.dataDirLoss.Store(&dataDirLoss{loss, time.Now()})
	m.published.conditions.Store(condition.DataDirRemoved, true)
	m.published.signalLeaderLost()
	m.log.Error("the data directory was removed or replaced; this member accepts no writes and its data may exist only in memory; run holdfast backup before stopping it",
		"reason", loss)
	m.Disconnect()
	log := &d.runners[replica.ToLog]
	log.mu.Lock()
	defer log.mu.Unlock()
	log.stopped = true
}

// survivesFailure reports whether the process should keep running after a fatal error in the given actor. If the data
// directory was removed, the apply actor's memory may hold the last copy of the data, so the process survives a
// failure of either other actor. The files are checked here because a busy member may fail on the missing files
// before watchDataDir notices the loss.
func (d *driver) survivesFailure(failed replica.ActorID) bool {
	return failed != replica.ToApply && d.guard.check() != nil
}

func (m *Member) dataDirRemoved() bool {
	return m.published.conditions.Load().Has(condition.DataDirRemoved)
}

// reportDataDir updates st after this member's data directory was removed. Besides recording the loss, it makes st
// show a follower without a leader, because Raft doesn't know that the member has closed its peer connections.
func (m *Member) reportDataDir(st *api.Status) {
	loss := m.published.dataDirLoss.Load()
	st.DataDirRemoved, st.Raft.Role, st.Raft.Leader = loss.what, raft.Follower, 0
	st.LeaderlessMS = max(time.Since(loss.since).Milliseconds(), 1)
}
