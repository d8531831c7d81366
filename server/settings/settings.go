package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/wal"
)

// Settings is a checked Config with the values derived from it. Member, Cluster
// and Initial come from the flags at first, then from the member's data or the
// cluster that it joins. DataDir and WALDir are never empty. Nothing changes
// once the member runs.
type Settings struct {
	Config
	// MemberDir has the member's files, apart from the WAL. WALFlag is the Config's WALDir as it was given.
	MemberDir, WALFlag string

	ListenClient, AdvertiseClient, ListenPeer, AdvertisePeer []*url.URL
	ListenHTTP, ListenMetrics                                []*url.URL // may be empty

	Cluster, Member uint64
	Initial         raft.Configuration  // of a new cluster; empty: the leader will send it
	Existing        bool                // join a running cluster
	PeerURLs        map[string][]string // --initial-cluster: sorted peer URLs by name
	OtherPeerURLs   []string            // those of all members but this one, sorted
	founding        error               // see CheckFounding

	Log        logging.Output
	Limits     Limits
	Gates      map[string]bool // by name: every feature gate
	TLS        TLSRules
	Compaction Compaction
	Raised     []string // messages for the log about values that were raised to a minimum
}

// TickMS is the length of a tick in milliseconds. Heartbeats and elections are
// counted in ticks, so their times are rounded up to multiples of it.
const TickMS = 10

// RejoinNever is the value of Config.Rejoin that ends a member whose disk has forgotten.
const RejoinNever = "never"

// Values of Config.RPCServer.
const (
	RPCServerOwn = "holdfast"
	RPCServerGo  = "grpc-go"
)

// Bounds of settings.
const (
	heartbeatMSDefault   = 100
	electionMSDefault    = 1000
	electionMSMax        = 50_000
	electionPerHeartbeat = 5 // the shortest election timeout, in heartbeats
	watchProgressMin     = 100 * time.Millisecond
	scrubIntervalMin     = time.Second
	raftTimeoutMin       = 5 * time.Second
	snapshotTimeoutMin   = 30 * time.Second
	responseMemoryMin    = 8 << 20 // room for some of the largest values
	disarmPercentMax     = 95      // a gap between disarming NOSPACE and raising it again
	grpcOverheadBytes    = 512 << 10
	requestBytesMax      = 32 << 20 // half of the largest frame between members
)

// Check checks all of a Config and derives the settings, without disk or
// network. Errors name the flag and say what to change.
func Check(c Config) (*Settings, error) {
	s := &Settings{Config: c}
	for _, step := range []func() error{s.harden, s.checkTimes, s.checkLimits, s.checkFailover, s.parseURLs, s.parseTLS, s.parseCluster, s.parseLog, s.parseGates, s.parseCompaction, s.parseBatching} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if s.UnsafeNoFsync {
		s.Sync = wal.Policy{Mode: wal.SyncNone}
	}
	if s.DataDir == "" {
		s.DataDir = DefaultDataDir(c.Name)
	}
	s.MemberDir, s.WALFlag = path.Join(s.DataDir, "member"), s.WALDir
	if s.WALDir == "" {
		s.WALDir = path.Join(s.MemberDir, "wal")
	}
	return s, nil
}

// CheckNew is like Check, but also validates the settings that apply only to a member without data.
func CheckNew(c Config) (*Settings, error) {
	s, err := Check(c)
	if err != nil {
		return nil, err
	}
	return s, s.CheckFounding(MayBeSame)
}

func (s *Settings) checkTimes() error {
	switch {
	case s.HeartbeatMS <= 0:
		return fmt.Errorf("--heartbeat-interval must be >0 (set to %dms)", s.HeartbeatMS)
	case s.ElectionMS <= 0:
		return fmt.Errorf("--election-timeout must be >0 (set to %dms)", s.ElectionMS)
	case electionPerHeartbeat*s.HeartbeatMS > s.ElectionMS:
		return fmt.Errorf("--election-timeout[%dms] should be at least as %d times as --heartbeat-interval[%dms]",
			s.ElectionMS, electionPerHeartbeat, s.HeartbeatMS)
	case s.ElectionMS > electionMSMax:
		return fmt.Errorf("--election-timeout[%dms] is too long, and should be set less than %dms", s.ElectionMS, electionMSMax)
	}
	switch {
	case s.CorruptCheckTime < 0:
		return fmt.Errorf("--corrupt-check-time must be >=0 (set to %v)", s.CorruptCheckTime)
	case s.ScrubInterval < 0:
		return fmt.Errorf("--scrub-interval must be >=0 (set to %v)", s.ScrubInterval)
	case s.SnapshotWALBytes != 0 && s.SnapshotWALBytes < snapshotWALBytesMin:
		return fmt.Errorf("--snapshot-wal-bytes must be 0 or at least %d (set to %d)", snapshotWALBytesMin, s.SnapshotWALBytes)
	case s.CompactHashCheckTime <= 0:
		return fmt.Errorf("--compact-hash-check-time must be >0 (set to %v)", s.CompactHashCheckTime)
	}
	if shortest := 2 * TickMS * Ticks(s.HeartbeatMS); s.ElectionMS < shortest {
		s.Raised = append(s.Raised, fmt.Sprintf("election-timeout increased to minimum value: %dms", shortest))
		s.ElectionMS = shortest
	}
	if s.ScrubInterval > 0 {
		s.ScrubInterval = max(s.ScrubInterval, scrubIntervalMin)
	}
	s.WatchProgressInterval = max(s.WatchProgressInterval, watchProgressMin)
	s.RaftReadTimeout = s.raiseRaftTimeout("raft-read-timeout", s.RaftReadTimeout)
	s.RaftWriteTimeout = s.raiseRaftTimeout("raft-write-timeout", s.RaftWriteTimeout)
	return nil
}

