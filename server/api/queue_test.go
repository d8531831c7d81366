package api

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// leases makes leases with these ids.
func (t *tester) leases(ids ...int64) {
	t.Helper()
	for _, id := range ids {
		resp, err := t.svc.LeaseGrant(bg, &pb.LeaseGrantRequest{ID: id, TTL: 60})
		ok(t, resp, err)
	}
}

func (t *tester) has(key string) bool {
	t.Helper()
	resp, err := t.svc.Range(as("root"), &pb.RangeRequest{Key: []byte(key)})
	ok(t, resp, err)
	return len(resp.Kvs) > 0
}

type locked struct {
	resp *v3lockpb.LockResponse
	err  error
}

func (t *tester) lockLater(ctx context.Context, name string, lease int64) chan locked {
	done := make(chan locked, 1)
	go func() {
		resp, err := t.svc.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: lease})
		done <- locked{resp, err}
	}()
	return done
}

// waiting checks that a call is still blocked when all goroutines of the synctest bubble are idle.
func waiting[T any](t *tester, c chan T) {
	t.Helper()
	select {
	case got := <-c:
		t.Fatalf("didn't wait: %+v", got)
	case <-time.After(20 * time.Millisecond):
	}
}

// TestLockQueue: the lock passes to the requests in the order in which they
// came. A canceled request leaves the queue, and one whose key was deleted
// doesn't get the lock.
func TestLockQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		s.leases(1, 2, 3, 4)
		first := <-s.lockLater(bg, "l", 1)
		if first.err != nil || string(first.resp.Key) != "l/1" {
			t.Fatalf("%+v", first)
		}
		ctx, cancel := context.WithCancel(bg)
		second := s.lockLater(ctx, "l", 2)
		poll.Until(s, "second in the queue", func() bool { return s.has("l/2") })
		third := s.lockLater(bg, "l", 3)
		poll.Until(s, "third in the queue", func() bool { return s.has("l/3") })
		fourth := s.lockLater(bg, "l", 4)
		poll.Until(s, "fourth in the queue", func() bool { return s.has("l/4") })
		waiting(s, second)
		cancel()
		synctest.Wait()
		if got := <-second; !errors.Is(got.err, context.Canceled) || s.has("l/2") {
			t.Errorf("given up: %+v, key left: %t", got, s.has("l/2"))
		}
		waiting(s, third)
		revoked, err := s.svc.LeaseRevoke(bg, &pb.LeaseRevokeRequest{ID: 3})
		ok(s, revoked, err)
		waiting(s, fourth)
		unlocked, err := s.svc.Unlock(bg, &v3lockpb.UnlockRequest{Key: first.resp.Key})
		ok(s, unlocked, err)
		if got := <-third; status.Convert(got.err).Message() != "mutex: session is expired" || status.Code(got.err) != codes.Unknown {
			t.Errorf("without its key: %+v", got)
		}
		if got := <-fourth; got.err != nil || string(got.resp.Key) != "l/4" {
			t.Errorf("the next: %+v", got)
		}
		if again := <-s.lockLater(bg, "l", 4); again.err != nil {
			t.Errorf("the same lease again: %v", again.err)
		}
	})
}

// TestLockNeedsPermission: the caller needs the permissions for the requests
// that the lock consists of.
func TestLockNeedsPermission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		s.leases(1, 2)
		s.authOn()
		try := func(who string, lease int64) error {
			got := <-s.lockLater(as(who), "b", lease)
			return got.err
		}
		if err := try("bob", 1); status.Convert(err).Message() != "etcdserver: permission denied" {
			t.Errorf("bob may touch b only: %v", err)
		}
		if err := try("", 0); status.Convert(err).Message() != "etcdserver: user name is empty" {
			t.Errorf("nobody gets a lease: %v", err)
		}
		s.apply(&auth.RoleGrant{Role: "r", Permission: auth.Permission{Access: auth.ReadWrite, Key: []byte("b/"), End: []byte("b0")}})
		if err := try("bob", 1); err != nil {
			t.Error(err)
		}
		waits := s.lockLater(as("bob"), "b", 2)
		poll.Until(s, "in the queue", func() bool { return s.has("b/2") })
		waiting(s, waits)
		s.apply(&auth.RoleRevoke{Role: "r", Key: []byte("b/"), End: []byte("b0")})
		if got := <-waits; got.err == nil {
			t.Error("got the lock without permission")
		}
		s.svc.AwaitCleanup()
		if s.has("b/2") {
			t.Error("the refused waiter's key is left")
		}
	})
}

// The member deletes the key of a canceled call, but the history names the call's user.
func TestCanceledLockKeepsItsAuthor(t *testing.T) {
	for _, user := range []string{"", "bob"} {
		synctest.Test(t, func(t *testing.T) {
			s := newTester(t)
			s.leases(1, 2)
			if user != "" {
				s.authOn()
				s.apply(&auth.RoleGrant{Role: "r", Permission: auth.Permission{Access: auth.ReadWrite, Key: []byte("b/"), End: []byte("b0")}})
			}
			if got := <-s.lockLater(as(user), "b", 1); got.err != nil {
				t.Fatal(got.err)
			}
			ctx, cancel := context.WithCancel(as(user))
			waits := s.lockLater(ctx, "b", 2)
			poll.Until(s, "in the queue", func() bool { return s.has("b/2") })
			cancel()
			<-waits
			s.svc.AwaitCleanup()
			view, _ := s.b.View(bg, false)
			if by, ok := view.KV.AttributionAt([]byte("b/2"), view.Revision()); s.has("b/2") || !ok || by.Time == 0 || by.User != user {
				t.Errorf("the deletion has %+v, want the user %q", by, user)
			}
		})
	}
}

