package member

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/tracing"
)

// Member is the interface between the client services and a running member. It holds a Replica with its driver,
// the peer connections, and the published part of the member's state. It turns calls into requests for the
// actors, and waits for the responses. A request has no goroutine, timer or queue of its own.
type Member struct {
	set     *settings.Settings
	log     *slog.Logger
	metrics *metrics.Metrics
	tracer  *tracing.Tracer // nil if tracing is disabled
	removed func()          // called, possibly more than once, when this member learns of its removal

	auth      *authState
	replica   *replica.Replica // set by Open
	driver    *driver          // set by Open
	published published

	streams atomic.Uint64 // the most recently assigned watch stream ID
	backups chan struct{} // semaphore, held while a backup is being prepared
	stopped chan struct{} // closed by EndRequests
	refused logging.Repeats
	monitor monitor

	draining   chan struct{} // closed by EndStreams
	endStreams sync.Once
}

var _ api.Backend = (*Member)(nil)

// New returns a member that is not yet open. It fails only if --auth-token is invalid.
func New(set *settings.Settings, log *slog.Logger, counts *metrics.Metrics, tracer *tracing.Tracer, removed func()) (*Member, error) {
	auth, err := openAuth(set, log)
	if err != nil {
		return nil, err
	}
	return &Member{
		set: set, log: log, metrics: counts, tracer: tracer, removed: removed, auth: auth,
		backups: make(chan struct{}, 1), stopped: make(chan struct{}), draining: make(chan struct{}),
	}, nil
}

// Open calls start to recover the replica from the disk, and prepares the driver. Close releases the resources
// that Open acquired.
func (m *Member) Open(fs disk.FS, start func(replica.Config) (*recovery.Started, error)) error {
	fs, guard := m.guardFiles(fs)
	started, err := start(m.replicaConfig(fs))
	if err != nil {
		return err
	}
	m.replica = started.Replica
	m.replica.Recovered().Tail = nil // Raft now owns these entries; let it free them
	m.monitor.rules, m.monitor.began, m.monitor.ask = started.Monitor, time.Now(), make(chan string, asksMax)
	m.publishMarks()
	m.reportRecovery()
	m.driver = newDriver(m.replica, m.log, m.metrics)
	if err := m.driver.origin.open(fs, m.set.DataDir); err != nil {
		return errors.Join(err, m.replica.Close())
	}
	m.driver.afterFlush, m.driver.guard = m.publish, guard
	m.driver.peers.grace = 2 * time.Duration(m.set.ElectionMS) * time.Millisecond
	m.driver.peers.config = started.Joined
	m.driver.peers.removed = m.published.removed
	recovered := m.replica.Apply.State()
	m.auth.view.Store(recovered.Auth())
	m.published.compactionLogged = recovered.Store().CompactRevision()
	m.published.setRaft(m.replica.Core.Status())
	m.publishSnapshot()
	m.published.setState(recovered)
	m.published.authRevision.Store(recovered.Auth().Revision())
	return nil
}

// Start starts the actors. Connect must have been called.
func (m *Member) Start() {
	m.driver.start()
	m.driver.actors.Go(m.watchDataDir)
}

// Failed returns a channel that is closed after a fatal error. Err returns that error.
func (m *Member) Failed() <-chan struct{} { return m.driver.failed }

// Err returns the fatal error that stopped the member, or nil if the member was halted normally. It may be
// called once the Failed channel is closed or Halt has returned.
func (m *Member) Err() error { return m.driver.err }

// Fail reports a fatal error that was detected outside the actors.
func (m *Member) Fail(err error) { m.driver.fail(err) }

// EndStreams cancels watches, keep-alive streams, and waits for locks and elections, which would otherwise
// delay a shutdown indefinitely. Other requests continue.
func (m *Member) EndStreams() { m.endStreams.Do(func() { close(m.draining) }) }

// Draining returns a channel that EndStreams closes. Package api finds this method through a type assertion.
func (m *Member) Draining() <-chan struct{} { return m.draining }

// EndRequests cancels all streams, and all requests that are waiting for a response. The caller then calls Halt
// and Close.
func (m *Member) EndRequests() {
	m.EndStreams()
	close(m.stopped)
}

// Halt stops the actors and their jobs.
func (m *Member) Halt() { m.driver.halt() }

// Close closes the WAL cleanly.
func (m *Member) Close() error { return m.replica.Close() }
