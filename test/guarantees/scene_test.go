package guarantees

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// The users are named for what scene.change does to them. All but promoted begin as administrators.
const (
	root     = "root"
	deleted  = "deleted"
	rekeyed  = "rekeyed" // gets a new password
	demoted  = "demoted"
	promoted = "promoted"

	password = "old password"
	newRole  = "new role"
	election = "election"
)

const (
	keptLease = 1 + iota
	revokedLease
	lockLease
	missingID // of no lease and no member

	compacted = 2    // a revision
	hour      = 3600 // seconds
)

var (
	users              = []string{root, deleted, rekeyed, demoted, promoted}
	key, candidate     = []byte("key"), []byte(election + "/1")
	oldValue, newValue = []byte("old value"), []byte("new value")
)

// scene is a cluster with the data and users that the table's calls name.
type scene struct {
	t        *testing.T
	cluster  *servertest.Cluster
	conns    []*grpc.ClientConn
	peerURL  string            // of a member
	tokens   map[string]string // by user
	changeAt int64             // the revision that completes the change; 0 before the change
	names    atomic.Int64      // of locks and elections
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t, tokens: map[string]string{}}
	s.cluster = servertest.Start(t, 3, func(c *server.Config) {
		c.ElectionMS, c.AuthTokenTTL, c.StrictReconfigCheck = 3000, hour, false
	})
	s.peerURL = s.cluster.Config(0).InitialAdvertisePeerURLs
	for i := range 3 {
		conn, err := grpc.NewClient(s.cluster.Addr(i), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		s.conns = append(s.conns, conn)
	}
	at := s.cluster.Leader()
	s.addData(at)
	s.addUsers(at)
	return s
}

func (s *scene) addData(at int) {
	for _, id := range []int64{keptLease, revokedLease, lockLease} {
		s.do(at, pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{ID: id, TTL: hour})
	}
	s.do(at, pb.KV_Put_FullMethodName, &pb.PutRequest{Key: key, Value: oldValue})
	s.do(at, pb.KV_Put_FullMethodName, &pb.PutRequest{Key: candidate, Value: oldValue, Lease: keptLease})
	s.do(at, pb.KV_Compact_FullMethodName, &pb.CompactionRequest{Revision: compacted})
}

func (s *scene) addUsers(at int) {
	s.do(at, pb.Auth_RoleAdd_FullMethodName, &pb.AuthRoleAddRequest{Name: root})
	for _, user := range users {
		s.do(at, pb.Auth_UserAdd_FullMethodName, &pb.AuthUserAddRequest{Name: user, Password: password})
		if user != promoted {
			s.do(at, pb.Auth_UserGrantRole_FullMethodName, &pb.AuthUserGrantRoleRequest{User: user, Role: root})
		}
	}
	s.do(at, pb.Auth_AuthEnable_FullMethodName, &pb.AuthEnableRequest{})
	for _, user := range users {
		login := reads(&pb.AuthenticateRequest{Name: user, Password: password}, func(r *pb.AuthenticateResponse) any { return r.Token })
		s.tokens[user] = s.ask(at, user, row{method: pb.Auth_Authenticate_FullMethodName, probe: login})
	}
}

// change changes everything that the table's calls read.
func (s *scene) change(at int) {
	s.do(at, pb.Auth_UserDelete_FullMethodName, &pb.AuthUserDeleteRequest{Name: deleted})
	s.do(at, pb.Auth_UserChangePassword_FullMethodName, &pb.AuthUserChangePasswordRequest{Name: rekeyed, Password: "new password"})
	s.do(at, pb.Auth_UserRevokeRole_FullMethodName, &pb.AuthUserRevokeRoleRequest{Name: demoted, Role: root})
	s.do(at, pb.Auth_UserGrantRole_FullMethodName, &pb.AuthUserGrantRoleRequest{User: promoted, Role: root})
	s.do(at, pb.Auth_RoleAdd_FullMethodName, &pb.AuthRoleAddRequest{Name: newRole})
	s.do(at, pb.Cluster_MemberAdd_FullMethodName, &pb.MemberAddRequest{PeerURLs: []string{"http://" + proc.UnusedAddress(s.t)}, IsLearner: true})
	s.do(at, pb.Lease_LeaseRevoke_FullMethodName, &pb.LeaseRevokeRequest{ID: revokedLease})
	s.do(at, pb.KV_Put_FullMethodName, &pb.PutRequest{Key: candidate, Value: newValue, Lease: keptLease})
	s.do(at, pb.KV_Put_FullMethodName, &pb.PutRequest{Key: []byte("second key"), Lease: keptLease})
	put := reads(&pb.PutRequest{Key: key, Value: newValue}, func(r *pb.PutResponse) any { return r.Header.Revision })
	answer := s.ask(at, root, row{method: pb.KV_Put_FullMethodName, probe: put})
	if _, err := fmt.Sscan(answer, &s.changeAt); err != nil {
		s.t.Fatalf("the last put: %s", answer)
	}
}