// SnapshotTimeout returns the timeout of links that carry snapshots to other
// members. It is never shorter than that of the other links.
func (s *Settings) SnapshotTimeout() time.Duration {
	return max(snapshotTimeoutMin, s.RaftReadTimeout, s.RaftWriteTimeout)
}

// raiseRaftTimeout raises a timeout of links to other members to etcd's minimum.
func (s *Settings) raiseRaftTimeout(flag string, timeout time.Duration) time.Duration {
	if timeout >= raftTimeoutMin {
		return timeout
	}
	s.Raised = append(s.Raised, fmt.Sprintf("%s increased to minimum value: %v", flag, raftTimeoutMin))
	return raftTimeoutMin
}

// ResponseMemory returns the bytes that all responses may hold. Unread responses must not get a member killed, so they
// get at most a quarter of the current memory limit.
func (s *Settings) ResponseMemory() int64 {
	limit, _ := capacity.LimitFor(s.MemoryLimitBytes) // package memguard logs the error
	return max(capacity.Smaller(int64(s.ResponseMemoryBytes), limit.Bytes/4), responseMemoryMin)
}

// memoryLimitMin catches a limit that was meant in MiB or KiB.
const memoryLimitMin = 16 << 20

func (s *Settings) checkLimits() error {
	switch {
	case s.MaxTxnOps == 0:
		return errors.New("--max-txn-ops must be >0")
	case s.MaxRequestBytes == 0:
		return errors.New("--max-request-bytes must be >0")
	case s.ResponseMemoryBytes < responseMemoryMin:
		return fmt.Errorf("--response-memory-bytes must be at least %d (set to %d)", responseMemoryMin, s.ResponseMemoryBytes)
	case s.MemoryLimitBytes > 0 && s.MemoryLimitBytes < memoryLimitMin:
		return fmt.Errorf("--memory-limit-bytes is in bytes and must be at least %d (set to %d)", memoryLimitMin, s.MemoryLimitBytes)
	case s.NoSpaceDisarmPercent > disarmPercentMax:
		return fmt.Errorf("--nospace-auto-disarm-percent must be at most %d (set to %d)", disarmPercentMax, s.NoSpaceDisarmPercent)
	case s.Name == "":
		return errors.New("--name must not be empty")
	}
	if s.MaxRequestBytes > requestBytesMax {
		s.Warnings = append(slices.Clip(s.Warnings), fmt.Sprintf("--max-request-bytes %d is reduced to %d, the largest request that members can send to each other; larger requests are refused",
			s.MaxRequestBytes, requestBytesMax))
		s.MaxRequestBytes = requestBytesMax
	}
	return s.Tracing.Check()
}

func (s *Settings) parseURLs() (err error) {
	if s.AdvertiseClientURLs == "" {
		if s.ListenClientURLs != DefaultClientURLs {
			return errors.New("--advertise-client-urls is required when --listen-client-urls is set explicitly")
		}
		s.AdvertiseClientURLs = DefaultClientURLs
	}
	for _, list := range []struct {
		flag, value string
		to          *[]*url.URL
		bind        bool
	}{
		{"listen-client-urls", s.ListenClientURLs, &s.ListenClient, true},
		{"advertise-client-urls", s.AdvertiseClientURLs, &s.AdvertiseClient, false},
		{"listen-peer-urls", s.ListenPeerURLs, &s.ListenPeer, true},
		{"initial-advertise-peer-urls", s.InitialAdvertisePeerURLs, &s.AdvertisePeer, false},
		{"listen-client-http-urls", s.ListenClientHTTPURLs, &s.ListenHTTP, true},
		{"listen-metrics-urls", s.ListenMetricsURLs, &s.ListenMetrics, true},
	} {
		if optional := list.to == &s.ListenHTTP || list.to == &s.ListenMetrics; optional && list.value == "" {
			continue
		}
		if *list.to, err = parseURLs(list.flag, list.value); err != nil {
			return err
		}
		if !list.bind {
			continue
		}
		if err := checkBind(list.flag, *list.to); err != nil {
			return err
		}
	}
	return errors.Join(s.checkPeerAdmit(), s.checkVouch())
}

