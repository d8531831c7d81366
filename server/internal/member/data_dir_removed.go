package member

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/datadir"
	"github.com/holdfast-db/holdfast/server/replica"
)

// If a member's files are deleted while it runs, its memory may hold the last copy of the data, so the process
// keeps running. The member stops its log actor and closes its peer connections, which looks like a crash to
// the other members. Requests in flight time out, and new requests that need Raft are refused. The apply actor
// still serves local reads, which is enough to take a backup.

// dataDirCheckInterval bounds how long a member keeps acknowledging writes after its files were removed.
const dataDirCheckInterval = 500 * time.Millisecond

type dataDirLoss struct {
	what  string
	since time.Time
}

// guardFiles returns the file system for the replica to use, and the guard that detects removed files.
func (m *Member) guardFiles(fs disk.FS) (disk.FS, *fileGuard) {
	if m.set.Seams.FS != nil || m.set.TestDisk != "" {
		return fs, &fileGuard{} // a simulated disk's files don't exist in the OS
	}
	guard := newFileGuard(fs, m.SnapshotName, m.set.DataDir, m.logDir())
	return guard, guard
}

// watchDataDir polls the guard until the member halts. If files were removed, it disconnects the member and
// stops the log actor.
func (m *Member) watchDataDir() {
	d := m.driver
	d.guard.watchMarker(datadir.Dirs{Data: m.set.DataDir})
	ticker := time.NewTicker(dataDirCheckInterval)
	defer ticker.Stop()
	for d.guard.check() == nil {
		select {
		case <-d.stop:
			return
		case <-ticker.C:
		}
	}
	loss := d.guard.check().Error()
	m.published.dataDirRemoved.Store(&dataDirLoss{loss, time.Now()})
	m.log.Error("the data directory was removed or replaced; this member accepts no writes and its data may exist only in memory; run holdfast backup before stopping it",
		"reason", loss)
	m.Disconnect()
	log := &d.turns[replica.ToLog]
	log.mu.Lock()
	defer log.mu.Unlock()
	log.stopped = true
}

// survivesFailure reports whether the process keeps running after an actor's fatal error, which it does if the
// data directory was removed. A busy member may fail on the missing files before watchDataDir notices them.
func (d *driver) survivesFailure(failed replica.ActorID) bool {
	return failed != replica.ToApply && d.guard.check() != nil
}

func (m *Member) dataDirRemoved() bool { return m.published.dataDirRemoved.Load() != nil }

// reportDataDir adds a removed data directory to a status. It also overrides the Raft role and leader, because
// Raft does not know that the member has been disconnected.
func (m *Member) reportDataDir(st *api.Status) {
	if loss := m.published.dataDirRemoved.Load(); loss != nil {
		st.DataDirRemoved, st.Raft.Role, st.Raft.Leader = loss.what, raft.Follower, 0
		st.LeaderlessMS = max(time.Since(loss.since).Milliseconds(), 1)
	}
}
