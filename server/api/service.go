package api

import (
	"context"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/password"
)

// Service implements etcd's RPCs on a Backend. Its methods take and return protobuf messages and gRPC status errors.
// register.go connects them to a server.
type Service struct {
	backend    Backend
	limits     Limits
	authorizer authorizer
	passwords  *password.Hasher
	watchers   *perClientLimit // by connection
	// renewalsAhead counts the pipelined lease renewals of all streams.
	renewalsAhead atomic.Int64
	loginBytes    atomic.Int64 // counts against loginBytesMax
	lastLeaseID   atomic.Int64 // see randomLeaseID
	rejected      *rejectedTokens
	queues        *queueOrders
	scanning      chan struct{} // held by a scan for "holdfast du"
}

// NewService returns a Service. It reads Backend.Limits once.
func NewService(b Backend) *Service {
	limits := b.Limits()
	s := &Service{backend: b, limits: limits,
		authorizer: authorizer{backend: b, certUsers: limits.CertUsers},
		passwords:  password.New(password.Config{Cost: limits.BcryptCost}),
		watchers:   newPerClientLimit(limits.WatchersMax), rejected: new(rejectedTokens), queues: new(queueOrders),
		scanning: make(chan struct{}, 1)}
	s.lastLeaseID.Store(randomLeaseID())
	return s
}

// proposeTries limits the proposals of a command that races with changes to users or roles.
const proposeTries = 4

// propose replicates a command in its caller's name and returns its result, with
// every error mapped to etcd's.
//
// A command is refused at apply, and changes nothing, if the users and roles have
// changed since its caller was authorized. It is then authorized and proposed
// again, at most proposeTries times, so a client rarely sees such an error unless its
// own permission is gone.
func (s *Service) propose(ctx context.Context, body state.Body) (*state.Result, error) {
	if err := s.checkAlarms(ctx, body); err != nil {
		return nil, ToGRPC(err)
	}
	for try := 1; ; try++ {
		seen := s.backend.Auth()
		caller, err := s.authorizeWrite(ctx, body)
		if err != nil {
			return nil, ToGRPC(err)
		}
		if err := ctx.Err(); err != nil {
			return nil, ToGRPC(err)
		}
		res, err := s.backend.Propose(withCaller(ctx, caller), body)
		if err == nil {
			err = res.Err
		}
		if err == nil {
			return res, nil
		}
		if !credentialsRefused(err) || try == proposeTries || s.backend.Auth() == seen {
			return nil, ToGRPC(err)
		}
	}
}

// header makes a reply's header with a given revision.
func (s *Service) header(revision int64) *pb.ResponseHeader {
	return headerPB(s.backend.Head(), revision)
}

// headerNow makes a header with the revision that this member has applied.
func (s *Service) headerNow() *pb.ResponseHeader {
	head := s.backend.Head()
	return headerPB(head, head.Revision)
}
