package driver

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/tracing"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// Member is the interface between the client services and a running cluster member. It holds the Replica, the
// driver that runs the Replica's actors, the peer connections, and a copy of the state that any goroutine may
// read. Its methods turn calls into requests for the actors, and wait for the responses. A request has no
// goroutine, timer or queue of its own.
type Member struct {
	freeSpace freeSpace // only for reportDiskSpace

	set     *settings.Settings
	log     *slog.Logger
	metrics *metrics.Metrics
	tracer  *tracing.Tracer // nil if tracing is disabled
	removed func()          // called, possibly more than once, when this member learns of its removal

	auth      *authState
	audit     *audit
	replica   *replica.Replica // set by Open
	close     func() error     // set by Open
	driver    *driver          // set by Open
	published published
	activity  *activity.Registry

	streams atomic.Uint64 // the most recently assigned watch stream ID
	backups chan struct{} // semaphore, held while a backup is being prepared
	refused logging.Repeats
	monitor monitor
	home    home
	keys    *peering.Keyring
	keyFile keyFile

	leaving     atomic.Bool // see MarkLeaving
	failedJoins sync.Map    // see JoinFailed
}

var _ api.Backend = (*Member)(nil)

// New returns a Member on which Open must be called next. removed is called when this member learns that it was
// removed from the cluster. New fails only if --auth-token is invalid.
func New(set *settings.Settings, log *slog.Logger, counts *metrics.Metrics, tracer *tracing.Tracer, removed func()) (*Member, error) {
	m := &Member{
		set: set, log: log, metrics: counts, tracer: tracer, removed: removed, audit: newAudit(log),
		backups:   make(chan struct{}, 1),
		published: published{leaderLost: make(chan struct{}, 1)}, activity: activity.NewRegistry(),
	}
	var err error
	if m.auth, err = openAuth(set, log, m.lineage); err != nil {
		return nil, err
	}
	m.published.conditions.Store(condition.NoLeader, true)
	return m, nil
}

// Open loads the member's data from fs. It builds the replica's configuration, and calls the start function to
// recover a replica with that configuration. It also creates the driver that [Member.Start] runs. Close releases the
// resources that Open acquired.
func (m *Member) Open(fs disk.FS, start func(replica.Config) (*recovery.Started, error)) error {
	fs, guard := m.guardFiles(fs)
	m.loadKeys(fs)
	started, err := start(m.replicaConfig(fs))
	if err != nil {
		return err
	}
	m.replica, m.close = started.Replica, started.Close
	// Raft has taken over the log entries that were read from the WAL. Drop this second reference, so that they
	// can be freed.
	m.replica.Recovered().Tail = nil
	m.monitor.rules, m.monitor.began, m.monitor.ask = started.Monitor, time.Now(), make(chan question, asksMax)
	m.home.file, m.home.atStart = started.OpenHome()
	m.openTokenFile(fs)
	m.publishMarks()
	m.reportRecovery()
	m.driver = newDriver(m.replica, m.log, m.metrics)
	if err := m.driver.origin.open(fs, m.set.MemberDir); err != nil {
		return errors.Join(err, m.replica.Close())
	}
	m.driver.afterFlush, m.driver.guard = m.publish, guard
	m.driver.pauses.least = max(2*time.Duration(m.set.HeartbeatMS)*time.Millisecond, pauseMin)
	m.driver.peers.grace = 2 * time.Duration(m.set.ElectionMS) * time.Millisecond
	m.driver.refusedOffers.pause = time.Duration(m.set.ElectionMS) * time.Millisecond
	m.driver.peers.config = started.Joined
	m.driver.peers.removed = m.published.removed
	recovered := m.replica.Apply.State()
	m.auth.view.Store(recovered.Auth())
	stored := m.replica.Core.Status()
	m.audit.commit, m.audit.last = uint64(stored.Commit), uint64(stored.Last)
	m.published.compactionLogged = recovered.Store().CompactRevision()
	m.published.setRaft(m.replica.Core.Status())
	m.publishSnapshot()
	m.published.setState(recovered)
	key := m.keys.Open(started.Config.Cluster, started.Config.Member, started.HadData, started.Forced, m.published.removed)
	m.log.Info("peer key", "public-key", key)
	m.reviewKeys()
	if !started.HadData && m.keys.Closed() {
		m.SaveKeys() // before the disk receives data
	}
	return nil
}

// Start starts the goroutines that run the replica and that watch the data directory. Open and Connect must have
// been called.
func (m *Member) Start() {
	m.reportDiskSpace() // before the replica considers its first snapshot
	m.driver.start()
	m.driver.actors.Go(m.watchDiskSpace)
	m.driver.actors.Go(m.watchDataDir)
	m.driver.actors.Go(m.keepHome)
	m.driver.actors.Go(m.keepTokenFile)
}

// Failed returns a channel that is closed after a fatal error. Err returns that error.
func (m *Member) Failed() <-chan struct{} { return m.driver.failed }

// Err returns the fatal error that stopped the member, or nil if the member was halted normally. It may be
// called once the Failed channel is closed or Halt has returned.
func (m *Member) Err() error { return m.driver.err }

// Fail reports a fatal error that was detected outside the replica. It closes the Failed channel, and Err returns
// the first such error.
func (m *Member) Fail(err error) { m.driver.fail(err) }

// EndStreams begins a shutdown by canceling the requests that could run indefinitely: watches, keep-alive streams,
// and requests that wait for a lock or an election. Other requests continue.
func (m *Member) EndStreams() { m.published.conditions.Store(condition.Draining, true) }

// Draining returns a channel that is closed when EndStreams is called, to tell long-running requests to end.
func (m *Member) Draining() <-chan struct{} { return m.published.conditions.Begun(condition.Draining) }

// LeaderLost returns a channel, for a single receiver, that is signaled when this member no longer has a leader.
func (m *Member) LeaderLost() <-chan struct{} { return m.published.leaderLost }

// EndRequests cancels all streams, and all requests that are waiting for a response. The caller then calls Halt
// and Close.
func (m *Member) EndRequests() {
	m.EndStreams()
	m.published.conditions.Store(condition.Stopped, true)
}

// Halt stops the goroutines that run the replica, and waits for them and for their background jobs.
func (m *Member) Halt() {
	if m.published.writeTicks.Load() >= uint64(settings.Ticks(m.set.ElectionMS)) && !m.dataDirRemoved() {
		m.log.Warn("waiting for a slow WAL write before exiting; killing the process loses no acknowledged write", "dir", m.set.WALDir)
	}
	m.driver.halt()
	m.audit.leases.close()
}

// Close closes the WAL cleanly.
func (m *Member) Close() error { return m.close() }
