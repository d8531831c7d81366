package driver

import "github.com/holdfast-db/holdfast/snapshot"

// reportRecovery logs the problems that were found on disk and overcome during this start: an incomplete (torn)
// write at the end of the WAL, corruption in the WAL, and damaged snapshots. A torn write is also counted in the
// metrics.
func (m *Member) reportRecovery() {
	found := m.replica.Recovered()
	if torn := found.Torn; torn != nil {
		m.metrics.LogTorn()
		m.log.Info("truncated a torn write at the end of the WAL; no acknowledged entries were lost",
			"dir", m.set.WALDir, "file", torn.File, "offset", torn.Offset)
	}
	for _, d := range found.Damage {
		m.log.Warn("WAL corruption found, no entries lost; check the disk's health",
			"dir", m.set.WALDir, "file", d.File, "offset", d.Offset, "bytes", d.Bytes, "what", d.What)
	}
	for _, err := range m.replica.DamagedSnapshots() {
		m.log.Warn("a snapshot is damaged; the member recovered from older data, and the next snapshot will replace the damaged file; check the disk's health", "reason", err.Error())
	}
}

// publishSnapshot stores the ID of the last log entry that the newest snapshot covers, for other goroutines to
// read. The caller must be running the core actor, which tracks the snapshots.
func (m *Member) publishSnapshot() {
	last := m.replica.Core.Snapshot()
	if known := m.published.snapshot.Load(); known == nil || *known != last {
		changed := last // a copy, so that only this branch allocates
		m.published.snapshot.Store(&changed)
	}
}

// SnapshotName returns the file name of the newest snapshot, which the next start needs in addition to the WAL, or
// "" if there is no snapshot.
func (m *Member) SnapshotName() string {
	if last := m.published.snapshot.Load(); last != nil && last.Index > 0 {
		return snapshot.FileName(*last)
	}
	return ""
}
