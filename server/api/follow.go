package api

import (
	"context"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/feed"
)

// archiveService serves continuous backups (package feed). etcd has no such service.
var archiveService = grpc.ServiceDesc{
	ServiceName: feed.Service,
	HandlerType: (*any)(nil),
	Streams: []grpc.StreamDesc{{
		StreamName: feed.Stream, ServerStreams: true, ClientStreams: true,
		Handler: func(s any, stream grpc.ServerStream) error { return s.(*Service).follow(stream) },
	}},
}

// followIdleMax is the time without a request after which a stream is closed, which releases its base snapshot.
const followIdleMax = time.Minute

// follow responds to each request of a follower. The permission is checked after a response has been read from the
// state, so the follower receives nothing that was committed after the permission was revoked.
func (s *Service) follow(stream grpc.ServerStream) error {
	ctx := stream.Context()
	var session auth.Session
	if _, err := s.authorizer.require(ctx, func(v *auth.View, c auth.Caller) error {
		session = v.Session(c)
		return v.Admin(c)
	}); err != nil {
		return ToGRPC(err)
	}
	source := s.backend.OpenFeed()
	defer source.Close()
	for {
		request, err := s.nextFeedRequest(ctx, stream)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		response, err := source.Next(ctx, request)
		if err == nil {
			err = checkAdminSession(s.backend.Auth(), session)
		}
		if err != nil {
			return ToGRPC(err)
		}
		if err := stream.SendMsg(wrapperspb.Bytes(response.Encode())); err != nil {
			return err
		}
	}
}

func checkAdminSession(v *auth.View, session auth.Session) error {
	if err := v.CheckSession(session, []byte{0}, []byte{0}); err != nil {
		return err
	}
	return v.Admin(auth.Caller{Name: session.Name})
}

// nextFeedRequest waits for a request. After an error the handler must return, which ends the pending RecvMsg.
func (s *Service) nextFeedRequest(ctx context.Context, stream grpc.ServerStream) (request feed.Request, err error) {
	var message wrapperspb.BytesValue
	received := make(chan error, 1)
	go func() { received <- stream.RecvMsg(&message) }()
	select {
	case err = <-received:
	case <-ctx.Done():
		err = streamEnd(ctx)
	case <-s.backend.Draining():
		err = errDraining
	case <-time.After(followIdleMax):
		err = status.Errorf(codes.Unavailable, "holdfast: the follower sent no request for %v: open a new stream", followIdleMax)
	}
	if err != nil {
		return request, err
	}
	if _, err := feed.CutFixed(message.Value, &request); err != nil {
		return request, status.Error(codes.InvalidArgument, "holdfast: the request is too short")
	}
	return request, nil
}
