package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Peer URLs are accepted if etcd accepts them and every member can dial them.
func TestPeerURLs(t *testing.T) {
	for _, tt := range []struct {
		in   []string
		want string // of the first; "" if they are refused
	}{
		{nil, ""},
		{[]string{""}, ""},
		{[]string{"http://a:1"}, "http://a:1"},
		{[]string{" https://[::1]:2380 "}, "https://[::1]:2380"},
		{[]string{"http://b:1", "http://a:1"}, "http://a:1"},
		{[]string{"unix://a:1"}, "unix://a:1"},
		{[]string{"unix:///run/x"}, "unix:///run/x"},
		{[]string{"http://a:1", "http://a"}, ""},
		{[]string{"http://a:"}, ""},
		{[]string{"http://a:1/"}, ""},
		{[]string{"http://a:1/x"}, ""},
		{[]string{"a:1"}, ""},
		{[]string{"ftp://a:1"}, ""},
		{[]string{"unix://"}, ""},
		{[]string{"http://a:1?x=1,2"}, ""},
		{[]string{"http://%zz:1"}, ""},
		{[]string{"http://" + strings.Repeat("a", 2000) + ":1"}, "http://" + strings.Repeat("a", 2000) + ":1"},
		{[]string{"http://" + strings.Repeat("a", 1000) + ":1", "http://" + strings.Repeat("b", 1100) + ":1"}, ""}, // no greeting between members has room
	} {
		got, err := peerURLs(tt.in)
		if (err == nil) != (tt.want != "") || err == nil && got[0] != tt.want {
			t.Errorf("%q: %q, %v", tt.in, got, err)
		}
		if err != nil && err != rpctypes.ErrGRPCMemberBadURLs {
			t.Errorf("%q: %v", tt.in, err)
		}
	}
}

// clusterOf makes voters 1 … n, the first of them started, seen by the fake (7,
// always the last), and a learner 50. All have been connected for the given
// times.
func clusterOf(t *testing.T, n, started int, ages ...time.Duration) *fakeBackend {
	b := newFake(t)
	b.limits.StrictReconfig, b.limits.LearnersMax = true, 1
	b.connected = map[uint64]time.Duration{}
	members := []state.ConfigMember{{ID: 50, Learner: true}}
	for i := range n {
		id := uint64(i + 1)
		if i == n-1 {
			id = fakeMember
		} else if i < len(ages) && ages[i] > 0 {
			b.connected[id] = ages[i]
		}
		members = append(members, state.ConfigMember{ID: id})
	}
	b.index++
	if err := b.state.ApplyConfig(b.index, fakeTerm, state.Membership{Members: members, Final: true}, nil); err != nil {
		t.Fatal(err)
	}
	for i, m := range b.state.Members() {
		if m.ID != 50 && n-i <= started {
			if _, err := b.Propose(bg, &state.MemberAttributesRequest{Member: m.ID, Name: "started"}); err != nil {
				t.Fatal(err)
			}
		}
	}
	return b
}

