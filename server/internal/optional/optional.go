// Package optional declares the methods that a backend may have in addition to those of api.Backend.
//
// api.Backend is released, so a new method would break other programs' implementations. A caller therefore finds a
// newer method through a type assertion to one of these interfaces, and has a fallback for backends without the
// method. A failed assertion is silent, so package driver makes the compiler check that its Member implements [All].
package optional

import (
	"context"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/activity"
)

// All has every optional method. Add each new interface of this package here.
type All interface {
	FlowSubmitter
	Batcher
	Drainable
	Strandable
	Outvotable
	LeaderLossSignaler
	LockPeers
	Followable
	Observed
}

// FlowSubmitter is an api.Direct whose clients take turns. Its methods are Submit and Look with the request's context.
// Without these methods, all clients on the fast path share one queue.
type FlowSubmitter interface {
	SubmitFrom(ctx context.Context, caller auth.Caller, body state.Body, ready func(*state.Result, error)) bool
	LookFrom(ctx context.Context, linearizable bool, ready func(*state.View, error)) bool
}

// Batcher is an api.Direct that starts and completes requests in batches. Without these methods, the RPC server has no
// fast path.
type Batcher interface {
	// Begun starts the requests that were submitted since the previous call.
	Begun()
	// OnAnswers registers a function to be called after each batch of responses.
	OnAnswers(func())
}

// Drainable is a backend that ends its streams before it stops. Without this method, streams end when the backend stops.
type Drainable interface {
	// Draining returns a channel that is closed when long-lived streams, such as watches, must end.
	Draining() <-chan struct{}
}

// Strandable is a backend that rejects requests while it can't catch up without its disk. Without these methods, a
// stalled disk ends no watch.
type Strandable interface {
	// Stranded returns a channel that is closed once the rejections begin.
	Stranded() <-chan struct{}
	// ProposeUnawaited submits a command even during the rejections, and doesn't report the outcome.
	ProposeUnawaited(auth.Caller, state.Body)
}

// Outvotable is a member that compares its state with its peers' states. Without this method, the transfer of a
// snapshot to a peer is never interrupted.
type Outvotable interface {
	// Outvoted returns a channel that is closed once the state is known to differ from the majority's.
	Outvoted() <-chan struct{}
}

// LeaderLossSignaler is a backend that signals when it loses its leader. Without this method, api.Guard polls even
// while there is a leader.
type LeaderLossSignaler interface {
	// LeaderLost returns a channel that receives a value, or already holds one, after Head().HasLeader has become false.
	LeaderLost() <-chan struct{}
}

// LockPeers is a backend whose peers may run an old release. Without this method, all peers count as current.
type LockPeers interface {
	// PeersClaimLocks reports whether every peer's Lock and Campaign calls claim the keys that they share.
	PeersClaimLocks() bool
}

// Followable is a backend that supports continuous backup. Without this method, that service is unimplemented.
type Followable interface {
	// OpenFeed returns the source for one stream.
	OpenFeed() feed.Source
}

// Observed is a backend that records its clients. Neither method waits for the apply actor. Without these methods, the
// service for "holdfast top" is unimplemented.
type Observed interface {
	Activity() *activity.Registry
	KnownMembers() []diagnosis.Member
}