// age says whether a revision includes the change. The calls themselves write, so revisions can't be compared directly.
func (s *scene) age(revision int64) string {
	if s.changeAt == 0 || revision < s.changeAt {
		return "old revision"
	}
	return "new revision"
}

// do makes a call as root. A repeated call may fail, because an attempt that got no answer may have taken effect.
func (s *scene) do(at int, method string, request proto.Message) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), poll.Limit)
	defer cancel()
	r := row{method: method, probe: sends(request)}
	answer := s.try(ctx, at, root, r)
	if answer == unanswered && s.ask(at, root, r) != unanswered {
		return
	}
	if answer != served {
		s.t.Fatalf("%s: %s", method, answer)
	}
}

// An answer is one of these texts, the result of probe.read, or the text of another error.
const (
	unanswered = "no answer"
	denied     = "denied"
	served     = "served"
)

// ask repeats a call until the call gets an answer, for at most poll.Limit.
func (s *scene) ask(at int, user string, r row) string {
	ctx, cancel := context.WithTimeout(s.t.Context(), poll.Limit)
	defer cancel()
	for {
		answer := s.try(ctx, at, user, r)
		if answer != unanswered || ctx.Err() != nil {
			return answer
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// try makes a call once, and returns the answer.
func (s *scene) try(ctx context.Context, at int, user string, r row) string {
	if token := s.tokens[user]; token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
	}
	response, err := firstResponse(ctx, s.conns[at], r.method, s.withUnusedName(r.request))
	switch status.Code(err) {
	case codes.OK:
		if r.read == nil {
			return served
		}
		return classify(r.read(response))
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.ResourceExhausted:
		return unanswered
	}
	return classify(status.Convert(err).Message())
}

// classify goes by the text, because watches, locks and elections don't report the code of an error.
func classify(text string) string {
	has := func(err error) bool { return strings.Contains(text, err.Error()) }
	switch {
	case has(rpctypes.ErrTimeout), has(rpctypes.ErrLeaderChanged), has(rpctypes.ErrNoLeader), has(context.Canceled), has(context.DeadlineExceeded):
		return unanswered
	case has(rpctypes.ErrPermissionDenied), has(rpctypes.ErrInvalidAuthToken):
		return denied
	case has(rpctypes.ErrNotLeader), has(rpctypes.ErrBadLeaderTransferee): // MoveLeader, at a follower and at the leader
		return served
	}
	return text
}

// withUnusedName gives each Lock and Campaign its own name, so that no call waits for another.
func (s *scene) withUnusedName(request proto.Message) proto.Message {
	name := fmt.Appendf(nil, "queue%d", s.names.Add(1))
	switch r := request.(type) {
	case *v3lockpb.LockRequest:
		return &v3lockpb.LockRequest{Name: name, Lease: r.Lease}
	case *v3electionpb.CampaignRequest:
		return &v3electionpb.CampaignRequest{Name: name, Lease: r.Lease}
	}
	return request
}

// firstResponse sends one request to a method of any kind, and returns the first response, encoded.
func firstResponse(ctx context.Context, conn *grpc.ClientConn, method string, request proto.Message) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	info := methods()[method]
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: info.IsClientStream, ServerStreams: info.IsServerStream}, method)
	if err != nil {
		return nil, err
	}
	_ = stream.SendMsg(request) // RecvMsg returns the reason of a failure
	var response emptypb.Empty
	err = stream.RecvMsg(&response)
	return response.ProtoReflect().GetUnknown(), err
}
