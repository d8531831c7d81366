package metrics

import (
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/holdfast-db/holdfast/internal/health/latency"
	"github.com/holdfast-db/holdfast/raft"
)

// Metrics has the metrics of one member, in a registry of its own, because
// several members can run in one process.
type Metrics struct {
	registry *prometheus.Registry
	scrapes  sync.Once
	pages    http.Handler
	rpcs     map[string]*Method // by full method; fixed after register

	Pending         prometheus.Gauge
	ProposalsFailed prometheus.Counter
	leaderChanges   prometheus.Counter
	readsFailed     prometheus.Counter
	SendFailures    prometheus.Counter
	healthy         prometheus.Counter
	unhealthy       prometheus.Counter
	times           times
	RecentSyncs     latency.Window
	RecentCommits   latency.Window // of the writes of this member's clients
	requestTimes    requestTimer
	rangeTimes      [2]prometheus.Observer // failures, successes
	clientVersions  clientVersions
	leasesGranted   prometheus.Counter
	leasesRevoked   prometheus.Counter
	LeasesRenewed   prometheus.Counter
	appliedBatches  prometheus.Observer
	SlowApply       time.Duration // an apply that takes longer is slow
	slowApplies     prometheus.Counter
	SlowReads       prometheus.Counter
	eventsSent      prometheus.Counter
	defragging      prometheus.Gauge
	receiving       prometheus.Gauge
	watchStreams    prometheus.Gauge
	AdmissionWindow prometheus.Gauge
	AdmissionBytes  prometheus.Gauge
	AwaitingTurn    prometheus.Gauge
	HeldForLag      prometheus.Counter
	HandOvers       prometheus.Counter // of leadership, for the disk's sake
	Pauses          prometheus.Counter
	PausedSeconds   prometheus.Counter
	ReaderSeconds   prometheus.Counter
	logState        logState
	DamageFound     prometheus.Counter // on the disk, while the member runs
	DamageHealed    prometheus.Counter
	ClientReceived  prometheus.Counter
	ClientSent      prometheus.Counter
	operations      map[string]prometheus.Counter // by full method

	checkPassed                      *prometheus.GaugeVec
	checks                           *prometheus.CounterVec
	promotionsFailed                 *prometheus.CounterVec
	streamFailures                   *prometheus.CounterVec
	malformed                        *prometheus.CounterVec
	snapshotsSent, snapshotsReceived transfers

	ledTerm atomic.Uint64 // the last term whose leader is counted in leaderChanges
}

// New registers the metrics that the member's parts count. An apply that takes
// longer than slowApply counts as slow.
func New(slowApply time.Duration) *Metrics {
	m := &Metrics{registry: prometheus.NewRegistry(), rpcs: map[string]*Method{}}
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.Pending = m.gauge("etcd_server_proposals_pending", "The current number of pending proposals to commit.")
	m.ProposalsFailed = m.counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.")
	m.leaderChanges = m.counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.")
	m.readsFailed = m.counter("etcd_server_read_indexes_failed_total", "The total number of failed read index rounds seen.")
	m.SendFailures = m.counter("etcd_server_heartbeat_send_failures_total", "The total number of times that messages to a peer could not be sent.")
	m.healthy = m.counter("etcd_server_health_success", "The total number of successful health checks.")
	m.unhealthy = m.counter("etcd_server_health_failures", "The total number of failed health checks.")
	m.watchStreams = m.gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.")
	m.ClientReceived = m.counter("etcd_network_client_grpc_received_bytes_total", "The total number of bytes received from grpc clients.")
	m.ClientSent = m.counter("etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.")
	m.Pauses = m.counter("holdfast_pauses_total", "The number of times that the member's process didn't run for two heartbeat intervals.")
	m.PausedSeconds = m.counter("holdfast_paused_seconds_total", "The total duration of the member's pauses.")
	m.ReaderSeconds = m.counter("holdfast_grpc_reader_wait_seconds_total", "The total time that unary calls have waited for their clients to take responses.")
	m.times = m.newTimes()
	m.requestTimes.vec = m.times.requests
	for i := range m.rangeTimes {
		m.rangeTimes[i] = m.times.ranges.WithLabelValues(strconv.FormatBool(i == 1))
	}
	m.SlowApply = slowApply
	m.appliedBatches = m.times.applied.WithLabelValues("v3", "Batch", "true")
	m.leasesGranted = m.counter("etcd_debugging_lease_granted_total", "The total number of leases granted to this member's clients.")
	m.leasesRevoked = m.counter("etcd_debugging_lease_revoked_total", "The total number of leases revoked by this member's clients.")
	m.LeasesRenewed = m.counter("etcd_debugging_lease_renewed_total", "The number of leases renewed by this member's clients.")
	m.slowApplies = m.counter("etcd_server_slow_apply_total", "The total number of batches that took longer to apply than --warning-apply-duration.")
	m.SlowReads = m.counter("etcd_server_slow_read_indexes_total", "The total number of linearizable reads that waited longer than 500 ms for a read index.")
	promoted := m.counter("etcd_server_learner_promote_successes", "The total number of learners promoted by this member's clients.")
	m.eventsSent = m.counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.")
	m.defragging = m.gauge("etcd_disk_defrag_inflight", "Whether or not defrag is active on the member. 1 means active, 0 means not.")
	m.receiving = m.gauge("etcd_server_snapshot_apply_in_progress_total", "1 if a snapshot is being received. 0 if none.")
	m.registerVectors()
	m.registerAdmission()
	m.HandOvers = m.counter("holdfast_disk_hand_overs_total", "Total number of leadership transfers that this member started because of a slow or full disk, or state divergence.")
	m.logState = m.newLogState()
	m.registerBuild()
	m.DamageFound = m.counter("holdfast_scrub_damage_total", "Total number of damaged regions found on this member's disk while the member was running.")
	m.DamageHealed = m.counter("holdfast_scrub_healed_total", "Total number of damaged regions replaced by a new snapshot.")
	m.registerAbsent()
	m.operations = map[string]prometheus.Counter{
		"/etcdserverpb.KV/Put":                m.counter("etcd_mvcc_put_total", "Total number of put requests received by this member."),
		"/etcdserverpb.KV/DeleteRange":        m.counter("etcd_mvcc_delete_total", "Total number of delete requests received by this member."),
		"/etcdserverpb.KV/Range":              m.counter("etcd_mvcc_range_total", "Total number of range requests received by this member."),
		"/etcdserverpb.Cluster/MemberPromote": promoted,
		"/etcdserverpb.KV/Txn":                m.counter("etcd_mvcc_txn_total", "Total number of txn requests received by this member."),
	}
	return m
}

