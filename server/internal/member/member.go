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

// Member is a running member as services see it: a Replica with its driver, its
// links to the other members, and the published part of its state. It turns
// calls into requests for the actors and waits for the answers. A request has
// no goroutine, timer or queue of its own.
type Member struct {
	set     *settings.Settings
	log     *slog.Logger
	metrics *metrics.Metrics
	tracer  *tracing.Tracer // nil: off
	removed func()          // called when this member knows that it was removed, perhaps repeatedly

	auth      *authState
	replica   *replica.Replica // from Open on
	driver    *driver          // likewise
	published published

	streams atomic.Uint64 // the last watch stream's id
	backups chan struct{} // holds a token while a backup is made
	stopped chan struct{} // closed by EndRequests
	refused logging.Repeats
	monitor monitor

	draining   chan struct{} // closed by EndStreams
	endStreams sync.Once
}

var _ api.Backend = (*Member)(nil)

// New returns a member that is still to be opened. The error is about --auth-token.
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

// Open has start recover the member from its disk. Close releases what Open acquired.
func (m *Member) Open(fs disk.FS, start func(replica.Config) (*recovery.Started, error)) error {
	fs, guard := m.guardFiles(fs)
	started, err := start(m.replicaConfig(fs))
	if err != nil {
		return err
	}
	m.replica = started.Replica
	m.replica.Recovered().Tail = nil // Raft has these entries, and must be able to free them
	m.monitor.rules, m.monitor.began, m.monitor.ask = started.Monitor, time.Now(), make(chan string, asksMax)
	m.publishMarks()
	m.reportFound()
	m.driver = newDriver(m.replica, m.log, m.metrics)
	if err := m.driver.origin.open(fs, m.set.DataDir); err != nil {
		return errors.Join(err, m.replica.Close())
	}
	m.driver.afterFlush, m.driver.guard = m.publish, guard
	m.driver.peers.stay = 2 * time.Duration(m.set.ElectionMS) * time.Millisecond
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

// Start lets the actors run. The member must be connected.
func (m *Member) Start() {
	m.driver.start()
	m.driver.actors.Go(m.watchDataDir)
}

// Failed is closed when the member can't go on; Err returns the reason.
func (m *Member) Failed() <-chan struct{} { return m.driver.failed }

// Err returns the error that ended the member, nil if it was halted. It may be
// called once Failed is closed or Halt has returned.
func (m *Member) Err() error { return m.driver.err }

// Fail ends the member for a reason found outside its actors.
func (m *Member) Fail(err error) { m.driver.fail(err) }

// EndStreams ends watches, keep-alives and waits for locks and elections, which would never end
// by themselves. Other requests continue.
func (m *Member) EndStreams() { m.endStreams.Do(func() { close(m.draining) }) }

// Draining is closed by EndStreams. Package api looks for this method.
func (m *Member) Draining() <-chan struct{} { return m.draining }

// EndRequests ends the streams and the requests that wait for an answer. Halt
// and Close follow.
func (m *Member) EndRequests() {
	m.EndStreams()
	close(m.stopped)
}

// Halt stops the actors and their jobs.
func (m *Member) Halt() { m.driver.halt() }

// Close closes the log, cleanly.
func (m *Member) Close() error { return m.replica.Close() }
