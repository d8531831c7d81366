package driver

import (
	"cmp"
	"context"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Backup implements api.Backend. It returns a reader for a backup in the format of etcd's database file. The file
// is generated from memory as the client reads it, so a backup normally needs no disk space or disk I/O. If
// compactions discard much data that the client hasn't read yet, the rest goes to a temporary file (see
// [spillingBackup]). Concurrent calls prepare their backups one at a time.
func (m *Member) Backup(ctx context.Context) (api.Backup, error) {
	select {
	case m.backups <- struct{}{}:
		defer func() { <-m.backups }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	view, err := m.View(ctx, false)
	if err != nil {
		return nil, err
	}
	var removed []uint64
	if r := m.published.roster.Load(); r != nil {
		removed = r.removed
	}
	database, err := interchange.Open(view, removed)
	if err != nil {
		m.log.Warn("cannot create a backup", "error", err.Error())
		return nil, err
	}
	return m.boundBackup(database, view.Bytes()), nil
}

// trustedBackup is a backup that fails once the member's state is found to be wrong.
type trustedBackup struct {
	*spillingBackup
	trusted context.Context
}

func (b trustedBackup) Read(p []byte) (int, error) {
	if err := context.Cause(b.trusted); err != nil {
		return 0, err
	}
	return b.spillingBackup.Read(p)
}

// boundBackup limits the memory that a slow reader of db can keep in use. stateBytes is the size of the state.
func (m *Member) boundBackup(db database, stateBytes int64) trustedBackup {
	backup := newSpillingBackup(db, spillOptions{
		dir: m.set.MemberDir, retainedMax: cmp.Or(m.set.Quota(), settings.DefaultQuotaBytes) / 8,
		inUse: &m.published.backupSpilled, spilled: m.reportSpill,
		freeBytes: platform.FreeBytes, reserve: spillWALReserve + stateBytes,
	})
	return trustedBackup{backup, m.driver.trusted}
}

// spillWALReserve is the disk space that must stay free for the WAL when a slow backup is written to a temporary
// file. boundBackup also reserves space for one snapshot, because the WAL can't be truncated without a snapshot.
const spillWALReserve = 256 << 20

func (m *Member) reportSpill(bytes int64, err error) {
	m.published.backupBytes.Add(uint64(bytes))
	if err != nil {
		m.log.Warn("cannot create a backup", "error", err.Error())
		return
	}
	m.log.Info("a backup fell behind compaction; the rest is sent from a temporary file")
}
