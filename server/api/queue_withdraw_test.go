package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
)

// queueScript is the lock "l", which lease 1 holds. Each step returns when all goroutines are idle.
type queueScript struct{ *tester }

func (s queueScript) call(user string, lease int64) (result chan locked, cancel func()) {
	ctx, stop := context.WithCancel(as(user))
	s.Cleanup(stop)
	result = s.lockLater(ctx, "l", lease)
	synctest.Wait()
	return result, func() { stop(); synctest.Wait() }
}

func (s queueScript) do(body state.Body) { s.apply(body); synctest.Wait() }
func (s queueScript) unlock()            { s.do(&mvcc.DeleteRangeRequest{Key: []byte("l/1")}) }

// ends checks the error text of a call; "": success.
func (s queueScript) ends(call chan locked, text string) {
	s.Helper()
	select {
	case got := <-call:
		s.equal(status.Convert(got.err).Message(), text)
	case <-time.After(time.Hour):
		s.Fatalf("the call still waits; want the result %q", text)
	}
}

// leaves checks whether a key exists after all clean-ups.
func (s queueScript) leaves(key string, want bool) {
	s.Helper()
	time.Sleep(time.Hour)
	s.tokens()
	if s.has(key) != want {
		s.Errorf("%s exists: %t", key, !want)
	}
}

// drainable is a member that can begin a graceful stop.
type drainable struct {
	Backend
	draining chan struct{}
}

func (d drainable) Draining() <-chan struct{} { return d.draining }

// otherMember returns the same lock at a second member, and a function that begins that member's stop.
func (s queueScript) otherMember() (other queueScript, drain func()) {
	member, copied := drainable{s.b, make(chan struct{})}, *s.tester
	copied.svc = NewService(member)
	s.Cleanup(copied.svc.AwaitCleanup)
	return queueScript{&copied}, func() { close(member.draining) }
}

func (s queueScript) raiseNoSpace() {
	s.do(&state.AlarmRequest{Activate: true, Member: fakeMember, Kind: state.AlarmNoSpace})
}

// beforeWrites calls a function before each proposal.
type beforeWrites struct {
	Backend
	call func()
}

func (b beforeWrites) Propose(ctx context.Context, body state.Body) (*state.Result, error) {
	b.call()
	return b.Backend.Propose(ctx, body)
}

var queueScripts = map[string]func(queueScript){
	"a waiter fails as soon as its lease ends": func(s queueScript) {
		waiter, _ := s.call("", 2)
		s.do(&state.LeaseRevokeRequest{ID: 2})
		s.ends(waiter, "mutex: session is expired")
	},
	"an earlier call keeps the key": func(s queueScript) {
		earlier, _ := s.call("", 2)
		_, cancel := s.call("", 2)
		cancel()
		s.leaves("l/2", true)
		s.unlock()
		s.ends(earlier, "")
	},
	"a later call keeps the key, and acquires it during the grace period": func(s queueScript) {
		_, cancel := s.call("", 2)
		later, _ := s.call("", 2)
		cancel()
		s.unlock()
		s.ends(later, "")
		s.leaves("l/2", true)
	},
	"a key that both calls have abandoned doesn't block the queue": func(s queueScript) {
		_, cancelEarlier := s.call("", 2)
		_, cancelLater := s.call("", 2)
		next, _ := s.call("", 3)
		cancelEarlier()
		cancelLater()
		s.unlock()
		s.ends(next, "")
	},
	"a stop deletes a waiter's key before the response": func(s queueScript) {
		stopping, drain := s.otherMember()
		waiter, _ := stopping.call("", 2)
		drain()
		s.ends(waiter, "etcdserver: server stopped")
		s.equal(s.has("l/2"), false)
	},
	"a stop keeps the key of a call at another member": func(s queueScript) {
		stopping, drain := s.otherMember()
		first, _ := stopping.call("", 2)
		second, _ := s.call("", 2)
		drain()
		s.ends(first, "etcdserver: server stopped")
		s.leaves("l/2", true)
		s.unlock()
		s.ends(second, "")
	},
	"a call that overtakes the clean-up of a stop keeps the key": func(s queueScript) {
		stopping, drain := s.otherMember()
		delayed := make(chan struct{})
		first, _ := stopping.call("", 2)
		stopping.svc.backend = beforeWrites{stopping.svc.backend, func() { <-delayed }}
		drain()
		synctest.Wait()
		s.unlock()
		s.ends(s.lockLater(bg, "l", 2), "")
		close(delayed)
		s.ends(first, "etcdserver: server stopped")
		s.leaves("l/2", true)
	},
	"under NOSPACE, a stop deletes only an unshared key": func(s queueScript) {
		stopping, drain := s.otherMember()
		stopping.call("", 2)
		s.call("", 2)
		stopping.call("", 3)
		s.raiseNoSpace()
		drain()
		s.leaves("l/2", true)
		s.leaves("l/3", false)
	},
	"waiting and clean-up outlive the token": func(s queueScript) {
		s.authOn()
		_, cancel := s.call("root", 2)
		waiter, _ := s.call("root", 3)
		time.Sleep(time.Hour)
		cancel()
		s.unlock()
		s.ends(waiter, "")
	},
	"a waiter that logs in after auth was enabled keeps its place": func(s queueScript) {
		first, _ := s.call("", 2)
		second, _ := s.call("", 3)
		s.authOn()
		s.ends(first, "etcdserver: invalid auth token")
		s.ends(second, "etcdserver: invalid auth token")
		second, _ = s.call("root", 3)
		first, _ = s.call("root", 2)
		s.leaves("l/2", true)
		s.unlock()
		s.ends(first, "")
		waiting(s.tester, second)
	},
	"a waiter with a certificate outlives the enabling of auth and a new password": func(s queueScript) {
		s.svc.authorizer.certUsers = true
		chains := [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: "root"}}}}
		client := &peer.Peer{AuthInfo: credentials.TLSInfo{State: tls.ConnectionState{VerifiedChains: chains}}}
		waiter := s.lockLater(peer.NewContext(as(""), client), "l", 2)
		synctest.Wait()
		s.authOn()
		s.do(&auth.UserPassword{Name: "root", Hash: []byte("another")})
		s.unlock()
		s.ends(waiter, "")
	},
	"a waiter whose password has changed leaves the queue": func(s queueScript) {
		s.authOn()
		waiter, _ := s.call("root", 2)
		s.do(&auth.UserPassword{Name: "root", Hash: []byte("another")})
		s.ends(waiter, "etcdserver: invalid auth token")
		s.leaves("l/2", false)
	},
	"an observer outlives its token and a compaction": func(s queueScript) {
		s.authOn()
		ctx, cancel := context.WithCancel(as("root"))
		defer cancel()
		o := &fakeObserver{ctx: ctx, told: make(chan *v3electionpb.LeaderResponse)}
		go s.svc.Observe(&v3electionpb.LeaderRequest{Name: []byte("l")}, o)
		s.call("root", 2)
		time.Sleep(time.Hour)
		s.unlock()
		s.do(putFromPB(&pb.PutRequest{Key: []byte("other")}))
		s.do(&state.CompactRequest{Revision: s.b.Head().Revision})
		s.equal(string((<-o.told).Kv.Key), "l/1")
		s.equal(string((<-o.told).Kv.Key), "l/2")
	},
}

func TestQueueScripts(t *testing.T) {
	for name, script := range queueScripts {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := queueScript{newTester(t)}
				t.Cleanup(s.svc.AwaitCleanup)
				s.leases(1, 2, 3)
				s.ends(s.lockLater(bg, "l", 1), "")
				script(s)
			})
		})
	}
}
