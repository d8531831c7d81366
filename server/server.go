package server

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/certwatch"
	"github.com/holdfast-db/holdfast/server/internal/detour"
	"github.com/holdfast-db/holdfast/server/internal/driver"
	"github.com/holdfast-db/holdfast/server/internal/front"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/memguard"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/peerhttp"
	"github.com/holdfast-db/holdfast/server/internal/tracing"
	"github.com/holdfast-db/holdfast/server/internal/upkeep"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// Errors of Start and of Server.Err, for errors.Is.
var (
	// ErrForeign refuses a data directory of etcd.
	ErrForeign = identity.ErrForeign
	// ErrImportIncomplete refuses a start while an import or a restore has not finished.
	ErrImportIncomplete = offline.ErrImportIncomplete
	// ErrMemberFolder refuses a start if the folder "member" does not belong to the other files in the data directory.
	ErrMemberFolder = offline.ErrMemberFolder
	// ErrInconsistent ends a member whose data differs from that of the others.
	ErrInconsistent = upkeep.ErrInconsistent
	// ErrRefused ends a starting member that most members of its own cluster refuse, for a lasting reason.
	ErrRefused = recovery.ErrRefused
)

// Server is a running member: its settings, the member itself, and the servers
// and background work around it.
type Server struct {
	settings *settings.Settings
	log      *slog.Logger
	closeLog func() error
	metrics  *metrics.Metrics
	tracer   *tracing.Tracer // nil: off
	tls      front.TLS

	flushTraces time.Duration // tracesTimeout, except in tests

	member   *driver.Member
	front    *front.Front     // for clients
	peers    *peerhttp.Server // for members that ask over HTTP
	polls    peerhttp.Pool
	upkeep   *upkeep.Upkeep
	memory   *memguard.Guard
	work     sync.WaitGroup
	started  *recovery.Started
	rejected logging.Repeats
	fs       disk.FS

	stopping  chan struct{} // Stop was called, or the member failed
	stopOnce  sync.Once
	removed   bool          // set before stopping is closed
	ready     chan struct{} // clients are served
	readyOnce sync.Once
	stopErr   error
	stopped   chan struct{} // everything has ended
}

// Start opens the data directory, binds all addresses and starts the member. It
// returns before the member can serve, which may need the other members (see
// Ready). Errors are about the configuration, the disk or an address.
func Start(cfg Config) (*Server, error) {
	set, err := settings.Check(cfg)
	if err != nil {
		return nil, err
	}
	s := &Server{
		settings: set, log: cfg.Logger, closeLog: func() error { return nil }, metrics: metrics.New(set.WarningApply),
		stopping: make(chan struct{}), ready: make(chan struct{}), stopped: make(chan struct{}), flushTraces: tracesTimeout,
	}
	if s.log == nil {
		set.Log.Unbuffered = set.Seams.UnbufferedLog
		if s.log, s.closeLog, err = set.Log.Open(); err != nil {
			return nil, err
		}
	}
	s.announce()
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.closeLog())
	}
	s.run()
	return s, nil
}

// open acquires everything that can fail, and releases it again after an error.
func (s *Server) open() (err error) {
	var opened []func()
	defer func() {
		if err != nil {
			for _, undo := range slices.Backward(opened) {
				undo()
			}
		}
	}()
	if s.tracer, err = tracing.Start(s.settings.Tracing, s.log); err != nil {
		return err
	}
	opened = append(opened, s.stopTracing)
	if err := s.prepare(); err != nil {
		return err
	}
	addresses, err := front.Bind(s.settings, s.log, s.metrics, s.tls)
	if err != nil {
		return err
	}
	opened = append(opened, addresses.Close)
	if err := s.openMember(addresses); err != nil {
		return err
	}
	opened = append(opened, func() { err = errors.Join(err, s.member.Close()) })
	s.front = front.New(s.settings, s.log, s.metrics, s.tracer, s.member, addresses, s.newDetour())
	opened = append(opened, s.front.Discard)
	s.metrics.Observe(s.settings, s.member, s.front.ResponseBytes)
	s.peers = peerhttp.NewServer(s.settings, s.log, s.member, s.peerClient(), addresses.ServeConnections, s.front.ServeDetour) // readmission must dial the listed address
	s.upkeep = upkeep.New(s.settings, s.log, s.member, s.memberClient(), s.stopping)
	s.memory = memguard.New(s.settings, s.log, s.member, s.memberClient().Capacity)
	if err := s.member.Connect(s.linkConfig()); err != nil {
		return err
	}
	opened = append(opened, s.member.Disconnect)
	listeners, err := s.listenPeers()
	if err != nil {
		return err
	}
	s.member.ServePeers(listeners)
	return nil
}

func (s *Server) linkConfig() tcp.Config {
	c := tcp.Config{HTTP: s.peers.ServeConn, DialTLS: s.tls.DialPeer, TrackTLS: s.tls.TrackPeer, Rejected: s.logRejectedPeer}
	if s.tls.Peer != nil {
		c.ListenTLS = func() (*tls.Config, error) { return s.tls.Peer.Server(), nil }
	}
	return c
}