// Gather implements prometheus.Gatherer.
func (m *Metrics) Gather() ([]*dto.MetricFamily, error) { return m.registry.Gather() }

// Handler answers and counts scrapes.
func (m *Metrics) Handler() http.Handler {
	m.scrapes.Do(func() {
		m.pages = promhttp.InstrumentMetricHandler(m.registry, promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{}))
	})
	return m.pages
}

// registerVectors registers the metrics whose labels come from events.
func (m *Metrics) registerVectors() {
	m.clientVersions.vec = m.counters("etcd_server_client_requests_total", "The total number of client requests per client version.", "type", "client_api_version")
	m.checkPassed = m.gauges("etcd_server_healthcheck", "The latest result of a probe's check. 1 if it passed, 0 otherwise.", "type", "name")
	m.checks = m.counters("etcd_server_healthchecks_total", "The total number of a probe's checks, by result.", "type", "name", "status")
	m.promotionsFailed = m.counters("etcd_server_learner_promote_failures", "The total number of failed learner promotions by this member's clients.", "Reason")
	m.streamFailures = m.counters("etcd_network_server_stream_failures_total", "The total number of failed sends and receives on streams whose clients had not left.", "Type", "API")
	m.malformed = newMalformed()
	m.snapshotsSent = m.newTransfers("send", "To")
	m.snapshotsReceived = m.newTransfers("receive", "From")
}

func (m *Metrics) registerAdmission() {
	m.AdmissionWindow = m.gauge("holdfast_admission_window_seconds", "The nominal cost of the writes that this member may have in flight.")
	m.AdmissionBytes = m.gauge("holdfast_admission_window_bytes", "The size of the writes that this member may have in flight before their commit.")
	m.AwaitingTurn = m.gauge("holdfast_admission_waiting_writes", "The current number of writes that wait for their turn.")
	m.HeldForLag = m.counter("holdfast_admission_lag_seconds_total", "Total time for which writes waited while a peer reported a lag.")
}

func (m *Metrics) counter(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	m.registry.MustRegister(c)
	return c
}

func (m *Metrics) gauge(name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	m.registry.MustRegister(g)
	return g
}

func (m *Metrics) counters(name, help string, labels ...string) *prometheus.CounterVec {
	c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	m.registry.MustRegister(c)
	return c
}

func (m *Metrics) gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	m.registry.MustRegister(g)
	return g
}

func (m *Metrics) gaugeFunc(name, help string, f func() float64) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f))
}

// infoGauge registers a gauge that is always 1; its label has the information.
func (m *Metrics) infoGauge(name, help, label, value string) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: name, Help: help, ConstLabels: prometheus.Labels{label: value},
	}, func() float64 { return 1 }))
}

// RaftEvent counts changes of leaders and failed reads.
func (m *Metrics) RaftEvent(ev raft.Event) {
	switch ev.Kind {
	case raft.EventBecameLeader, raft.EventBecameFollower:
		hasLeader := ev.Kind == raft.EventBecameLeader || ev.Peer != 0
		if hasLeader && m.ledTerm.Swap(uint64(ev.Term)) != uint64(ev.Term) { // a leader that is heard again is no change
			m.leaderChanges.Inc()
		}
	case raft.EventRoundFailed:
		m.readsFailed.Inc()
	}
}

// Probed counts a health check.
func (m *Metrics) Probed(ok bool) {
	if ok {
		m.healthy.Inc()
	} else {
		m.unhealthy.Inc()
	}
}

// Checked counts one check of the probe "livez" or "readyz".
func (m *Metrics) Checked(probe, check string, ok bool) {
	result := "error"
	if ok {
		result = "success"
	}
	m.checkPassed.WithLabelValues(probe, check).Set(flag(ok))
	m.checks.WithLabelValues(probe, check, result).Inc()
}
