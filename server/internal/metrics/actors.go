package metrics

import "time"

// Written counts WAL batches and syncs that together took the given time. Each gets an equal share.
func (m *Metrics) Written(batches, syncs uint64, took time.Duration) {
	for range batches {
		m.times.write.Observe(took.Seconds() / float64(batches))
	}
	for range syncs {
		m.times.fsync.Observe(took.Seconds() / float64(syncs))
		m.RecentSyncs.Add(took / time.Duration(syncs))
	}
}

// Applied counts a batch of applied entries. It reports whether that took
// longer than SlowApply.
func (m *Metrics) Applied(took time.Duration) (slow bool) {
	m.times.commit.Observe(took.Seconds())
	m.appliedBatches.Observe(took.Seconds())
	if took <= m.SlowApply {
		return false
	}
	m.slowApplies.Inc()
	return true
}

// JobDone counts a finished job; only snapshots have a metric.
func (m *Metrics) JobDone(name string, err error, took time.Duration) {
	if name == "snapshot" && err == nil {
		m.times.snapshot.Observe(took.Seconds())
		m.times.save.Observe(took.Seconds())
	}
}