// The limits on --leader-priority and --force-failover-id.
const (
	leaderPriorityMax  = 1_000_000
	failoverIDBytesMax = 256
)

// checkFailover checks the settings that choose the next leader or force a cluster. JSON would change an ID that
// isn't valid UTF-8, and that ID would then force at every start.
func (s *Settings) checkFailover() error {
	switch {
	case s.LeaderPriority < -leaderPriorityMax || s.LeaderPriority > leaderPriorityMax:
		return fmt.Errorf("--leader-priority=%d is out of range; use a number from -%d to %[2]d", s.LeaderPriority, leaderPriorityMax)
	case len(s.ForceFailoverID) > failoverIDBytesMax || !utf8.ValidString(s.ForceFailoverID):
		return fmt.Errorf("--force-failover-id is longer than %d bytes or isn't UTF-8 text; use a value such as a UUID or the time of the failover", failoverIDBytesMax)
	case strings.HasPrefix(s.ForceFailoverID, "--"): // an empty shell variable lets the flag take the next flag as its value
		return fmt.Errorf("--force-failover-id has the value %q, which looks like another flag; give the failover a value, or remove the setting", s.ForceFailoverID)
	}
	return nil
}

// checkVouch makes the operator name the address, so that the flag has no effect on a copy elsewhere.
func (s *Settings) checkVouch() error {
	if s.VouchPeerURL == "" || slices.Contains(CanonicalURLs(URLStrings(s.AdvertisePeer)), CanonicalURLs([]string{s.VouchPeerURL})[0]) {
		return nil
	}
	return fmt.Errorf("--vouch-peer-url=%s is not in --initial-advertise-peer-urls=%s; set both to this member's current peer URL, or remove --vouch-peer-url",
		s.VouchPeerURL, s.InitialAdvertisePeerURLs)
}

// parseCluster derives the ids and the first configuration of a new cluster. What is
// wrong with them counts only at a first start: see CheckFounding.
func (s *Settings) parseCluster() error {
	switch s.InitialClusterState {
	case "new", "existing":
		s.Existing = s.InitialClusterState == "existing"
	default:
		return fmt.Errorf("--initial-cluster-state must be new or existing (set to %q)", s.InitialClusterState)
	}
	s.founding = s.parseFounders()
	return nil
}

// parseFounders reads the list of a new cluster's members and derives all ids.
func (s *Settings) parseFounders() error {
	if err := s.checkDiscovery(); err != nil {
		return err
	}
	byName := map[string][]string{s.Name: URLStrings(s.AdvertisePeer)}
	if s.InitialCluster != "" {
		var err error
		if byName, err = parseCluster(s.InitialCluster); err != nil {
			return err
		}
	}
	s.deriveIDs(byName)
	if _, ok := byName[s.Name]; !ok {
		return fmt.Errorf("couldn't find local name %q in the initial cluster configuration (--initial-cluster=%s)", s.Name, s.InitialCluster)
	}
	return nil
}

// CheckFounding checks the settings that describe the first start of this member
// and its cluster. A member that has data doesn't need them. same reports whether two
// lists of URLs lead to the same addresses.
func (s *Settings) CheckFounding(same func(a, b []string) bool) error {
	listed, own := s.PeerURLs[s.Name], URLStrings(s.AdvertisePeer)
	if s.founding != nil || s.Existing || same(listed, own) { // a running cluster knows the URLs from MemberAdd
		return cmp.Or(s.founding, s.CheckBootstrapExpect())
	}
	return fmt.Errorf("--initial-cluster has %s=%s but --initial-advertise-peer-urls is %s",
		s.Name, strings.Join(listed, ","), strings.Join(own, ","))
}

// CheckBootstrapExpect checks --bootstrap-expect against the list of founders, once that list is known. The flag
// counts only until the cluster is founded.
func (s *Settings) CheckBootstrapExpect() error {
	n, listed := s.BootstrapExpect, len(s.PeerURLs)
	undiscovered := s.Discovers() && s.InitialCluster == ""
	if n == 0 || s.Existing || s.founding != nil || undiscovered || n > listed/2 && n <= listed {
		return nil
	}
	return fmt.Errorf("--bootstrap-expect=%d doesn't fit --initial-cluster, which lists %d: use a number from %d, a majority, to %[2]d, or remove the flag",
		n, listed, listed/2+1)
}

