package api

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/state"
)

// errDiskStalled rejects a request, or ends a watch, at a member that can't catch up without its disk
// (replica.ErrDiskStalled). Clients repeat reads and resume watches after Unavailable.
var errDiskStalled = status.Error(codes.Unavailable,
	"etcdserver: this member's disk is stalled or full, and the request had no effect: use another member")

// strandable is a Backend that rejects requests while it can't catch up without its disk.
type strandable interface {
	// Stranded returns a channel that is closed once the rejections begin.
	Stranded() <-chan struct{}
	// ProposeUnawaited submits a command even during the rejections, and doesn't report the outcome.
	ProposeUnawaited(auth.Caller, state.Body)
}

// stranded is closed when calls that wait for events must end, because the member applies no further entries.
func (s *Service) stranded() <-chan struct{} {
	if b, ok := s.backend.(strandable); ok {
		return b.Stranded()
	}
	return nil
}