// --strict-reconfig-check, rule by rule, with etcd's answers.
func TestStrictReconfig(t *testing.T) {
	const long, short = 6 * time.Second, 4 * time.Second
	add := func(s *Service) error {
		_, err := s.MemberAdd(bg, &pb.MemberAddRequest{PeerURLs: []string{"http://x:1"}})
		return err
	}
	addLearner := func(s *Service) error {
		_, err := s.MemberAdd(bg, &pb.MemberAddRequest{PeerURLs: []string{"http://x:1"}, IsLearner: true})
		return err
	}
	remove := func(id uint64) func(*Service) error {
		return func(s *Service) error {
			_, err := s.MemberRemove(bg, &pb.MemberRemoveRequest{ID: id})
			return err
		}
	}
	promote := func(s *Service) error {
		_, err := s.MemberPromote(bg, &pb.MemberPromoteRequest{ID: 50})
		return err
	}
	unhealthy, unstarted := rpctypes.ErrGRPCUnhealthy, rpctypes.ErrGRPCMemberNotEnoughStarted
	for name, tt := range map[string]struct {
		backend *fakeBackend
		do      func(*Service) error
		want    error
	}{
		"add to one":                            {clusterOf(t, 1, 1), add, nil},
		"add to three, all well":                {clusterOf(t, 3, 3, long, long), add, nil},
		"add to three, one down":                {clusterOf(t, 3, 3, long), add, unhealthy},
		"add to three, too early":               {clusterOf(t, 3, 3, long, short), add, unhealthy},
		"add to four, one down":                 {clusterOf(t, 4, 4, long, long), add, nil},
		"add to five, one down":                 {clusterOf(t, 5, 5, long, long, long), add, nil},
		"add to five, two down":                 {clusterOf(t, 5, 5, long, long), add, unhealthy},
		"add to two, one not started":           {clusterOf(t, 2, 1), add, unstarted},
		"add to four, one not started":          {clusterOf(t, 4, 3, long, long), add, nil},
		"a learner, one not started":            {clusterOf(t, 2, 1, long), addLearner, nil},
		"a learner, one down":                   {clusterOf(t, 3, 3, long), addLearner, unhealthy},
		"remove one of three that is well":      {clusterOf(t, 3, 3, long, long), remove(1), nil},
		"remove one of three, another down":     {clusterOf(t, 3, 3, long), remove(1), unhealthy},
		"remove the one that is down":           {clusterOf(t, 3, 3, long), remove(2), nil},
		"remove too early":                      {clusterOf(t, 3, 3, short, short), remove(1), unhealthy},
		"remove itself":                         {clusterOf(t, 3, 3, long, long), remove(fakeMember), nil},
		"remove a started one of two":           {clusterOf(t, 2, 1, long), remove(fakeMember), unstarted},
		"remove the one that has never started": {clusterOf(t, 2, 1), remove(1), nil},
		"remove the learner":                    {clusterOf(t, 3, 3), remove(50), nil},
		"promote":                               {clusterOf(t, 3, 3), promote, nil},
		"promote with few started":              {clusterOf(t, 3, 1), promote, unstarted},
	} {
		if err := tt.do(NewService(tt.backend)); err != tt.want {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
		if asked := len(tt.backend.changes) > 0; asked != (tt.want == nil) {
			t.Errorf("%s: proposed: %t", name, asked)
		}
		tt.backend.limits.StrictReconfig = false
		if err := tt.do(NewService(tt.backend)); err != nil {
			t.Errorf("%s, without the check: %v", name, err)
		}
	}
}

// A joining member is listed as a voter, but can't replace the vote of a removed member: the removal would block its
// promotion.
func TestRemovalBesideJoiningMember(t *testing.T) {
	const up, down = 6 * time.Second, 0
	for name, tt := range map[string]struct {
		ages   []time.Duration // of the members 1 (joining), 2 and 3
		remove uint64
		want   error
	}{
		"a running voter, another down": {[]time.Duration{up, up, down}, 2, rpctypes.ErrGRPCUnhealthy},
		"itself, another down":          {[]time.Duration{up, up, down}, fakeMember, rpctypes.ErrGRPCUnhealthy},
		"the voter that is down":        {[]time.Duration{up, up, down}, 3, nil},
		"the joining member":            {[]time.Duration{up, up, down}, 1, nil},
		"a voter, all running":          {[]time.Duration{up, up, up}, 2, nil},
	} {
		b := clusterOf(t, 4, 3, tt.ages...)
		b.joiningPeer = 1
		if _, err := NewService(b).MemberRemove(bg, &pb.MemberRemoveRequest{ID: tt.remove}); err != tt.want {
			t.Errorf("removing %s: %v, want %v", name, err, tt.want)
		}
	}
}

// reconnectingBackend regains its quorum, through a new connection to a peer, while a request waits for that quorum.
type reconnectingBackend struct {
	*fakeBackend
	peer uint64
}

func (b reconnectingBackend) View(ctx context.Context, linearizable bool) (*state.View, error) {
	if linearizable {
		b.connected[b.peer] = time.Millisecond
	}
	return b.fakeBackend.View(ctx, linearizable)
}

// A removal arrives while both peers are away, and then member 1 returns. The quorum now depends on member 1.
func TestRemovalThatWaitsForQuorum(t *testing.T) {
	for id, want := range map[uint64]error{1: rpctypes.ErrGRPCUnhealthy, 2: nil} {
		b := reconnectingBackend{fakeBackend: clusterOf(t, 3, 3), peer: 1}
		if _, err := NewService(b).MemberRemove(bg, &pb.MemberRemoveRequest{ID: id}); err != want {
			t.Errorf("removing %d: %v, want %v", id, err, want)
		}
		if proposed := len(b.changes) > 0; proposed != (want == nil) {
			t.Errorf("removing %d: proposed: %t", id, proposed)
		}
	}
}

// refusingLeader refuses every membership change.
type refusingLeader struct {
	*fakeBackend
	err error
}

func (b refusingLeader) ChangeMember(context.Context, replica.MemberChange) (*state.Result, error) {
	return nil, b.err
}

func TestRemovalOfLastVoter(t *testing.T) {
	for _, refusal := range []error{fmt.Errorf("%w: no voter", raft.ErrBadConfiguration), replica.ErrBadMemberChange} {
		s := NewService(refusingLeader{newFake(t), refusal})
		if _, err := s.MemberRemove(bg, &pb.MemberRemoveRequest{ID: fakeMember}); err != errLastVoter {
			t.Errorf("%v became %v", refusal, err)
		}
	}
}

// Refusals by the leader have etcd's errors; replies have no revision.
func TestMemberChanges(t *testing.T) {
	b := newFake(t)
	s := NewService(b)
	added, err := s.MemberAdd(bg, &pb.MemberAddRequest{PeerURLs: []string{"http://b:1", "http://a:1"}})
	if err != nil || added.Header.Revision != 0 || added.Member.ID != 99 || added.Member.PeerURLs[0] != "http://a:1" {
		t.Errorf("%v, %v", added, err)
	}
	if m := b.changes[0]; m.Op != replica.AddMember || m.ID != 99 || m.Learner {
		t.Errorf("%+v", m)
	}
	if _, err := s.MemberUpdate(bg, &pb.MemberUpdateRequest{ID: 1}); err != rpctypes.ErrGRPCMemberBadURLs {
		t.Errorf("update to no URL: %v", err)
	}
	if _, err := s.MemberRemove(bg, &pb.MemberRemoveRequest{}); err != rpctypes.ErrGRPCMemberNotFound {
		t.Errorf("remove nobody: %v", err)
	}
	for err, want := range map[error]error{
		replica.ErrMemberExists:    rpctypes.ErrGRPCMemberExist,
		replica.ErrMemberNotFound:  rpctypes.ErrGRPCMemberNotFound,
		replica.ErrPeerURLExists:   rpctypes.ErrGRPCPeerURLExist,
		replica.ErrNotLearner:      rpctypes.ErrGRPCMemberNotLearner,
		replica.ErrLearnerNotReady: rpctypes.ErrGRPCLearnerNotReady,
		replica.ErrTooManyLearners: rpctypes.ErrGRPCTooManyLearners,
		replica.ErrMemberRuns:      rpctypes.ErrGRPCUnhealthy,
		raft.ErrNotLeader:          rpctypes.ErrGRPCNotLeader,
		replica.ErrTimeout:         rpctypes.ErrGRPCTimeout,
	} {
		b.fail = err
		if _, got := s.MemberUpdate(bg, &pb.MemberUpdateRequest{ID: 1, PeerURLs: []string{"http://x:1"}}); got != want {
			t.Errorf("%v became %v, want %v", err, got, want)
		}
	}
}
