package recovery

import (
	"errors"
	"time"

	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// Settings are the flags that recovery depends on, apart from those in replica.Config.
type Settings struct {
	Name  string
	Token string // --initial-cluster-token, for messages
	// URLs are this member's advertised peer URLs, and Others those of the other members in
	// --initial-cluster. Listed is all of --initial-cluster: sorted URLs by name.
	URLs, Others []string
	Listed       map[string][]string
	ClientURLs   []string // advertised

	Existing    bool // --initial-cluster-state=existing
	Force       bool // --force-new-cluster
	NeverRejoin bool // --rejoin=never
	LearnersMax int
	// RejoinPauses, if not nil, replaces the pauses after repeated state divergence.
	RejoinPauses []time.Duration
	// Damaged, if not nil, is told about damaged entries before the member waits for them.
	Damaged func(entries int)
}

// Host is the environment of a starting member. Its methods may block: the server waits in
// real time, and the simulator suspends the caller until virtual time has advanced.
type Host interface {
	Logger
	Peers
	// Now reads a monotonic clock.
	Now() time.Duration
	// Sleep returns an error if the start was cancelled.
	Sleep(time.Duration) error
	// Report tells probes why the member is waiting.
	Report(reason.Condition)
	// Listen responds to peers from w, at this member's peer URLs, until stop has returned.
	Listen(w Waiting) (stop func(), err error)
	// Callers returns the last Hello of each peer in this cluster that has dialed the listening member.
	Callers() []transport.Hello
	// SameURLs reports whether two lists of URLs lead to the same addresses. The error
	// wraps ErrUnresolved if a host name has no address yet.
	SameURLs(a, b []string) (bool, error)
}

// Logger is the part of slog.Logger that recovery uses.
type Logger interface {
	Info(message string, args ...any)
	Warn(message string, args ...any)
	Error(message string, args ...any)
}

// Peers sends requests to peer URLs. Each request has a bounded duration.
type Peers interface {
	// Survey asks all peers concurrently for their rosters, which needs no quorum. It returns
	// a response for each URL, in order, within SurveyTimeout.
	Survey(urls []string) []Response
	// Members returns a peer's roster after a linearizable read, or ErrNoQuorum.
	Members(url string) (Roster, error)
	// Readmit asks a peer to run this package's Readmit.
	Readmit(url string, r Readmission) error
	// Entries returns the wanted entries that the peer has intact.
	Entries(url string, wanted wal.Wanted) ([]raft.Entry, error)
	// Snapshot stores the peer's newest snapshot in dir, if the snapshot reaches wanted.Last
	// and useful accepts its last entry.
	Snapshot(url string, wanted wal.Wanted, dir *snapshot.Dir, useful func(raft.EntryID) bool) (raft.SnapshotMeta, error)
	// Explain makes later requests carry the reason why this member can't join, for the
	// peers' logs.
	Explain(why string)
}

// SurveyTimeout bounds a Survey: a host that doesn't respond must not block a new cluster.
const SurveyTimeout = time.Second

// Response is a peer's roster, or the reason why there is none. With ErrHasData, Roster has
// no members.
type Response struct {
	Roster
	Err error
	// Undialed: the response came over the peer's own connection, so it doesn't show which process
	// is at the URL.
	Undialed bool
}

// Waiting is what a member tells its peers while it can't start.
type Waiting struct {
	// Response answers Survey and Members. Its error is ErrHasData or ErrNoQuorum.
	Response Response
	// Readmission is the member's request; zero if there is none. A peer reads it back from
	// the member's listed address before it acts on the request.
	Readmission Readmission
	// Intact is nil if the member has nothing to offer.
	Intact Intact
}

// Intact gives peers the parts of a damaged disk that can still be read. Calls must not
// overlap with each other.
type Intact interface {
	Copies(wanted wal.Wanted) ([]raft.Entry, error)
	NewestSnapshot() (*snapshot.Sender, error)
}

// Errors of Host.
var (
	ErrNoQuorum   = errors.New("the peer has no quorum")
	ErrHasData    = errors.New("the peer has data and is waiting for its cluster")
	ErrNotListed  = errors.New("the cluster no longer lists this member")
	ErrElsewhere  = errors.New("this process is not accepted as the member")
	ErrOldVersion = errors.New("a member's version is too old for the rejoin")
	ErrUnresolved = errors.New("cannot resolve a host name")
)
