package api

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/token"
)

// Backend is the services' interface to a running member. The server implements it over a Replica: type Member in
// server/internal/driver. Tests implement it over a bare state machine. It has no grpc-go and no protobuf types, so
// another front end can use it, too.
//
// All methods are safe for concurrent use. Errors are those of this package, member/replica, member/state and mvcc, or
// ctx's; ToGRPC maps them to etcd's codes and texts.
type Backend interface {
	Direct

	// Propose replicates one request and returns its result once this member
	// has applied it. Result.Err is the request's own error. The context
	// carries the caller (CallerOf).
	Propose(ctx context.Context, body state.Body) (*state.Result, error)
	// View returns the state to read from. A linearizable view includes every write that any member acknowledged before
	// the call.
	View(ctx context.Context, linearizable bool) (*state.View, error)
	// KeepAlive renews a lease. ttl is -1 if the lease doesn't exist.
	KeepAlive(ctx context.Context, lease int64) (ttl int64, err error)
	// TimeToLive returns a lease's remaining and granted TTL. ttl is -1 if the lease doesn't exist.
	TimeToLive(ctx context.Context, lease int64) (ttl, granted int64, err error)
	// ProposeUnawaited submits a command even while the member is stranded, and doesn't report the outcome.
	ProposeUnawaited(auth.Caller, state.Body)
	// MoveLeader makes another voter the leader.
	MoveLeader(ctx context.Context, to uint64) error

	// Auth returns the users, roles and permissions that this member has applied. It costs an atomic load, and includes
	// every change that this member has acknowledged.
	Auth() *auth.View
	// Tokens identifies callers by their tokens. The result never changes.
	Tokens() token.Keeper

	// ChangeMember adds, removes, updates or promotes a member and returns once this member has applied the change.
	// Result.Members are the members at that moment.
	ChangeMember(ctx context.Context, change replica.MemberChange) (*state.Result, error)
	// NewMemberID derives the ID for a new member.
	NewMemberID(peerURLs []string) uint64
	// Connected returns how long the connection to a member has been up, or false if it is down.
	Connected(member uint64) (time.Duration, bool)

	// Backup opens a database of the state that this member has applied. It
	// holds that state until the caller closes it.
	Backup(ctx context.Context) (Backup, error)

	// OpenWatch opens a watch stream. The sink must not block; it isn't called
	// after Close has returned.
	OpenWatch(sink func([]mvcc.WatchResponse)) WatchStream

	// OpenFeed returns the source for one stream of a continuous backup.
	OpenFeed() feed.Source

	// Activity returns the record of the member's clients, and KnownMembers the members that "holdfast top" asks.
	// Neither method waits for the apply actor.
	Activity() *activity.Registry
	KnownMembers() []diagnosis.Member
	// RangeTook records the outcome of a range and its duration, excluding waits.
	RangeTook(ok bool, took time.Duration)

	// Head returns the few values that every reply needs. It costs a few atomic
	// loads.
	Head() Head
	// Status returns details for operators and metrics. They may be a few milliseconds old.
	Status() Status
	// Limits returns the configuration, which never changes.
	Limits() Limits

	// LeaderLost receives a value, or already holds one, after Head().HasLeader has become false.
	LeaderLost() <-chan struct{}
	// Stranded is closed once the member rejects requests because it can't catch up without its disk. Calls that wait
	// for events must end then, because the member applies no further entries.
	Stranded() <-chan struct{}
	// Draining is closed when streams without a natural end, such as watches, must end. The member closes the channel
	// before it stops, while it still completes other requests.
	Draining() <-chan struct{}
	// Stopped is closed when the member stops.
	Stopped() <-chan struct{}
}

// Errors that only a Backend returns.
var (
	// ErrTooLarge means that the encoded request exceeds Limits.RequestBytesMax.
	ErrTooLarge = errors.New("api: request is too large")
	// ErrBadTransferee means that the target of MoveLeader is not a voter.
	ErrBadTransferee = errors.New("api: bad leader transferee")
)

// WatchStream is a watch stream's connection to the hub. Create, Cancel and
// Progress may wait while the member is behind; Grant and Close never do.
type WatchStream interface {
	// Create is refused if the session may not read the requested keys. A later
	// change of permissions may end the watch.
	Create(mvcc.WatchRequest, auth.Session)
	Cancel(mvcc.WatchID)
	Progress()
	// Grant adds credit for responses that the hub may push into the sink.
	Grant(more mvcc.Credit)
	Close()
}

// Head is the part of a member's state that response headers and admission checks need. A write updates the Head before
// it is acknowledged.
type Head struct {
	Cluster, Member uint64
	Term            uint64
	Revision        int64
	// Bytes is the logical size that counts against the quota.
	Bytes int64
	// MemoryCapacity is the limit that the available memory sets for Bytes. 0 means no limit, and a negative value
	// allows no new data.
	MemoryCapacity int64
	// NoSpace and Corrupt are set if any member has raised that alarm.
	NoSpace, Corrupt bool
	HasLeader        bool
	Learner          bool
}

// Status describes the member.
type Status struct {
	Head
	Name string
	Raft raft.Status
	// LeaderlessMS is the time since the member last knew a leader, in milliseconds.
	LeaderlessMS int64
	Compact      int64
	// InUse is etcd's dbSizeInUse. It equals Bytes, because compaction leaves no unused space.
	InUse   int64
	Applied uint64
	Alarms  []state.Alarm
	// DiskFull is set if this member's disk has no room for another WAL segment.
	DiskFull bool
	// MemoryFull says why this member refuses writes for lack of memory; "": it doesn't.
	MemoryFull string
	// DataDirRemoved says which path was removed or replaced while the member ran; "": none.
	DataDirRemoved string
	// Lineage identifies the history that this member holds; 0: none yet.
	Lineage uint64
}

// AllAlarms returns the replicated alarms, plus NOSPACE if this member's disk is full. That alarm is not replicated,
// because it would stop writes on the members that have space.
func (s *Status) AllAlarms() []state.Alarm { return withOwnAlarm(s.Alarms, s) }

func withOwnAlarm(alarms []state.Alarm, s *Status) []state.Alarm {
	alarms = slices.Clone(alarms)
	for i := range alarms {
		alarms[i] = alarms[i].Public()
	}
	alarms = slices.Compact(alarms)
	own := state.Alarm{Member: s.Member, Kind: state.AlarmNoSpace}
	if !s.DiskFull || slices.Contains(alarms, own) {
		return alarms
	}
	return append(slices.Clone(alarms), own)
}

// Limits are the server's configuration as the services need it.
type Limits struct {
	RequestBytesMax int
	TxnOpsMax       int
	QuotaBytes      int64 // 0: no quota
	BcryptCost      int
	CertUsers       bool  // the common name of a verified client certificate is a user's name
	LeaseTTLMin     int64 // seconds; shorter TTLs are raised to it
	ElectionMS      int64 // base election timeout, for streams that need a leader
	// StrictReconfig refuses changes of the membership that could cost the
	// quorum.
	StrictReconfig bool
	LearnersMax    uint64
	// WatchersMax limits the watchers per connection. RequestsMax limits the concurrent unary requests per user, or per
	// host for anonymous clients. 0 means no limit.
	WatchersMax, RequestsMax int
	// LearnerWatch lets a learner serve watches, which may lag like its
	// serializable reads.
	LearnerWatch bool
}
