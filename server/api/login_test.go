package api

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/password"
)

// newLoginTester has one bcrypt slot, in which a comparison takes a second of synctest's time. bob's password is "pw".
func newLoginTester(t *testing.T) *tester {
	s := newTester(t)
	s.authOn()
	s.setPassword("pw")
	s.svc.passwords = password.New(password.Config{Cost: s.b.limits.BcryptCost, Slots: 1, Compare: func(hash, text []byte) error {
		if string(text) == holdingPassword {
			<-s.releaseSlot
			return bcrypt.ErrMismatchedHashAndPassword
		}
		time.Sleep(time.Second)
		return bcrypt.CompareHashAndPassword(hash, text)
	}})
	return s
}

const holdingPassword = "hold the slot"

// holdSlot occupies the slot of a login tester until release is called.
func (t *tester) holdSlot() (release func()) {
	t.releaseSlot = make(chan struct{})
	go t.svc.passwords.Compare(bg, t.b.Auth(), "bob", holdingPassword)
	synctest.Wait()
	return func() { close(t.releaseSlot) }
}

func (t *tester) setPassword(password string) {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	ok(t, hash, err)
	t.apply(&auth.UserPassword{Name: "bob", Hash: hash})
}

// wantLogin checks the result and the duration of a login as bob.
func (t *tester) wantLogin(ctx context.Context, password string, want error, duration time.Duration) {
	t.Helper()
	began := time.Now()
	_, err := t.svc.Authenticate(ctx, &pb.AuthenticateRequest{Name: "bob", Password: password})
	if took := time.Since(began); fmt.Sprint(err) != fmt.Sprint(want) || took != duration {
		t.Errorf("%v after %v, want %v after %v", err, took, want, duration)
	}
}

func TestLoginsOfOneUserCostOneComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		for range 2000 {
			go s.wantLogin(bg, "pw", nil, time.Second)
		}
		time.Sleep(time.Hour)
	})
}

func TestCacheDoesNotSpeedUpGuessing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		s.wantLogin(bg, "pw", nil, time.Second)
		for range 2 {
			ctx, cancel := context.WithCancel(bg)
			go s.wantLogin(ctx, "guess", rpctypes.ErrGRPCAuthFailed, time.Second)
			synctest.Wait()
			cancel()
			s.wantLogin(ctx, "pw", ToGRPC(context.Canceled), 0)
			s.wantLogin(bg, "pw", nil, time.Second) // waits for the canceled guess
		}
		s.wantLogin(bg, "pw", nil, 0)
	})
}

func TestRepeatedLoginWaitsForNoOtherConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, conn := newLoginTester(t), peer.NewContext(bg, &peer.Peer{LocalAddr: &budget.Addr{Conn: &budget.Conn{}}})
		s.wantLogin(conn, "pw", nil, time.Second)
		go s.wantLogin(bg, "outdated", rpctypes.ErrGRPCAuthFailed, time.Second)
		synctest.Wait()
		s.wantLogin(conn, "pw", nil, 0)

		// Canceling a guess on the same connection doesn't make room for the next guess.
		ctx, cancel := context.WithCancel(conn)
		go s.wantLogin(ctx, "guess", rpctypes.ErrGRPCAuthFailed, 2*time.Second)
		synctest.Wait()
		cancel()
		s.wantLogin(conn, "pw", nil, 2*time.Second)

		s.setPassword("new")
		s.wantLogin(bg, "new", nil, time.Second)
		go s.wantLogin(bg, "outdated", rpctypes.ErrGRPCAuthFailed, time.Second)
		synctest.Wait()
		s.wantLogin(conn, "new", nil, time.Second) // the old password has proven nothing about the new password
	})
}

func TestCachedPasswordEndsWithChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		time.AfterFunc(time.Second/2, func() { s.setPassword("new") })
		s.wantLogin(bg, "pw", rpctypes.ErrGRPCAuthFailed, 2*time.Second+loginPause)
		s.wantLogin(bg, "new", nil, time.Second)
		s.apply(&auth.UserDelete{Name: "bob"})
		s.wantLogin(bg, "new", rpctypes.ErrGRPCAuthFailed, time.Second)
	})
}

func TestLoginMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		large := strings.Repeat("x", loginBytesMax/64)
		ctx, cancel := context.WithCancel(bg)
		defer s.holdSlot()()
		for range 63 {
			go s.wantLogin(ctx, large, ToGRPC(context.Canceled), 0)
		}
		synctest.Wait()
		s.wantLogin(bg, large, rpctypes.ErrGRPCRequestTooManyRequests, 0)
		cancel()
		synctest.Wait()
		s.wantLogin(ctx, large, ToGRPC(context.Canceled), 0)
	})
}

// failingReads fails a number of linearizable reads.
type failingReads struct {
	*fakeBackend
	err  error
	left atomic.Int64
}

func (b *failingReads) View(ctx context.Context, linearizable bool) (*state.View, error) {
	if linearizable && b.left.Add(-1) >= 0 {
		return nil, b.err
	}
	return b.fakeBackend.View(ctx, linearizable)
}

func (t *tester) failReads(n int64, err error) {
	b := &failingReads{fakeBackend: t.b, err: err}
	b.left.Store(n)
	t.svc = NewService(b)
}

func asGoClient(token string) context.Context {
	return metadata.NewIncomingContext(bg, metadata.Pairs("token", token, "client-api-version", "3.7"))
}

func TestLoginWaitsForTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLoginTester(t)
		for _, err := range []error{replica.ErrTimeout, replica.ErrNoLeader, replica.ErrTooManyRequests} {
			s.failReads(3, err)
			s.wantLogin(bg, "pw", nil, 3*loginPause)
		}
		s.failReads(1e6, replica.ErrTimeout)
		s.wantLogin(bg, "pw", rpctypes.ErrGRPCTimeout, loginPatience)
		s.wantLogin(asGoClient(""), "pw", rpctypes.ErrGRPCTimeout, 0)
		close(s.b.stopped)
		s.wantLogin(bg, "pw", errDraining, 0)
	})
}

// A member that cannot reach a quorum doesn't know whether a token or permission is new.
func TestUnconfirmedRefusalIsTransient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		s.authOn()
		s.failReads(1e6, replica.ErrTimeout)
		for _, token := range []string{"unknown", "eve"} {
			resp, err := s.svc.Range(as(token), &pb.RangeRequest{Key: []byte("b"), Serializable: true})
			refused(s, resp, err, rpctypes.ErrGRPCTimeout)
			w := openWatchAs(t, s.svc, token)
			w.create(&pb.WatchCreateRequest{Key: []byte("b")})
			refused[any](s, nil, w.ended(), rpctypes.ErrGRPCTimeout)
		}
	})
}

func TestWatchWithLostToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		s.authOn()
		watch := func(ctx context.Context) *fakeWatch {
			w := newFakeWatch(t)
			w.ctx, w.end = context.WithCancelCause(ctx)
			w.serve(s.svc)
			w.create(&pb.WatchCreateRequest{Key: []byte("b")})
			return w
		}
		refusal := &pb.WatchResponse{WatchId: -1, Created: true, Canceled: true, Header: header(1), CancelReason: rpctypes.ErrGRPCInvalidAuthToken.Error()}
		watch(as("lost")).expect(s, refusal)
		refused[any](s, nil, watch(asGoClient("lost")).ended(), errCredentialsChanged)
		watch(asGoClient("lost")).expect(s, refusal)

		streams := []*fakeWatch{watch(asGoClient("bob")), watch(asGoClient("bob"))}
		time.Sleep(time.Hour) // the token expires
		for _, w := range streams {
			w.create(&pb.WatchCreateRequest{Key: []byte("b")})
			refused[any](s, nil, w.ended(), errCredentialsChanged)
		}
	})
}