// checkDiscovery refuses more than one way to list the members of a new
// cluster. The discovery service's token is also the cluster's.
func (s *Settings) checkDiscovery() error {
	ways := 0
	for _, given := range []bool{s.InitialCluster != "", s.Discovery.Wanted(), s.DiscoverySRV != ""} {
		if given {
			ways++
		}
	}
	if ways > 1 {
		return errors.New(`multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"`)
	}
	if err := s.Discovery.Check(); err != nil {
		return err
	}
	if s.Discovery.Wanted() {
		s.InitialClusterToken = s.Discovery.Token
	}
	return nil
}

// deriveIDs derives the ids of all members and of the cluster.
func (s *Settings) deriveIDs(byName map[string][]string) {
	s.PeerURLs = byName
	var ids []uint64
	for name, urls := range byName {
		if name != s.Name {
			s.OtherPeerURLs = append(s.OtherPeerURLs, urls...)
		}
		id := MemberID(urls, s.InitialClusterToken)
		ids = append(ids, id)
		s.Initial.Members = append(s.Initial.Members, raft.Member{
			ID: raft.NodeID(id), Voter: true, Address: strings.Join(urls, ","),
		})
		if name == s.Name {
			s.Member = id
		}
	}
	slices.Sort(s.OtherPeerURLs)
	slices.SortFunc(s.Initial.Members, func(a, b raft.Member) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	s.Cluster = ClusterID(ids)
}

func (s *Settings) parseGates() (err error) {
	if s.Gates, err = parseGates(s.FeatureGates); err != nil {
		return fmt.Errorf("--feature-gates: %w", err)
	}
	if s.Gates["LeaseCheckpointPersist"] && !s.Gates["LeaseCheckpoint"] {
		return errors.New("enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint")
	}
	return nil
}

// CheckpointInterval returns the time between two checkpoints of a lease:
// etcd's, unless a test sets another.
func (s *Settings) CheckpointInterval() time.Duration {
	if s.Seams.LeaseCheckpoints > 0 {
		return s.Seams.LeaseCheckpoints
	}
	return 5 * time.Minute
}

// LeaseTTLMin returns the shortest lease in seconds: one and a half election
// timeouts, so that a lease outlives the election of a leader that can renew it.
func (s *Settings) LeaseTTLMin() int64 { return (int64(s.ElectionMS)*3/2 + 999) / 1000 }

// DisarmBelow returns the size of the store below which the member disarms its NOSPACE alarm, 0 for never.
func (s *Settings) DisarmBelow() int64 { return s.Quota() / 100 * int64(s.NoSpaceDisarmPercent) }

// Quota returns the size that the store may reach, 0 for no bound.
func (s *Settings) Quota() int64 {
	switch {
	case s.QuotaBytes == 0:
		return DefaultQuotaBytes
	case s.QuotaBytes < 0:
		return 0
	default:
		return s.QuotaBytes
	}
}

// Ticks converts milliseconds into ticks, rounded up, at least one.
func Ticks(ms int) int { return max((ms+TickMS-1)/TickMS, 1) }

// RequestBytesMax returns the size limit of a client's request.
func (s *Settings) RequestBytesMax() int { return int(s.MaxRequestBytes) }

// MessageBytesMax returns the size limit of a gRPC message with a client's request.
func (s *Settings) MessageBytesMax() int { return s.RequestBytesMax() + grpcOverheadBytes }

// RequestTimeout returns how long a request may take: enough for an election
// and then for the request itself.
func (s *Settings) RequestTimeout() time.Duration {
	return 5*time.Second + 2*time.Duration(s.ElectionMS)*time.Millisecond
}

func (s *Settings) parseLog() (err error) {
	s.Log, err = logging.Parse(logging.Flags{
		Level: s.LogLevel, Outputs: s.LogOutputs, Format: s.LogFormat, Rotate: s.LogRotation, Rotation: s.LogRotationConfig,
	})
	return err
}

// snapshotWALBytesMin is the lowest --snapshot-wal-bytes. A lower value is probably meant as a number of entries or
// of MiB, and would make the member write snapshots without pause.
const snapshotWALBytesMin = 1 << 20

// SuspectAfter returns the shortest silence after which followers replace their leader before the election timeout:
// three heartbeat intervals, but no less than with the default interval, because a busy machine pauses for as long
// whatever the interval is. The result is 0 if the election timeout is above the default, because the operator then
// wants to ride out pauses.
func (s *Settings) SuspectAfter() time.Duration {
	if s.ElectionMS > electionMSDefault {
		return 0
	}
	return 3 * time.Duration(max(s.HeartbeatMS, heartbeatMSDefault)) * time.Millisecond
}
