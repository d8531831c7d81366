package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Written is the number of bytes that a member has written to its files since its start, by cause.
type Written struct {
	Entries, Padding, Marks, Preallocation, Superblock uint64
	Snapshots, ReceivedSnapshots, Backups              uint64
}

// observeWritten registers the counters of bytes written, and the time in which they have accumulated.
func (m *Metrics) observeWritten(written func() Written) {
	for cause, read := range map[string]func(Written) uint64{
		"wal_entries":       func(w Written) uint64 { return w.Entries },
		"wal_padding":       func(w Written) uint64 { return w.Padding },
		"wal_marks":         func(w Written) uint64 { return w.Marks },
		"wal_preallocation": func(w Written) uint64 { return w.Preallocation },
		"wal_superblock":    func(w Written) uint64 { return w.Superblock },
		"snapshot":          func(w Written) uint64 { return w.Snapshots },
		"snapshot_received": func(w Written) uint64 { return w.ReceivedSnapshots },
		"backup":            func(w Written) uint64 { return w.Backups },
	} {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "holdfast_disk_written_bytes_total", Help: "Total number of bytes written to this member's files, by cause.",
			ConstLabels: prometheus.Labels{"cause": cause},
		}, func() float64 { return float64(read(written())) }))
	}
	began := time.Now()
	m.gaugeFunc("holdfast_uptime_seconds", "Time since this member loaded its data.", func() float64 { return time.Since(began).Seconds() })
}
