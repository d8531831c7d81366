package settings

import (
	"context"
	"log/slog"
	"math/bits"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/discovery"
	"github.com/holdfast-db/holdfast/server/internal/tracing"
	"github.com/holdfast-db/holdfast/wal"
)

// Config is a member's configuration. Its fields are etcd's flags, and lists
// are separated by commas as on the command line. server.Start checks all of it.
type Config struct {
	// Name is this member's human-readable name, by which it finds itself in
	// InitialCluster.
	Name string
	// DataDir holds everything durable; "" means "NAME.etcd" in the working
	// directory, as with etcd.
	DataDir string
	// WALDir is the directory of the log; "" means DataDir/member/wal.
	WALDir string
	// OtherDataDirs are other directories that may contain the member's data. Start refuses to create a new member if
	// one of them does.
	OtherDataDirs []string

	ListenClientURLs         string
	AdvertiseClientURLs      string // required if ListenClientURLs isn't the default
	ListenPeerURLs           string
	InitialAdvertisePeerURLs string
	// ListenClientHTTPURLs serve HTTP to clients; ListenClientURLs then serve only
	// gRPC.
	ListenClientHTTPURLs string
	// ListenMetricsURLs serve metrics and health probes, in addition to the client
	// URLs.
	ListenMetricsURLs string

	// InitialCluster lists all members as NAME=URL; a member with several URLs
	// is listed several times. "" means this member alone. The ids derive from it at the
	// first start; a member that has data ignores it.
	InitialCluster string
	// InitialClusterState is "new", or "existing" for a member that joins a
	// running cluster.
	InitialClusterState string
	// InitialClusterToken gives clusters with equal URLs different ids.
	InitialClusterToken string
	// BootstrapExpect is how many members of InitialCluster found a new cluster: at least a majority, or 0 for all.
	BootstrapExpect int

	// Discovery is an etcd cluster through which the members of a new cluster find
	// each other. It replaces InitialCluster and its token.
	Discovery discovery.Config
	// Starting, if set, cancels a Start that waits for other members.
	Starting context.Context

	// DiscoverySRV is a domain whose SRV records list the members of a new cluster;
	// it replaces InitialCluster. DiscoverySRVName is a suffix of their service.
	DiscoverySRV, DiscoverySRVName string

	// HeartbeatMS is the time between two heartbeats of the leader.
	HeartbeatMS int
	// ElectionMS is the election timeout: a member that gets no heartbeat for so
	// long, or at random up to twice as long, starts an election.
	ElectionMS int
	// ElectionTickAdvance shortens the first election timeout after a start to two
	// heartbeats and the random part, once a quorum can be reached. A lone voter
	// never waits.
	ElectionTickAdvance bool
	// PreVote lets a member start an election only if a quorum would vote for it.
	PreVote bool
	// LeaderPriority orders the successors of a leader, the highest first. Leadership also returns to a healthy
	// member with a higher priority than the leader's.
	LeaderPriority int

	// A link to another member is closed if nothing arrives for RaftReadTimeout or
	// if nothing can be written for RaftWriteTimeout. Values below five seconds
	// are raised to that.
	RaftReadTimeout, RaftWriteTimeout time.Duration

	// SnapshotCount is accepted for compatibility with etcd and has no effect: the
	// size of the log decides when a snapshot is taken.
	SnapshotCount uint64
	// CatchUpEntries is the number of entries kept in the log for slow followers.
	CatchUpEntries uint64

	// QuotaBytes bounds the logical size of keys and leases: 0 means
	// DefaultQuotaBytes, a negative value no bound.
	QuotaBytes int64
	// NoSpaceDisarmPercent makes this member disarm its own alarm NOSPACE once the
	// store is smaller than this percentage of the quota; 0 means never, as in etcd.
	NoSpaceDisarmPercent uint

	// ResponseMemoryBytes bounds the memory of all responses that are being built
	// or sent; requests whose responses don't fit wait. At most a quarter of the
	// memory limit applies.
	ResponseMemoryBytes uint64
	// MemoryLimitBytes is the memory that the process may use. The member refuses
	// writes that add data before the process reaches it. 0 means the limit of the
	// container or the machine, a negative value no limit. The member never changes
	// the settings of Go's garbage collector.
	MemoryLimitBytes int64

	MaxTxnOps            uint
	MaxRequestBytes      uint
	MaxConcurrentStreams uint32

	// KeepAliveMinTime is the shortest time between a client's pings; a client
	// that pings more often is disconnected. A TLS port that also serves HTTP
	// accepts 100 pings a second instead.
	KeepAliveMinTime time.Duration
	// The server pings an idle client every KeepAliveInterval, and closes the connection if the client doesn't respond
	// within KeepAliveTimeout.
	KeepAliveInterval time.Duration
	KeepAliveTimeout  time.Duration

	// RPCServer selects the gRPC server for clients: "holdfast" for this project's own server, or "grpc-go" for the
	// server that etcd uses.
	RPCServer string

	// WatchProgressInterval is the time between progress notifications of an idle
	// watch; values below 100 ms are raised to that.
	WatchProgressInterval time.Duration

	// ClientTLS is for listeners with https or unixs URLs, PeerTLS for those of
	// peers and for dialling them.
	ClientTLS, PeerTLS TLS
	// SelfSignedCertYears is how many years a certificate made for TLS.Auto is valid.
	SelfSignedCertYears uint
	// CipherSuites lists cipher suites of TLS 1.2 by Go's names; "" means Go's choice.
	CipherSuites string
	// TLSMinVersion and TLSMaxVersion are TLS1.2 or TLS1.3; "" means Go's choice.
	TLSMinVersion, TLSMaxVersion string

	// EnableGateway serves the gRPC services as JSON under /v3/.
	EnableGateway bool
	// EnableV3Alpha serves the same under /v3alpha/ for clients of etcd 3.2 and
	// before.
	EnableV3Alpha bool
	// CORS lists the origins of the web pages that may send requests; "*" allows all, and "" none.
	CORS string
	// HostWhitelist lists the host names that requests over plain HTTP may be sent to; "*" or "" allows all.
	HostWhitelist string

	// AuthToken is the kind of tokens: "simple", or "jwt," with its options.
	AuthToken string
	// BcryptCost is the cost of hashing passwords.
	BcryptCost   uint
	AuthTokenTTL uint // seconds

	// AutoCompactionMode is "periodic" or "revision". AutoCompactionRetention is the
	// history to keep: a duration (in hours if it has no unit) or a number of revisions.
	AutoCompactionMode      string
	AutoCompactionRetention string

	// StrictReconfigCheck refuses membership changes that could cost the quorum.
	StrictReconfigCheck bool
	MaxLearners         int
	// LearnerWatch lets this member serve watches while it is a learner.
	LearnerWatch bool
	// ForceNewCluster makes this member, with its data, the only one of a new
	// cluster.
	ForceNewCluster bool
	// ForceFailoverID, if set, names one failover. The start acts as with ForceNewCluster, unless an earlier start in
	// this data directory had the same ID.
	ForceFailoverID string
	// Rejoin controls what a member does if its data directory is empty, corrupt or an older copy. With "auto" (or ""),
	// it asks the cluster to readmit it. With "never", it stops.
	Rejoin string
	// PeerRelay lets members that can't dial each other connect through a common neighbor.
	PeerRelay bool
	// PeerAdmit has comma-separated public keys that a closed peer port admits, for networks in which no dial can reveal them.
	// The value "anyone" keeps the port open, although clients need a login or a certificate.
	PeerAdmit string
	// VouchPeerURL, if set, is one of InitialAdvertisePeerURLs. The operator asserts that no other
	// process runs as this member, so peers count this process without further checks.
	VouchPeerURL string

	// ScrubInterval is the time between two passes in which the member reads its log and
	// snapshots from the disk and replaces what is damaged; 0 means none, and less than
	// a second is raised to that.
	ScrubInterval time.Duration

	// SnapshotWALBytes is the growth of the WAL after which the member takes a snapshot, if the disk has room. 0
	// chooses the interval from the size of the last snapshot (docs/reference/storage.md).
	SnapshotWALBytes int64

	// CorruptCheckTime is the time between two comparisons of all data with the
	// other members; 0 means none.
	CorruptCheckTime time.Duration
	// CompactHashCheckTime is the time between two comparisons of the hashes of
	// compactions, if the feature gate CompactHashCheck is on.
	CompactHashCheckTime time.Duration
	// FeatureGates is a list of NAME=true or NAME=false.
	FeatureGates string

	// The member logs a warning when it takes longer than WarningApply to apply an entry, or longer than WarningUnary
	// to serve a unary request.
	WarningApply time.Duration
	WarningUnary time.Duration

	// BootstrapDefragMB is accepted for compatibility with etcd and has no effect:
	// data in memory needs no defragmentation.
	BootstrapDefragMB uint
	// Hardened tightens several limits beyond etcd's; the help of --hardened lists
	// them.
	Hardened bool

	// LogLevel is debug, info, warn or error.
	LogLevel string
	// LogOutputs lists default, stderr, stdout or file names. LogFormat is json or
	// console.
	LogOutputs        string
	LogFormat         string
	LogRotation       bool
	LogRotationConfig string // JSON
	// MemoryLock keeps all memory of the process in RAM.
	MemoryLock bool
	// SocketReusePort lets other processes listen on the same ports.
	SocketReusePort bool
	// Tracing sends traces of requests to a collector.
	Tracing tracing.Config
	// EnablePprof serves /debug/pprof/ on the client URLs.
	EnablePprof bool
	// UnsafeNoFsync leaves syncing to the kernel: a power loss loses
	// acknowledged writes.
	UnsafeNoFsync bool
	// Sync sets how the log forms batches and syncs them.
	Sync wal.Policy
	// BatchPolicy names a batching policy (package batch), a value of Sync, or one of each
	// joined by "+". Empty is the default.
	BatchPolicy string
	// DisableAdmission proposes each write as it arrives, instead of letting client connections take turns.
	DisableAdmission bool
	// MaxInflightAppends limits the unacknowledged append messages to one follower. 1 disables pipelining, and 0 is the
	// default of 256.
	MaxInflightAppends uint

	// Logger replaces the JSON lines on stderr, for programs that embed a server.
	Logger *slog.Logger
	// Warnings are logged once at start. The command line puts here the settings
	// that it accepted without effect.
	Warnings []string

	// TestDisk injects faults into the disk, for tests of processes; package
	// internal/disk/testdisk describes its syntax. "" means none.
	TestDisk string

	// Seams are for Holdfast's own tests. Other programs leave them zero.
	Seams Seams `json:"-"`
}

