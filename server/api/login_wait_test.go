package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/member/replica"
)

// Package front tests the limit with etcd's client.

func (t *tester) guardedLogin(ctx context.Context, g *Guard) error {
	_, err := g.Unary(ctx, &pb.AuthenticateRequest{Name: "bob", Password: "pw"}, &grpc.UnaryServerInfo{FullMethod: pb.Auth_Authenticate_FullMethodName},
		func(ctx context.Context, r any) (any, error) {
			return t.svc.Authenticate(ctx, r.(*pb.AuthenticateRequest))
		})
	return err
}

func TestQueueOfLoginsHasNoLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		g := NewGuard(s.b)
		s.svc.loginBytes.Store(loginBytesMax)
		for began := time.Now(); time.Since(began) < time.Minute; <-time.After(100 * time.Millisecond) {
			if err := s.guardedLogin(asGoClient(""), g); err != rpctypes.ErrGRPCRequestTooManyRequests {
				t.Fatalf("a login before a full queue failed with %#v after %v, want a transient error", err, time.Since(began))
			}
		}
		s.svc.loginBytes.Store(0)
		time.AfterFunc(time.Minute, s.holdSlot())
		if err := s.guardedLogin(asGoClient(""), g); err != nil {
			t.Errorf("a login that waited a minute for its turn failed with %v, want success", err)
		}
	})
}

func TestOtherClientsLoginKeepsItsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		s.failReads(1e6, replica.ErrTimeout)
		began := time.Now()
		if err := s.guardedLogin(bg, NewGuard(s.b)); err != rpctypes.ErrGRPCTimeout || time.Since(began) != loginPatience {
			t.Errorf("%#v after %v, want a transient timeout after %v", err, time.Since(began), loginPatience)
		}
	})
}
