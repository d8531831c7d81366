package settings

import (
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/member/capacity"
	"github.com/holdfast-db/holdfast/server/discovery"
	"github.com/holdfast-db/holdfast/server/tracing"
	"github.com/holdfast-db/holdfast/wal"
)

// Config has the fields of server.Config, which documents them. It is declared
// twice because programs use server.Config, and this package can't import
// package server.
type Config struct {
	Name    string
	DataDir string
	WALDir  string

	OtherDataDirs []string

	ListenClientURLs         string
	AdvertiseClientURLs      string
	ListenPeerURLs           string
	InitialAdvertisePeerURLs string
	ListenClientHTTPURLs     string
	ListenMetricsURLs        string

	InitialCluster      string
	InitialClusterState string
	InitialClusterToken string

	Discovery discovery.Config
	Starting  context.Context

	DiscoverySRV, DiscoverySRVName string

	HeartbeatMS         int
	ElectionMS          int
	ElectionTickAdvance bool
	PreVote             bool

	RaftReadTimeout, RaftWriteTimeout time.Duration

	SnapshotCount  uint64
	CatchUpEntries uint64

	QuotaBytes           int64
	NoSpaceDisarmPercent uint

	ResponseMemoryBytes uint64
	MemoryLimitBytes    int64

	MaxTxnOps            uint
	MaxRequestBytes      uint
	MaxConcurrentStreams uint32

	KeepAliveMinTime  time.Duration
	KeepAliveInterval time.Duration
	KeepAliveTimeout  time.Duration

	RPCServer string

	WatchProgressInterval time.Duration

	ClientTLS, PeerTLS           TLS
	SelfSignedCertYears          uint
	CipherSuites                 string
	TLSMinVersion, TLSMaxVersion string

	EnableGateway bool
	EnableV3Alpha bool
	CORS          string
	HostWhitelist string

	AuthToken    string
	BcryptCost   uint
	AuthTokenTTL uint

	AutoCompactionMode      string
	AutoCompactionRetention string

	StrictReconfigCheck bool
	MaxLearners         int
	LearnerWatch        bool
	ForceNewCluster     bool
	ForceFailoverID     string
	LeaderPriority      int
	Rejoin              string
	PeerRelay           bool
	VouchPeerURL        string

	SnapshotWALBytes     int64
	ScrubInterval        time.Duration
	CorruptCheckTime     time.Duration
	CompactHashCheckTime time.Duration
	FeatureGates         string

	WarningApply time.Duration
	WarningUnary time.Duration

	BootstrapDefragMB uint
	Hardened          bool

	LogLevel          string
	LogOutputs        string
	LogFormat         string
	LogRotation       bool
	LogRotationConfig string
	MemoryLock        bool
	SocketReusePort   bool
	Tracing           tracing.Config
	EnablePprof       bool
	UnsafeNoFsync     bool
	Sync              wal.Policy

	BatchPolicy        string // after Check, only the name for batch.New
	DisableAdmission   bool
	MaxInflightAppends uint

	Logger   *slog.Logger
	Warnings []string

	TestDisk string

	Seams Seams
}

// TLS has the fields of server.TLS.
type TLS struct {
	CertFile, KeyFile             string
	ClientCertFile, ClientKeyFile string
	TrustedCAFile                 string
	ClientCertAuth                bool
	CRLFile                       string
	Auto                          bool
	AllowedCN, AllowedHostname    string
	SkipSANVerification           bool
}

// Seams lets tests replace parts of the environment.
type Seams struct {
	// FS replaces the machine's disk.
	FS disk.FS
	// DialPeer replaces the dialer for all connections to other members.
	DialPeer func(ctx context.Context, network, address string) (net.Conn, error)
	// UnbufferedLog writes each log line at once, so that a test can read the log right after an event.
	UnbufferedLog bool
	// Names replaces DNS.
	Names NameService
	// LeaseCheckpoints replaces the interval of Settings.CheckpointInterval.
	LeaseCheckpoints time.Duration
	// SnapshotLogBytes replaces how much log makes a snapshot due.
	SnapshotLogBytes int64
	// HashEntries and StatesPause replace how often states are compared, in entries and time.
	HashEntries int
	StatesPause time.Duration
	// RejoinPauses replace the waits of a member whose state differs again and again.
	RejoinPauses []time.Duration
	// HandshakeTimeout replaces the constant handshakeTimeout.
	HandshakeTimeout time.Duration
	// ResponseTimeout replaces how long a response may wait for memory.
	ResponseTimeout time.Duration
	// MemoryUsage replaces the measurement of the process.
	MemoryUsage func() capacity.Usage
	// WriteStall and ResponseBytes replace those of Limits.
	WriteStall    time.Duration
	ResponseBytes int64
}

// SetSeams sets the seams of a *server.Config, which doesn't export them. Package server assigns it, for package
// servertest.
var SetSeams func(config any, seams Seams)

// NameService has the DNS queries that --discovery-srv needs.
type NameService interface {
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, records []*net.SRV, err error)
	LookupHost(ctx context.Context, host string) ([]string, error)
}
