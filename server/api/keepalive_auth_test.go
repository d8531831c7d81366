package api

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// hourlyKeepAlive waits longer than a token's TTL between renewals.
type hourlyKeepAlive struct {
	fakeKeepAlive
	next time.Time
}

func (k *hourlyKeepAlive) Recv() (*pb.LeaseKeepAliveRequest, error) {
	if len(k.ids) > 0 {
		time.Sleep(time.Until(k.next))
		k.next = time.Now().Add(time.Hour)
	}
	return k.fakeKeepAlive.Recv()
}

func TestKeepAliveOutlivesOnlyItsToken(t *testing.T) {
	invalid, denied := rpctypes.ErrGRPCInvalidAuthToken, rpctypes.ErrGRPCPermissionDenied
	for name, c := range map[string]struct {
		user    string
		changes []state.Body
		want    error
	}{
		"root":             {"root", nil, nil},
		"unrelated change": {"bob", []state.Body{&auth.RoleAdd{Name: "other"}}, nil},
		"role deleted":     {"bob", []state.Body{&auth.RoleDelete{Name: "r"}}, denied},
		"password set":     {"bob", []state.Body{&auth.UserPassword{Name: "bob"}}, invalid},
		"user deleted":     {"bob", []state.Body{&auth.UserDelete{Name: "bob"}}, invalid},
		"user replaced":    {"bob", []state.Body{&auth.UserDelete{Name: "bob"}, &auth.UserAdd{Name: "bob"}}, invalid},
		"auth off and on":  {"root", []state.Body{&auth.Disable{}, &auth.Enable{}}, invalid},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newTester(t)
				lease, err := s.svc.LeaseGrant(bg, &pb.LeaseGrantRequest{ID: 1, TTL: 10_000})
				ok(s, lease, err)
				put, err := s.svc.Put(bg, &pb.PutRequest{Key: []byte("b"), Lease: 1})
				ok(s, put, err)
				s.authOn()
				stream := &hourlyKeepAlive{fakeKeepAlive: fakeKeepAlive{ctx: as(c.user), ids: []int64{1, 1}, last: io.EOF}}
				ended := make(chan error)
				go func() { ended <- s.svc.LeaseKeepAlive(stream) }()
				synctest.Wait() // for the first renewal
				for _, change := range c.changes {
					s.apply(change)
				}
				refused[any](s, nil, <-ended, c.want)
				refused[any](s, nil, s.svc.LeaseKeepAlive(&fakeKeepAlive{ctx: as(c.user), ids: []int64{1}, last: io.EOF}), invalid)
			})
		})
	}
}

// laggingBackend serves no linearizable read. It has the given number of committed entries left to apply.
type laggingBackend struct {
	*fakeBackend
	unapplied uint64
}

func (b laggingBackend) View(ctx context.Context, linearizable bool) (*state.View, error) {
	if linearizable {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return b.fakeBackend.View(ctx, false)
}

func (b laggingBackend) Status() Status {
	status := b.fakeBackend.Status()
	status.Raft.Commit = raft.Index(status.Applied + b.unapplied)
	return status
}

// strandedBackend applies no further entries.
type strandedBackend struct{ *fakeBackend }

func (strandedBackend) ProposeUnawaited(auth.Caller, state.Body) {}

func (strandedBackend) Stranded() <-chan struct{} {
	closed := make(chan struct{})
	close(closed)
	return closed
}

func TestStrandedMemberAuthorizesNoRenewal(t *testing.T) {
	s := newTester(t)
	service := NewService(strandedBackend{s.svc.backend.(*fakeBackend)})
	if _, err := service.keepAlive(bg, new(renewingUser), 1); err != nil {
		t.Errorf("without authentication: %v", err)
	}
	s.authOn()
	if _, err := service.keepAlive(as("root"), new(renewingUser), 1); err != errDiskStalled {
		t.Errorf("as root: %v", err)
	}
}

// The applied state permits a renewal at a member with a backlog, but not at a member that is merely cut off.
func TestKeepAliveIsAuthorizedDuringBacklog(t *testing.T) {
	for _, c := range []struct {
		key       string // of the lease
		unapplied uint64
		renewed   bool
	}{{"b", 1, true}, {"b", 0, false}, {"forbidden", 1, false}} {
		synctest.Test(t, func(t *testing.T) {
			s := newTester(t)
			lease, err := s.svc.LeaseGrant(bg, &pb.LeaseGrantRequest{ID: 1, TTL: 60})
			ok(s, lease, err)
			put, err := s.svc.Put(bg, &pb.PutRequest{Key: []byte(c.key), Lease: 1})
			ok(s, put, err)
			s.authOn()
			ctx, cancel := context.WithTimeout(as("bob"), time.Second)
			defer cancel()
			service := NewService(laggingBackend{s.svc.backend.(*fakeBackend), c.unapplied})
			if ttl, err := service.keepAlive(ctx, new(renewingUser), 1); (err == nil && ttl == 60) != c.renewed {
				t.Errorf("%+v: TTL %d, error %v", c, ttl, err)
			}
		})
	}
}
