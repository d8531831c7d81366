package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"path"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/server/internal/activity"
)

// diagnosisService serves "holdfast top" and "holdfast du" (package diagnosis).
var diagnosisService = grpc.ServiceDesc{
	ServiceName: diagnosis.Service,
	HandlerType: (*any)(nil),
	Streams: []grpc.StreamDesc{
		diagnosisMethod(diagnosis.MembersMethod, (*Service).knownMembers),
		diagnosisMethod(diagnosis.TopMethod, (*Service).top),
		diagnosisMethod(diagnosis.UsageMethod, (*Service).usage),
	},
}

// diagnosisMethod adapts a method to gRPC. The method's context also ends when the member stops. The permission is checked
// again for each response.
func diagnosisMethod[Request any](name string, serve func(*Service, context.Context, *Request, func(any) error) error) grpc.StreamDesc {
	return grpc.StreamDesc{StreamName: path.Base(name), ServerStreams: true, Handler: func(service any, stream grpc.ServerStream) error {
		s, request := service.(*Service), new(Request)
		ctx, cancel := context.WithCancelCause(stream.Context())
		defer cancel(nil)
		go func() {
			select {
			case <-s.backend.Draining():
				cancel(errDraining)
			case <-ctx.Done():
			}
		}()
		session, err := s.operatorSession(ctx)
		if err != nil {
			return ToGRPC(err)
		}
		if err := receiveJSON(stream, request); err != nil {
			return err
		}
		return ToGRPC(serve(s, ctx, request, func(response any) error {
			encoded, err := json.Marshal(response)
			if err = cmp.Or(err, checkAdminSession(s.backend.Auth(), session)); err != nil {
				return err
			}
			return stream.SendMsg(wrapperspb.Bytes(encoded))
		}))
	}}
}

func receiveJSON(stream grpc.ServerStream, request any) error {
	var message wrapperspb.BytesValue
	if err := stream.RecvMsg(&message); err != nil {
		return err
	}
	err := json.Unmarshal(message.Value, request)
	if q, ok := request.(interface{ Validate() error }); ok && err == nil {
		err = q.Validate()
	}
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "holdfast: invalid request: %v", err)
	}
	return nil
}

// operatorSession requires the root role. The member's applied state decides, as it does for a serializable read, so the
// check needs no quorum.
func (s *Service) operatorSession(ctx context.Context) (auth.Session, error) {
	markChecked(ctx)
	users := s.backend.Auth()
	caller, err := s.authorizer.caller(ctx, users)
	name, password := metadata.ValueFromIncomingContext(ctx, diagnosis.UserField), metadata.ValueFromIncomingContext(ctx, diagnosis.PasswordField)
	if users.Enabled() && len(name) > 0 && len(password) > 0 {
		caller, err = auth.Caller{Name: name[0], Revision: users.Revision()}, s.checkPassword(ctx, users, name[0], password[0])
	}
	if err = cmp.Or(err, users.Admin(caller)); err != nil {
		return auth.Session{}, err
	}
	return users.Session(caller), nil
}

// checkPassword waits like a login, and within the same memory limit.
func (s *Service) checkPassword(ctx context.Context, users *auth.View, name, password string) error {
	bytes := int64(loginOverheadBytes + len(name) + len(password))
	defer s.loginBytes.Add(-bytes)
	if s.loginBytes.Add(bytes) > loginBytesMax {
		return rpctypes.ErrGRPCRequestTooManyRequests
	}
	if ok, err := s.passwords.Compare(ctx, users, name, password); !ok {
		return cmp.Or(err, auth.ErrFailed)
	}
	return nil
}

func (s *Service) knownMembers(_ context.Context, _ *struct{}, send func(any) error) error {
	return send(s.backend.KnownMembers())
}

func (s *Service) top(ctx context.Context, q *diagnosis.TopRequest, send func(any) error) error {
	top, err := s.backend.Activity().Top(ctx, q, func() int64 { return s.backend.Head().Revision })
	if errors.Is(err, activity.ErrObservers) {
		return status.Error(codes.ResourceExhausted, err.Error())
	} else if err != nil {
		return err
	}
	return send(top)
}
