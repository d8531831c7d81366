package member

import "github.com/holdfast-db/holdfast/snapshot"

// reportRecovery logs and counts the torn writes and the damage that this start has recovered from.
func (m *Member) reportRecovery() {
	found := m.replica.Recovered()
	if torn := found.Torn; torn != nil {
		m.metrics.LogTorn()
		m.log.Info("truncated a torn write at the end of the WAL; no acknowledged entries were lost",
			"dir", m.logDir(), "file", torn.File, "offset", torn.Offset)
	}
	for _, d := range found.Damage {
		m.log.Warn("WAL corruption found, no entries lost; check the disk's health",
			"dir", m.logDir(), "file", d.File, "offset", d.Offset, "bytes", d.Bytes, "what", d.What)
	}
	for _, err := range m.replica.DamagedSnapshots() {
		m.log.Warn("a snapshot is damaged; the member recovered from older data, and the next snapshot will replace the damaged file; check the disk's health", "reason", err.Error())
	}
}

// publishSnapshot publishes the last entry of the newest snapshot. It is called in the core's turn.
func (m *Member) publishSnapshot() {
	last := m.replica.Core.Snapshot()
	if known := m.published.snapshot.Load(); known == nil || *known != last {
		m.published.snapshot.Store(&last)
	}
}

// SnapshotName returns the file name of the newest snapshot, from which the log continues, or "" if there is no
// snapshot.
func (m *Member) SnapshotName() string {
	if last := m.published.snapshot.Load(); last != nil && last.Index > 0 {
		return snapshot.FileName(*last)
	}
	return ""
}