type fakeObserver struct {
	ctx  context.Context
	told chan *v3electionpb.LeaderResponse
}

func (o *fakeObserver) Context() context.Context { return o.ctx }
func (o *fakeObserver) Send(r *v3electionpb.LeaderResponse) error {
	o.told <- r
	return nil
}

// TestElection: candidates lead in order, and an observer gets each leader and
// value.
func TestElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		s.leases(1, 2)
		ctx, cancel := context.WithCancel(bg)
		o := &fakeObserver{ctx: ctx, told: make(chan *v3electionpb.LeaderResponse, 10)}
		ended := make(chan error, 1)
		go func() { ended <- s.svc.Observe(&v3electionpb.LeaderRequest{Name: []byte("e")}, o) }()
		hear := func(key, value string) {
			t.Helper()
			select {
			case r := <-o.told:
				if string(r.Kv.Key) != key || string(r.Kv.Value) != value || r.Header.Revision < r.Kv.ModRevision {
					t.Errorf("heard %v, want %s %s", r, key, value)
				}
			case <-time.After(5 * time.Second):
				t.Fatalf("heard nothing of %s %s", key, value)
			}
		}
		one, err := s.svc.Campaign(bg, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1, Value: []byte("a")})
		ok(s, one, err)
		hear("e/1", "a")
		two := make(chan error, 1)
		go func() {
			_, err := s.svc.Campaign(bg, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 2, Value: []byte("x")})
			two <- err
		}()
		poll.Until(s, "second candidate", func() bool { return s.has("e/2") })
		again, err := s.svc.Campaign(bg, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1, Value: []byte("b")})
		ok(s, again, err)
		hear("e/1", "b")
		said, err := s.svc.Proclaim(bg, &v3electionpb.ProclaimRequest{Leader: one.Leader, Value: []byte("c")})
		ok(s, said, err)
		hear("e/1", "c")
		waiting(s, two)
		left, err := s.svc.Resign(bg, &v3electionpb.ResignRequest{Leader: one.Leader})
		ok(s, left, err)
		if err := <-two; err != nil {
			t.Error(err)
		}
		hear("e/2", "x")
		if _, err := s.svc.Proclaim(bg, &v3electionpb.ProclaimRequest{Leader: one.Leader}); status.Convert(err).Message() != "election: not leader" {
			t.Errorf("proclaimed after resigning: %v", err)
		}
		cancel()
		if err := <-ended; status.Code(err) != codes.Canceled {
			t.Errorf("the observer ended with %v", err)
		}
	})
}

// TestCanceledCampaignDeletesKey: a canceled campaign leaves no candidate
// behind.
func TestCanceledCampaignDeletesKey(t *testing.T) {
	s := newTester(t)
	s.leases(1, 2)
	one, err := s.svc.Campaign(bg, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1})
	ok(s, one, err)
	ctx, cancel := context.WithCancel(bg)
	done := make(chan error, 1)
	go func() {
		_, err := s.svc.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 2})
		done <- err
	}()
	poll.Until(s, "second candidate", func() bool { return s.has("e/2") })
	cancel()
	s.svc.AwaitCleanup()
	if err := <-done; err == nil || s.has("e/2") {
		t.Errorf("%v, key left: %t", err, s.has("e/2"))
	}
}

// A leader key needn't name its lease: the key keeps that lease, and the calls grant no other lease.
func TestLeaderKeyWithoutLease(t *testing.T) {
	s := newTester(t)
	s.leases(1)
	won, err := s.svc.Campaign(bg, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: 1, Value: []byte("a")})
	leader := ok(s, won, err).Leader
	leader.Lease = 0
	said, err := s.svc.Proclaim(bg, &v3electionpb.ProclaimRequest{Leader: leader, Value: []byte("b")})
	ok(s, said, err)
	current, err := s.svc.Leader(bg, &v3electionpb.LeaderRequest{Name: []byte("e")})
	if kv := ok(s, current, err).Kv; string(kv.Value) != "b" || kv.Lease != 1 {
		t.Errorf("the leader is %v, want the value b and the lease 1", kv)
	}
	left, err := s.svc.Resign(bg, &v3electionpb.ResignRequest{Leader: leader})
	ok(s, left, err)
	for _, leader.Rev = range []int64{leader.Rev, 0} { // a missing key has the create revision 0
		_, err = s.svc.Proclaim(bg, &v3electionpb.ProclaimRequest{Leader: leader})
		if status.Convert(err).Message() != "election: not leader" || s.has("e/1") {
			t.Errorf("proclaimed with revision %d after resigning: %v", leader.Rev, err)
		}
	}
	list, err := s.svc.LeaseLeases(bg, &pb.LeaseLeasesRequest{})
	s.equal(ok(s, list, err).Leases, []*pb.LeaseStatus{{ID: 1}})
}
