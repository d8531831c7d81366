package metrics

import "github.com/prometheus/client_golang/prometheus"

// logState has the metrics of damage to the WAL.
type logState struct {
	faulty prometheus.Gauge
	healed prometheus.Counter
	torn   prometheus.Counter
}

func (m *Metrics) newLogState() logState {
	return logState{
		faulty: m.gauge("holdfast_wal_faulty_entries", "The current number of damaged WAL entries that are not yet repaired."),
		healed: m.counter("holdfast_wal_healed_total", "The total number of damaged WAL entries repaired from peers since the member started."),
		torn:   m.counter("holdfast_wal_torn_tails_total", "1 if the member truncated a torn write at the end of the WAL when it started."),
	}
}

// LogDamaged counts entries of the log that can't be read any more.
func (m *Metrics) LogDamaged(entries int) { m.logState.faulty.Add(float64(entries)) }

// LogHealed counts entries of those that have been replaced from other members.
func (m *Metrics) LogHealed(entries int) {
	m.logState.faulty.Sub(float64(entries))
	m.logState.healed.Add(float64(entries))
}

// LogTorn counts an end of the log that was cut at a start.
func (m *Metrics) LogTorn() { m.logState.torn.Inc() }
