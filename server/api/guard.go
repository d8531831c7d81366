package api

import (
	"context"
	"sync"
	"time"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// leaderlessMax is for how many election timeouts in a row a request or stream
// that requires a leader is kept without one (etcd's number). The Go client
// gives up a watch for good that ends with "no leader", and after a crash of the
// leader the others know at once that it is gone. So what comes in during an
// election waits for its end, like the streams that were there before.
const leaderlessMax = 3

// leaderLooks is how often per election timeout the guard looks for a leader.
const leaderLooks = 20

// Guard checks the metadata of requests, their rules and their number. It makes
// requests that require a leader wait while there is none, and ends them and
// their streams when there has been none for long.
type Guard struct {
	backend    Backend
	election   time.Duration
	authorizer authorizer
	// learnerWatch: see Limits.
	learnerWatch bool
	requests     *perClientLimit // per user or machine

	mu      sync.Mutex
	streams map[*context.CancelCauseFunc]struct{}
	// leaderless counts the looks in a row that found no leader.
	leaderless int
	// decided is closed when requests that wait for a leader can go on or have to
	// fail; nil: none waits.
	decided chan struct{}
}

// NewGuard returns a Guard. Run has to run while it is in use.
func NewGuard(b Backend) *Guard {
	limits := b.Limits()
	return &Guard{
		backend:    b,
		election:   time.Duration(limits.ElectionMS) * time.Millisecond,
		authorizer: authorizer{backend: b, certUsers: limits.CertUsers},
		streams:    map[*context.CancelCauseFunc]struct{}{},

		learnerWatch: limits.LearnerWatch,
		requests:     newPerClientLimit(limits.RequestsMax),
	}
}

// Check refuses a request whose metadata can't be satisfied. needsLeader reports
// that it requires a leader. Check waits for one, unless there has been none for
// long; if err is nil there is one.
func (g *Guard) Check(ctx context.Context) (needsLeader bool, err error) {
	if !KnownClient(ctx) {
		return false, rpctypes.ErrGRPCInvalidClientAPIVersion
	}
	v := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	if len(v) == 0 || v[0] != rpctypes.MetadataHasLeader {
		return false, nil
	}
	return true, g.awaitLeader(ctx)
}

// KnownClient reports whether the version that a client names, if it does, is a text.
func KnownClient(ctx context.Context) bool {
	v := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataClientAPIVersionKey)
	return len(v) == 0 || utf8.ValidString(v[0])
}

func (g *Guard) awaitLeader(ctx context.Context) error {
	for !g.backend.Head().HasLeader {
		decided := g.nextDecision()
		if decided == nil {
			return rpctypes.ErrGRPCNoLeader
		}
		select {
		case <-decided:
		case <-ctx.Done():
			return ToGRPC(ctx.Err())
		case <-g.backend.Stopped():
			return rpctypes.ErrGRPCStopped
		}
	}
	return nil
}

// nextDecision returns a channel that is closed when there is a leader, or has
// been none for long. It returns nil if that is so already.
func (g *Guard) nextDecision() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leaderless >= leaderlessMax*leaderLooks {
		return nil
	}
	if g.decided == nil {
		g.decided = make(chan struct{})
	}
	return g.decided
}

// Enter returns a context for a stream that requires a leader. It ends with
// ErrGRPCNoLeader as its cause when there is none. leave must be called when
// the stream is over.
func (g *Guard) Enter(ctx context.Context) (guarded context.Context, leave func()) {
	guarded, cancel := context.WithCancelCause(ctx)
	g.mu.Lock()
	g.streams[&cancel] = struct{}{}
	g.mu.Unlock()
	return guarded, func() {
		g.mu.Lock()
		delete(g.streams, &cancel)
		g.mu.Unlock()
		cancel(nil)
	}
}

// leaderLossSignaler is a Backend that signals when it loses its leader, so that the guard need not poll while there is
// a leader.
type leaderLossSignaler interface {
	// LeaderLost returns a channel that receives a value, or already holds one, after Head().HasLeader has become false.
	LeaderLost() <-chan struct{}
}

// Run looks for a leader, until the member stops.
func (g *Guard) Run() {
	signaler, signals := g.backend.(leaderLossSignaler)
	period := max(g.election/leaderLooks, time.Millisecond)
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	var lost <-chan struct{} // nil while the ticker runs
	for {
		select {
		case <-g.backend.Stopped():
			return
		case <-lost:
			lost = nil
			ticker.Reset(period)
		case <-ticker.C:
			hasLeader := g.backend.Head().HasLeader
			if g.look(hasLeader); hasLeader && signals {
				lost = signaler.LeaderLost()
				ticker.Stop()
			}
		}
	}
}

// look lets waiting requests go on if there is a leader. If there has been none
// for long, it ends them and all streams that require one.
func (g *Guard) look(hasLeader bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leaderless++
	if hasLeader {
		g.leaderless = 0
	}
	tooLong := g.leaderless >= leaderlessMax*leaderLooks
	if g.decided != nil && (hasLeader || tooLong) {
		close(g.decided)
		g.decided = nil
	}
	if tooLong {
		for cancel := range g.streams {
			(*cancel)(rpctypes.ErrGRPCNoLeader)
		}
		clear(g.streams)
	}
}
