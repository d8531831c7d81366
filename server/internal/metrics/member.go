package metrics

import (
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// Member is the running member whose state is read at each scrape.
type Member interface {
	Status() api.Status
	Figures() Figures
	// Links returns the counters of the links to other members.
	Links() []tcp.PeerStats
}

// Figures are the parts of a member's state that only metrics use.
type Figures struct {
	Keys                     int64
	LogBytes                 uint64 // written to the log, whole blocks
	Watchers, WatchersBehind int64
	CompactedAt              int64 // unix seconds of the last compaction; 0: none since the start
	AuthRevision             uint64
	LeasesExpired            uint64 // while this member led
	// WriteSeconds is for how long the write of the log that is under way has lasted.
	WriteSeconds float64
	// ScrubbedBytes were read from the disk to find damage, in this pass and ScrubPasses whole ones.
	ScrubbedBytes, ScrubPasses int64
	// LogMarks is wal.Stats.Marks.
	LogMarks uint64
	// StateAgreed is the last entry after which a majority had this member's state.
	// StateDiffers: another member has another state, and no majority decides.
	StateAgreed  uint64
	StateDiffers bool
	// MemoryLimit is the memory of the process, MemoryCapacity the data that it allows; 0: no bound.
	MemoryLimit, MemoryCapacity int64
	Written                     Written
}

// Observe registers the metrics that are read from the member. responseBytes
// returns the memory that responses hold.
func (m *Metrics) Observe(set *settings.Settings, member Member, responseBytes func() int64) {
	m.infoGauge("etcd_server_id", "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.", "server_id", settings.Hex(set.Member))
	m.infoGauge("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", "server_version", api.Version)
	m.infoGauge("etcd_server_go_version", "Which Go version server is running with. 1 for 'server_go_version' label with current version.", "server_go_version", runtime.Version())
	m.infoGauge("etcd_cluster_version", "Which version is running. 1 for 'cluster_version' label with current cluster version.", "cluster_version", "3.7")
	m.gaugeFunc("holdfast_response_memory_bytes", "Memory in bytes held by responses that are being built or sent.", func() float64 { return float64(responseBytes()) })
	m.gaugeFunc("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", func() float64 { return float64(set.Quota()) })
	m.gaugeFunc("os_fd_used", "The number of used file descriptors.", func() float64 { used, _ := machine.Descriptors(); return float64(used) })
	m.gaugeFunc("os_fd_limit", "The file descriptor limit.", func() float64 { _, limit := machine.Descriptors(); return float64(limit) })
	m.observeStatus(member.Status)
	m.observeFigures(member.Figures)
	m.observeWritten(func() Written { return member.Figures().Written })
	m.observeGates(set.Gates)
	m.registry.MustRegister(linkCollector{local: settings.Hex(set.Member), links: member.Links, malformed: m.malformed}, alarmCollector{member})
}

func (m *Metrics) observeStatus(status func() api.Status) {
	gauge := func(name, help string, read func(api.Status) float64) {
		m.gaugeFunc(name, help, func() float64 { return read(status()) })
	}
	gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", func(s api.Status) float64 { return flag(s.HasLeader) })
	gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", func(s api.Status) float64 { return flag(s.Raft.Role == raft.Leader) })
	gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", func(s api.Status) float64 { return flag(s.Learner) })
	gauge("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.", func(s api.Status) float64 { return float64(s.Raft.Commit) })
	gauge("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.", func(s api.Status) float64 { return float64(s.Applied) })
	gauge("holdfast_disk_full", "Whether or not the disk lacks space for another WAL segment. 1 if so, 0 otherwise.", func(s api.Status) float64 { return flag(s.DiskFull) })
	gauge("holdfast_memory_full", "Whether or not writes that add data are refused for lack of memory. 1 if so, 0 otherwise.", func(s api.Status) float64 { return flag(s.MemoryFull != "") })
	gauge("etcd_mvcc_db_total_size_in_bytes", "Total logical size of the key space in bytes.", func(s api.Status) float64 { return float64(s.Bytes) })
	gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Total logical size of the key space that is in use, in bytes.", func(s api.Status) float64 { return float64(s.InUse) })
	gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "The total size of all versions of all keys.", func(s api.Status) float64 { return float64(s.Bytes) })
	gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", func(s api.Status) float64 { return float64(s.Revision) })
	gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.", func(s api.Status) float64 { return float64(s.Compact) })
}

func (m *Metrics) observeFigures(figures func() Figures) {
	gauge := func(name, help string, read func(Figures) float64) {
		m.gaugeFunc(name, help, func() float64 { return read(figures()) })
	}
	gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", func(f Figures) float64 { return float64(f.Keys) })
	gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written to the WAL, in whole blocks.", func(f Figures) float64 { return float64(f.LogBytes) })
	gauge("holdfast_disk_write_under_way_seconds", "Duration so far of the WAL write in progress.", func(f Figures) float64 { return f.WriteSeconds })
	gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", func(f Figures) float64 { return float64(f.Watchers) })
	gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of watchers that are catching up from history.", func(f Figures) float64 { return float64(f.WatchersBehind) })
	gauge("etcd_debugging_mvcc_pending_events_total", "Total number of watchers with unsent events.", func(f Figures) float64 { return float64(f.WatchersBehind) })
	gauge("etcd_debugging_mvcc_db_compaction_last", "The unix time of the last db compaction. Resets to 0 on start.", func(f Figures) float64 { return float64(f.CompactedAt) })
	gauge("etcd_debugging_auth_revision", "The current revision of auth store.", func(f Figures) float64 { return float64(f.AuthRevision) })
	gauge("holdfast_state_agreed_entry", "The last Raft index at which this member's state hash matched a majority's.", func(f Figures) float64 { return float64(f.StateAgreed) })
	gauge("holdfast_state_differs", "Whether or not state hashes differ between members and no hash has a majority. 1 if so, 0 otherwise.", func(f Figures) float64 { return flag(f.StateDiffers) })
	gauge("holdfast_memory_limit_bytes", "The memory limit of the process in bytes; 0 for no limit.", func(f Figures) float64 { return float64(f.MemoryLimit) })
	gauge("holdfast_memory_capacity_bytes", "The key space size in bytes that the memory limit allows; 0 for no limit.", func(f Figures) float64 { return float64(f.MemoryCapacity) })
	counter := func(name, help string, read func(Figures) float64) {
		m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return read(figures()) }))
	}
	counter("etcd_debugging_server_lease_expired_total", "The total number of leases that this member expired as the leader.", func(f Figures) float64 { return float64(f.LeasesExpired) })
	counter("holdfast_scrub_bytes_total", "Total number of WAL and snapshot bytes read by the scrubber.", func(f Figures) float64 { return float64(f.ScrubbedBytes) })
	counter("holdfast_wal_marks_total", "Total number of WAL marks, each of which costs a sync.", func(f Figures) float64 { return float64(f.LogMarks) })
	counter("holdfast_scrub_passes_total", "Total number of completed scrub passes.", func(f Figures) float64 { return float64(f.ScrubPasses) })
}

// observeGates registers which feature gates are on.
func (m *Metrics) observeGates(on map[string]bool) {
	vec := m.gauges("etcd_server_feature_enabled", "Whether or not a feature is enabled. 1 is enabled, 0 is not.", "name", "stage")
	for _, g := range settings.KnownGates {
		vec.WithLabelValues(g.Name, g.Stage()).Set(flag(on[g.Name]))
	}
}

func flag(v bool) float64 {
	if v {
		return 1
	}
	return 0
}
