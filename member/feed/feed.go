// Package feed defines the gRPC stream on which a member sends its committed entries, state hashes and base snapshots
// to "holdfast backup --follow". docs/reference/archive-format.md specifies the messages.
//
// The follower pulls: the member sends one bounded [Response] for each [Request], and reads the entries from its WAL.
// The member therefore queues nothing for a follower, and keeps no entry longer because of a follower.
package feed

import (
	"context"

	"github.com/holdfast-db/holdfast/raft"
)

// The names of the bidirectional stream. Each message is a google.protobuf.BytesValue.
const (
	Service    = "holdfast.v1.Archive"
	Stream     = "Follow"
	FullMethod = "/" + Service + "/" + Stream
)

// Position identifies a committed entry and the history that led to the entry. Archives store this struct, so its
// layout must not change.
type Position struct {
	Cluster, Lineage uint64
	Index, Term      uint64
	Stamp            uint64 // of the leader that wrote the entry (raft.Stamp); 0 if unknown
	CRC              uint32 // of the entry; 0 if unknown
	// HashFormat is the state.State.Format of the hashed state. If HashFormat is 0, Hash is unknown and Revision is a lower bound.
	HashFormat uint32
	Hash       uint64 // of the state after the entry
	Revision   int64
}

// Request asks for the entries after a position, and for the next part of any base snapshot in progress.
type Request struct {
	After Position
	// WantBase asks to begin a base snapshot, provided that the response is current.
	WantBase bool
	// Restart asks to begin a base snapshot if the member can't continue from After.
	Restart bool
	// BaseOnly asks for no entries. The response has only Base and BaseEnds.
	BaseOnly bool
}

// Relation describes how a member's log relates to Request.After.
type Relation uint8

const (
	// Continues means that the member has the same history, and the entries that follow.
	Continues Relation = iota
	// Gap means that the member has the same history, but can no longer read the next entry.
	Gap
	// Foreign means that the member has another history, or can't prove that it has the same.
	Foreign
)

// Status is the fixed-size part of a Response.
type Status struct {
	// End is the position after the response's entries or, unless Relation is Continues, of the member's state.
	End      Position
	Relation Relation
	// Current means that End includes every write that was acknowledged before the request was sent.
	Current bool
	// BaseBegins means that Base is the first part of a snapshot of the state at End. BaseEnds marks the last part.
	BaseBegins, BaseEnds bool
}

// Response is a member's reply to a Request.
type Response struct {
	Status
	Entries []raft.Entry // consecutive and committed, ending at End; decoding leaves their CRCs unset
	Base    []byte
}

// Source is either end of one stream. It is not safe for concurrent use.
type Source interface {
	Next(context.Context, Request) (Response, error)
	Close()
}
