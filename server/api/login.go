package api

import (
	"cmp"
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/token"
	"github.com/holdfast-db/holdfast/server/internal/waitlimit"
)

const (
	// loginBytesMax bounds the memory of waiting logins. Each login counts as its request plus loginOverheadBytes,
	// so about 16,000 logins can wait.
	loginBytesMax      = 256 << 20
	loginOverheadBytes = 16 << 10
	// A login is repeated every loginPause, for loginPatience after its first transient error. The limit lets a
	// client without a deadline leave a partitioned member. The Go client has a shorter limit (package waitlimit).
	loginPause    = 100 * time.Millisecond
	loginPatience = 30 * time.Second
)

// Authenticate returns a token for a password. An unknown user, a user without a password and a wrong password get
// the same error after the same time.
//
// A login waits through overload and elections, because jetcd closes a watch after any failed login. Repeating a login
// is safe: at worst it leaves an unused token.
func (s *Service) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	bytes := int64(loginOverheadBytes + proto.Size(r))
	defer s.loginBytes.Add(-bytes)
	if s.loginBytes.Add(bytes) > loginBytesMax {
		if s.backend.Head().HasLeader {
			waitlimit.RestartLogin(ctx)
		}
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	resp, err := s.login(ctx, r)
	for failed := time.Now(); loginWaits(ctx, err) && time.Since(failed) < loginPatience; {
		select {
		case <-time.After(loginPause):
			resp, err = s.login(ctx, r)
		case <-ctx.Done():
			return nil, ToGRPC(ctx.Err())
		case <-s.backend.Draining():
			return nil, errDraining
		}
	}
	return resp, ToGRPC(err)
}

// loginWaits reports whether the member repeats a login that failed with err. The Go client's streams repeat a login
// at the next endpoint, which is faster than waiting for an unavailable member.
func loginWaits(ctx context.Context, err error) bool {
	err = ToGRPC(err)
	return err == rpctypes.ErrGRPCAuthOldRevision || err == rpctypes.ErrGRPCRequestTooManyRequests ||
		status.Code(err) == codes.Unavailable && !logsInPerStream(ctx)
}

// login is one attempt of Authenticate. It returns auth.ErrOldRevision if the password changed during the comparison.
func (s *Service) login(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	view, err := s.authorizer.confirmedView(ctx)
	if err != nil {
		return nil, err
	}
	users, revision := view.Auth(), view.Revision() // a waiting login must not retain the view's keys
	if !users.Enabled() {
		return nil, auth.ErrNotEnabled
	}
	resume := waitlimit.PauseLogin(ctx)
	ok, err := s.passwords.Compare(ctx, users, r.Name, r.Password)
	resume()
	if err != nil || !ok {
		return nil, cmp.Or(err, auth.ErrFailed)
	}
	// The wait may have been long, and a JWT is valid only with the current auth revision.
	u, current := users.User(r.Name), s.backend.Auth()
	if now := current.User(r.Name); now == nil || now.Since != u.Since || !current.Enabled() {
		return nil, auth.ErrOldRevision
	}
	text, err := s.token(ctx, u, current)
	if err != nil {
		return nil, err
	}
	return &pb.AuthenticateResponse{Header: s.header(max(revision, s.backend.Head().Revision)), Token: text}, nil
}

// errVerifyOnly has etcd's text, which lacks the usual prefix and code.
var errVerifyOnly = status.Error(codes.Unknown, token.ErrVerifyOnly.Error())

// token issues a token for a user whose password was verified. The token is signed here, or assigned on all members
// through the log.
func (s *Service) token(ctx context.Context, u *auth.User, users *auth.View) (string, error) {
	keeper := s.backend.Tokens()
	text, err := keeper.Sign(u, users)
	if errors.Is(err, token.ErrVerifyOnly) {
		return "", errVerifyOnly
	}
	if err != nil || text != "" {
		return text, err
	}
	res, err := s.backend.Propose(ctx, &state.LoginRequest{User: u.Name, Since: u.Since, Prefix: keeper.Prefix()})
	if errors.Is(err, ErrDataDirRemoved) {
		return s.localToken(u, users), nil
	}
	if err != nil {
		return "", err
	}
	return res.Token, res.Err
}
