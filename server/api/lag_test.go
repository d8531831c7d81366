package api

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// laggingMember is a backend that returns an old view until a linearizable one was
// requested.
type laggingMember struct {
	*fakeBackend
	old *state.View
}

func (l *laggingMember) View(ctx context.Context, linearizable bool) (*state.View, error) {
	view, err := l.fakeBackend.View(ctx, linearizable)
	if !linearizable && err == nil {
		return l.old, nil
	}
	return view, err
}

// TestSerializableReadCatchesUp: a revision that a client has seen at another
// member exists, even if this member hasn't applied it yet.
func TestSerializableReadCatchesUp(t *testing.T) {
	s := newTester(t)
	s.put("a", "1")
	behind := &laggingMember{fakeBackend: s.b, old: s.b.state.View()}
	s.put("a", "2")
	s.svc.backend = behind
	reads := map[string]func(*pb.RangeRequest) (*pb.RangeResponse, error){
		"range": func(r *pb.RangeRequest) (*pb.RangeResponse, error) { return s.svc.Range(t.Context(), r) },
		"transaction": func(r *pb.RangeRequest) (*pb.RangeResponse, error) {
			op := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
			txn, err := s.svc.Txn(t.Context(), &pb.TxnRequest{Success: []*pb.RequestOp{op}})
			if err != nil {
				return nil, err
			}
			return txn.Responses[0].GetResponseRange(), nil
		},
	}
	for _, c := range []struct {
		revision, want int64
		linear         int
	}{
		{2, 2, 0}, // applied already: no linearizable view is requested
		{3, 3, 1},
	} {
		read := &pb.RangeRequest{Key: []byte("a"), Serializable: true, Revision: c.revision}
		for name, get := range reads {
			s.b.views = [2]int{}
			got, err := get(read)
			if err != nil || len(got.Kvs) != 1 || got.Kvs[0].ModRevision != c.want || s.b.views[1] != c.linear {
				t.Errorf("%s at revision %d: %v, %v, linearizable views %d", name, c.revision, got, err, s.b.views[1])
			}
		}
	}
	for name, get := range reads {
		_, err := get(&pb.RangeRequest{Key: []byte("a"), Serializable: true, Revision: 4})
		if err == nil || err.Error() != "rpc error: code = OutOfRange desc = etcdserver: mvcc: required revision is a future revision" {
			t.Errorf("%s at revision 4: %v", name, err)
		}
	}
}

// staleAlarms is a backend whose Head shows a size and alarms that are no longer
// true.
type staleAlarms struct {
	*fakeBackend
	old Head
}

func (s *staleAlarms) Head() Head { return s.old }

// TestLaggingMemberConfirmsRefusals: after a compaction and a disarmed alarm
// through another member, writes pass through this one, too, before it has
// applied those. Requests that the latest state refuses are refused, at the
// cost of one linearizable view.
func TestLaggingMemberConfirmsRefusals(t *testing.T) {
	s := newTester(t, func(b *fakeBackend) { b.limits.QuotaBytes = 10_000 })
	s.put("a", "1")
	behind := &staleAlarms{fakeBackend: s.b, old: Head{Cluster: 5, Member: fakeMember, Bytes: 20_000, NoSpace: true, Corrupt: true, HasLeader: true}}
	s.svc.backend = behind
	if _, err := s.svc.Put(bg, &pb.PutRequest{Key: []byte("k")}); err != nil {
		t.Errorf("put: %v", err)
	}
	if _, err := s.svc.DeleteRange(bg, &pb.DeleteRangeRequest{Key: []byte("k")}); err != nil {
		t.Errorf("delete: %v", err)
	}
	behind.old = Head{Member: fakeMember, HasLeader: true}
	if _, err := s.svc.Alarm(bg, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: fakeMember, Alarm: pb.AlarmType_CORRUPT}); err != nil {
		t.Fatal(err)
	}
	behind.old = Head{Member: fakeMember, Corrupt: true, HasLeader: true}
	s.b.views, s.b.proposed = [2]int{}, 0
	if _, err := s.svc.Put(bg, &pb.PutRequest{Key: []byte("k")}); err != rpctypes.ErrGRPCCorrupt || s.b.views[1] != 1 || s.b.proposed != 0 {
		t.Errorf("put under the alarm: %v, %d looks, %d proposals", err, s.b.views[1], s.b.proposed)
	}
	s.b.fail = replica.ErrNoLeader // without a linearizable view, the member's own state decides
	if _, err := s.svc.Put(bg, &pb.PutRequest{Key: []byte("k")}); err != rpctypes.ErrGRPCCorrupt {
		t.Errorf("put without a leader: %v", err)
	}
}

// A stranded member never learns of a compaction or a disarmed alarm. Only its own refusal takes the detour to the leader.
func TestStrandedMemberLeavesRefusalsToLeader(t *testing.T) {
	for name, old := range map[string]Head{
		"quota":   {Bytes: 20_000},
		"NOSPACE": {NoSpace: true},
		"CORRUPT": {Corrupt: true},
	} {
		s := newTester(t, func(b *fakeBackend) { b.limits.QuotaBytes = 10_000 })
		s.svc.backend = &staleAlarms{fakeBackend: s.b, old: old}
		s.b.fail = replica.ErrDiskStalled
		if _, err := s.svc.Put(bg, &pb.PutRequest{Key: []byte("k")}); err != errDiskStalled {
			t.Errorf("%s: %v, want %v", name, err, errDiskStalled)
		}
	}
}
