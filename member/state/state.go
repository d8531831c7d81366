package state

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Options configures a [State]. No option may affect the result of a command, or replicas would diverge.
type Options struct {
	// Members is the member list that is reported until the first configuration entry is applied. It is not
	// part of the replicated state, and may differ between members.
	Members []ConfigMember
	// LeaseChanged, if set, is called when a lease is granted or revoked, or its recorded remaining TTL changes,
	// so that the leader can update the lease's deadline.
	LeaseChanged func(LeaseChange)
	// LeaseAudit, if set, is called when a lease has ended and its keys are deleted, directly after LeaseChanged. It isn't
	// called for a lease without keys.
	LeaseAudit func(LeaseEnd)
	// AuthChanged, if set, is called when a change to users, roles or permissions is applied, before the next command.
	AuthChanged func(*auth.View)
	// AuthApplied, if set, is called directly after AuthChanged, with the change and the table as it was before.
	AuthApplied func(before *auth.View, change auth.Change)
	// AuthAudit, if set, is called for each command that has changed users, roles, permissions or whether
	// authentication is enabled. index is that of the command's log entry.
	AuthAudit func(index uint64, by auth.Caller, change auth.Change)
	// TokenAssigned, if set, is called with the authentication token that each successful [LoginRequest] creates.
	TokenAssigned func(Token)
	// Awaited, if set, reports whether a client of this replica may be waiting for a request's result. [State.Apply]
	// gives the other commands the same effect, but doesn't execute their ranges or pass their results to its callback.
	Awaited func(RequestID) bool
	// Progress, if set, is called after each command.
	Progress func()
	// Run, if set, lets a [Loader] run tasks in parallel; see [mvcc.Loader.SetRun].
	Run func(task func()) (wait func())
	// Store configures the key-value store.
	Store mvcc.Options
}

// State is the replicated state machine. Only one goroutine at a time may use it: the one that applies committed
// entries. Other goroutines read the state through a [View].
//
// Invariants:
//  1. The state depends only on the sequence of applied entries.
//  2. Entries are applied once each and without gaps.
//  3. The invariants of window, leaseTable and memberTable hold.
type State struct {
	options Options

	applied, term uint64 // index and term of the last applied entry
	store         *mvcc.Store
	leases        leaseTable
	alarms        alarms
	members       memberTable
	auth          *auth.Table

	view  *View // cached view of the current state, or nil
	ahead lookahead

	lastCost, totalCost, highestCost time.Duration // see State.Cost
}

// New returns the state before the first entry.
func New(o Options) *State {
	s := &State{options: o, store: mvcc.NewStore(o.Store), leases: newLeaseTable(), auth: auth.NewTable()}
	s.members.initial = o.Members
	return s
}

// AppliedIndex returns the index of the last entry applied.
func (s *State) AppliedIndex() uint64 { return s.applied }

// AppliedTerm returns the term of the entry at AppliedIndex.
func (s *State) AppliedTerm() uint64 { return s.term }

// Store returns the key-value store, for watches and compaction. Only the State's owner may use it, and
// all writes must come from applied log entries.
func (s *State) Store() *mvcc.Store { return s.store }

// Revision returns the store's revision.
func (s *State) Revision() int64 { return s.store.Revision() }

// leaseBytes is the number of bytes that each lease counts toward the storage quota (see State.Bytes).
const leaseBytes = 64

// Bytes returns the logical size that counts toward the quota: [mvcc.Store.Bytes] plus a fixed amount
// per lease, because even a lease without keys uses memory.
func (s *State) Bytes() int64 { return s.store.Bytes() + s.leaseBytes() }

func (s *State) leaseBytes() int64 { return int64(s.leases.byID.Len()) * leaseBytes }

// Work measures the cost of the applied commands that is not in proportion to their size or to their changes: the
// keys, users, roles and permissions that they have examined (see [mvcc.Store.Work]). A replay repeats that work.
func (s *State) Work() int64 { return s.store.Work() + s.auth.Work() }

// Members returns the members, sorted by ID. The caller must not modify the result.
func (s *State) Members() []Member { return s.members.list() }

// Lease returns the lease with the given ID, if it exists.
func (s *State) Lease(id int64) (Lease, bool) { return s.leases.get(id) }

// Alarms returns the raised alarms, sorted by member and kind. The caller must not modify the result.
func (s *State) Alarms() []Alarm { return s.alarms }

// AscendLeases calls visit for each lease in ID order, until visit returns false. A new leader uses it
// to set the leases' deadlines.
func (s *State) AscendLeases(visit func(Lease) bool) {
	s.leases.byID.Ascend(func(l Lease) bool { return visit(l) })
}

// AscendLeasesFrom is like AscendLeases, but starts at the first lease whose ID is at least id.
func (s *State) AscendLeasesFrom(id int64, visit func(Lease) bool) {
	s.leases.byID.AscendFrom(Lease{ID: id}, func(l Lease) bool { return visit(l) })
}

// Auth returns an immutable view of the current users, roles and permissions.
func (s *State) Auth() *auth.View { return s.auth.Share() }

// CompactStep frees some of the memory of the key versions that compactions have discarded. It visits about the given
// number of keys, and returns true if no further work is ready to run. It has no effect on commands, existing views
// or the state hash.
func (s *State) CompactStep(keys int) (done bool) {
	s.view = nil // the cached view would retain the memory that this step frees
	return s.store.CompactStep(keys)
}

// Discard drops the keys and leases, to free memory for loading another State. Existing views stay
// valid. The State still reports its index, revision, members and alarms, but must not otherwise be
// used.
func (s *State) Discard() {
	s.store.Discard()
	s.leases, s.view = newLeaseTable(), nil
}

// begin advances the applied index and term to those of the entry that is about to be applied. It panics if that
// entry doesn't directly follow the last applied entry.
func (s *State) begin(index, term uint64) {
	if index != s.applied+1 || term < s.term {
		panic(fmt.Sprintf("state: entry %d@%d applied after %d@%d", index, term, s.applied, s.term))
	}
	s.applied, s.term, s.view = index, term, nil
}
