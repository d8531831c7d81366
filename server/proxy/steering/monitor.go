package steering

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/redial"
)

const (
	// witnessFor is how long a witness must have passed its checks while another member failed. After an election,
	// every member finds the leader in less time.
	witnessFor = time.Second
	// passGapMax is the longest time between the starts of consecutive prompt checks. After a longer gap the proxy
	// itself was paused, and the earlier passes prove nothing.
	passGapMax = 2 * time.Second

	// An evicted member is Recovering until it has passed its checks for holdMin. That time doubles with each relapse
	// within relapseWithin.
	holdMin       = 2 * time.Second
	holdMax       = time.Minute
	relapseWithin = 10 * time.Minute
)

// Rank orders members by their health. A lower rank is better.
type Rank int32

// The ranks, from best to worst.
const (
	Healthy    Rank = iota // passes its checks, or can't be checked
	Unchecked              // awaits its first check, or was Healthy when its checks were suspended for lack of clients
	Recovering             // passes its checks, but was evicted recently
	Slow                   // the current or last check is late
	Failing                // the last check failed or timed out
)

// Monitor compares the health of one proxy's members. It is safe for concurrent use.
type Monitor struct {
	// Off disables the checks, so that every member stays Healthy. Set Off before the first call of Run.
	Off bool
	log *slog.Logger

	mu        sync.Mutex
	members   map[*Member]struct{}
	users     int       // calls of Use that are not yet released
	idleSince time.Time // when users last became 0
	used      signal    // fires at each call of Use
	checked   signal    // fires when a member ceases to be Unchecked
}

// NewMonitor returns a monitor without members.
func NewMonitor(log *slog.Logger) *Monitor {
	return &Monitor{log: log, members: map[*Member]struct{}{}, idleSince: time.Now()}
}

// Member is the health of one endpoint.
type Member struct {
	monitor  *Monitor
	address  string
	reporter redial.Reporter
	rank     atomic.Int32

	// The monitor's mutex guards the other fields.
	evicted, late, abandoned signal

	checking     bool
	failingSince time.Time // start of the first of the consecutive failed checks; zero if there is none
	readySince   time.Time // end of the first of the consecutive prompt passes; zero if there is none
	readyAt      time.Time // start of the last prompt pass
	sick         bool      // evicted, and not yet Healthy again
	evictedAt    time.Time
	hold         time.Duration
}

// Add adds a Healthy member. The caller must call Run.
func (mon *Monitor) Add(address string) *Member {
	m := &Member{monitor: mon, address: address}
	m.reporter.Failed = func(cause string) {
		mon.log.Warn("a member is unhealthy; moving its clients to other members", "address", address, "error", cause)
	}
	m.reporter.Recovered = func() { mon.log.Info("a member is healthy again", "address", address) }
	mon.mu.Lock()
	defer mon.mu.Unlock()
	mon.members[m] = struct{}{}
	return m
}

// AddUnchecked is Add for a member whose first clients wait for its first check ([Member.AwaitCheck]).
func (mon *Monitor) AddUnchecked(address string) *Member {
	m := mon.Add(address)
	m.rank.Store(int32(Unchecked))
	return m
}

func (mon *Monitor) remove(m *Member) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	delete(mon.members, m)
	mon.checked.fire()
}

// Rank returns the member's current rank.
func (m *Member) Rank() Rank { return Rank(m.rank.Load()) }

// setRank needs the monitor's mutex.
func (m *Member) setRank(r Rank) {
	if Rank(m.rank.Swap(int32(r))) == Unchecked {
		m.monitor.checked.fire()
	}
}

// Evicted returns a context that ends at the member's next eviction.
func (m *Member) Evicted() context.Context {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	return m.evicted.next()
}

// Late returns a context that ends when the member is next Slow or Failing while another member is ready. It
// suits streams that move at no cost, and can't wait for an eviction.
func (m *Member) Late() context.Context {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	return m.late.next()
}

// Abandoned returns a context that ends at the next call of Abandon. It suits calls that can't move to another member.
func (m *Member) Abandoned() context.Context {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	return m.abandoned.next()
}

// Abandon records that an evicted member is not expected to complete its calls.
func (m *Member) Abandon() {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	m.abandoned.fire()
}

// Ready reports whether the member has just passed a check promptly.
func (m *Member) Ready() bool {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	return m.ready()
}

// HasReadyPeer reports whether another member is Ready.
func (m *Member) HasReadyPeer() bool {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	return m.hasReadyPeer()
}

func (m *Member) ready() bool {
	return !m.readySince.IsZero() && time.Since(m.readyAt) <= passGapMax
}

// steady reports whether the member is ready, and has been for witnessFor.
func (m *Member) steady() bool {
	return m.ready() && m.readyAt.Sub(m.readySince) >= witnessFor
}

func (m *Member) hasReadyPeer() bool {
	for other := range m.monitor.members {
		if other != m && other.ready() {
			return true
		}
	}
	return false
}

// hasWitness reports whether another member has passed its checks for witnessFor, since m began to fail.
func (m *Member) hasWitness() bool {
	for other := range m.monitor.members {
		if other.steady() && other.readyAt.Sub(m.failingSince) >= witnessFor {
			return true
		}
	}
	return false
}

// passed records a prompt pass. The caller holds the monitor's mutex, as for demote and failed.
func (m *Member) passed(began time.Time) {
	if !m.ready() {
		m.readySince = time.Now()
	}
	m.readyAt = began
	for other := range m.monitor.members {
		if other != m && other.Rank() >= Slow {
			other.late.fire()
		}
	}
	if m.sick && time.Since(m.readySince) < m.hold {
		m.setRank(Recovering)
		return
	}
	m.sick = false
	m.setRank(Healthy)
	m.reporter.Note(nil)
}

// demote lowers the member's rank to r, unless the rank is already worse.
func (m *Member) demote(r Rank) {
	m.readySince = time.Time{}
	m.setRank(max(m.Rank(), r))
	if m.hasReadyPeer() {
		m.late.fire()
	}
}

// failed records a failed check. Every failure with a witness evicts, because the member gets new clients whenever no
// other member is better.
func (m *Member) failed(began time.Time, cause error) {
	m.demote(Failing)
	if m.failingSince.IsZero() {
		m.failingSince = began
	}
	if !m.hasWitness() {
		return
	}
	if time.Since(m.evictedAt) > relapseWithin {
		m.hold = holdMin
	} else if !m.sick {
		m.hold = min(2*m.hold, holdMax)
	}
	if !m.sick {
		m.reporter.Note(cause)
	}
	m.sick = true
	m.evictedAt = time.Now()
	m.evicted.fire()
}

// signal is an event that can recur. The zero value is ready for use.
type signal struct {
	ctx    context.Context // nil while nobody waits
	cancel context.CancelFunc
}

func (s *signal) next() context.Context {
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancel(context.Background())
	}
	return s.ctx
}

func (s *signal) fire() {
	if s.ctx != nil {
		s.cancel()
		s.ctx = nil
	}
}