// Defaults of etcd.
const (
	DefaultName         = "default"
	DefaultClientURLs   = "http://localhost:2379"
	DefaultPeerURLs     = "http://localhost:2380"
	DefaultRequestBytes = 1536 << 10
	DefaultToken        = "etcd-cluster"
	DefaultLogRotation  = `{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}`

	// DefaultQuotaBytes is 2 GiB, or 512 MiB for a 32-bit process, which can address 3 GiB at most.
	DefaultQuotaBytes = 512 << 20 << (bits.UintSize / 64 * 2)
)

// DefaultConfig returns the configuration of a single member on localhost.
func DefaultConfig() Config {
	return Config{
		Name:                     DefaultName,
		ListenClientURLs:         DefaultClientURLs,
		AdvertiseClientURLs:      DefaultClientURLs,
		ListenPeerURLs:           DefaultPeerURLs,
		InitialAdvertisePeerURLs: DefaultPeerURLs,
		InitialClusterState:      "new",
		InitialClusterToken:      DefaultToken,
		Discovery:                discovery.DefaultConfig(),
		Tracing:                  tracing.DefaultConfig(),
		HeartbeatMS:              heartbeatMSDefault,
		ElectionMS:               electionMSDefault,
		ElectionTickAdvance:      true,
		PreVote:                  true,
		RaftReadTimeout:          5 * time.Second,
		RaftWriteTimeout:         5 * time.Second,
		SnapshotCount:            10_000,
		CatchUpEntries:           5000,
		ResponseMemoryBytes:      512 << 20,
		MaxTxnOps:                128,
		MaxRequestBytes:          DefaultRequestBytes,
		MaxConcurrentStreams:     1<<32 - 1,
		KeepAliveMinTime:         5 * time.Second,
		KeepAliveInterval:        2 * time.Hour,
		KeepAliveTimeout:         20 * time.Second,
		RPCServer:                RPCServerOwn,
		WatchProgressInterval:    10 * time.Minute,
		SelfSignedCertYears:      1,
		TLSMinVersion:            "TLS1.2",
		EnableGateway:            true,
		HostWhitelist:            "*",
		AuthToken:                "simple",
		BcryptCost:               10,
		AuthTokenTTL:             300,
		NoSpaceDisarmPercent:     80,
		AutoCompactionMode:       "periodic",
		AutoCompactionRetention:  "0",
		PeerRelay:                true,
		StrictReconfigCheck:      true,
		MaxLearners:              1,
		ScrubInterval:            24 * time.Hour,
		CompactHashCheckTime:     time.Minute,
		WarningApply:             100 * time.Millisecond,
		WarningUnary:             300 * time.Millisecond,
		LogLevel:                 "info",
		LogOutputs:               "default",
		LogFormat:                "json",
		LogRotationConfig:        DefaultLogRotation,
	}
}

// DefaultDataDir returns the data directory of a member whose configuration names none.
func DefaultDataDir(name string) string { return name + ".etcd" }

// Check returns the error that a first Start would return for a wrong setting. It
// uses neither disk nor network.
func (c Config) Check() error {
	_, err := CheckNew(c)
	return err
}