func (s *Server) logRejectedPeer(conn *tls.Conn, err error) {
	front.LogRejected(s.log, "rejected connection on peer endpoint", conn, err, &s.rejected)
}

// peerClient returns a client for the HTTP pages on other members' peer URLs.
func (s *Server) peerClient() *peerhttp.Client {
	return &peerhttp.Client{Settings: s.settings, DialTLS: s.tls.DialPeer, TrackTLS: s.tls.TrackPeer, Log: s.log, Keys: s.member.Keys()}
}

// memberClient is a peerClient that also reaches members over one-way links and relays.
func (s *Server) memberClient() *peerhttp.Client {
	c := s.peerClient()
	c.Indirect, c.Polls = s.member.DialIndirect, &s.polls
	return c
}

func (s *Server) newDetour() *detour.Detour {
	return &detour.Detour{
		Status: s.member.Status, Dial: s.memberClient().DialDetour,
		ElectionTimeout: time.Duration(s.settings.ElectionMS) * time.Millisecond, RequestTimeout: s.settings.RequestTimeout(),
	}
}

// run starts the member's goroutines.
func (s *Server) run() {
	s.member.Start()
	s.front.Start()
	s.work.Go(s.peers.Serve)
	s.work.Go(s.upkeep.Run)
	s.work.Go(func() { s.memory.Run(s.stopping) })
	s.work.Go(func() { s.metrics.SampleRoundTrips(s.member, s.stopping) })
	s.work.Go(s.watchCertificates)
	s.work.Go(s.becomeReady)
	s.work.Go(func() { s.member.WatchStart(s.ready, s.stopping) })
	s.work.Go(func() { s.member.AskPeers(s.memberClient().Members, s.memberClient().KnownMembers) })
	s.work.Go(s.reportRejoined)
	s.work.Go(s.followSnapshots)
	s.work.Go(s.forgetWrongState)
	go s.await()
}

func (s *Server) watchCertificates() {
	dialed := func() (urls []string) {
		for _, l := range s.member.Links() {
			if l.Connected && strings.HasPrefix(l.URL, "https:") {
				urls = append(urls, l.URL)
			}
		}
		return urls
	}
	s.tls.Watcher.Run(certwatch.Peers{Dialed: dialed, Connect: s.peerClient().Connect}, s.stopping)
}

// becomeReady publishes this member's name and client URLs, and serves clients
// once this member has applied that entry. The entry went through the log, so
// there is a quorum, and this member has caught up with all that was
// acknowledged before it started. A restarted member that served earlier could
// show a state older than it had already shown. A joining member also waits for
// its vote (awaitVote), and a new member publishes its name only after that wait
// (firstName).
func (s *Server) becomeReady() {
	name, ok := s.firstName()
	if !ok || !s.publishAs(name) {
		return
	}
	caughtUp := time.Now()
	if s.started.HadData {
		if err := s.upkeep.CheckAtStart(); err != nil {
			s.member.Fail(err)
			return
		}
	}
	select {
	case <-s.stopping:
		return
	default:
	}
	s.member.MarkServing()
	if !s.awaitVote(caughtUp) {
		return
	}
	if name != s.settings.Name && !s.publishAs(s.settings.Name) {
		return
	}
	s.front.Serve()
	s.log.Info("ready to serve client requests", "member-id", settings.Hex(s.settings.Member))
	s.readyOnce.Do(func() { close(s.ready) })
	if s.started.HadData {
		identity.Finder{Settings: s.settings, Log: s.log}.CheckListed(s.member.Members())
	}
	s.warnOverdueCompaction()
}

// MemberID returns this member's id.
func (s *Server) MemberID() uint64 { return s.settings.Member }

// ClientAddrs returns the addresses that clients are served on.
func (s *Server) ClientAddrs() []net.Addr { return s.front.Addrs() }

// MetricsAddrs returns the additional addresses that metrics are served on
// (Config.ListenMetricsURLs).
func (s *Server) MetricsAddrs() []string { return s.front.MonitorAddrs() }

// Logger returns the member's logger.
func (s *Server) Logger() *slog.Logger { return s.log }

// Status returns the member's status.
func (s *Server) Status() api.Status { return s.member.Status() }

// Ready is closed once clients are served, linearizable requests included. A
// member without a quorum isn't ready. A member that joins as a voter is ready
// once it votes, or ten election timeouts after it has caught up.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Stopped is closed when the member has ended, by Stop or by a failure.
func (s *Server) Stopped() <-chan struct{} { return s.stopped }

// Err returns the error that ended the member, nil after a clean stop. It may
// be called once Stopped is closed.
func (s *Server) Err() error { return s.stopErr }

// Removed reports whether the member has stopped because its cluster removed it,
// so that a restart is futile. It may be called once Stopped is closed.
func (s *Server) Removed() bool { return s.removed }
