package status

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// readingMember has a leader. Its linearizable reads have fixed results.
type readingMember struct {
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedClusterServer
	reports, learner bool
	rpc              error
	probe            int // HTTP status
}

func (m *readingMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: 7, MemberId: 1}, Leader: 2, RaftTerm: 3, IsLearner: m.learner}, nil
}

func (m *readingMember) MemberList(_ context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	switch {
	case m.learner:
		return nil, rpctypes.ErrGRPCNotSupportedForLearner
	case r.Linearizable && m.rpc != nil:
		return nil, m.rpc
	}
	return &pb.MemberListResponse{}, nil
}

func (m *readingMember) start(t *testing.T) (url string) {
	rpcs := grpc.NewServer()
	pb.RegisterMaintenanceServer(rpcs, m)
	pb.RegisterClusterServer(rpcs, m)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc"):
			rpcs.ServeHTTP(w, r)
		case r.URL.Path == reason.ReportPath && m.reports:
			_ = json.NewEncoder(w).Encode(reason.Report{Name: "n1", Member: "1", Leader: "2", Serving: true})
		case r.URL.Path == "/readyz/linearizable_read":
			http.Error(w, "[-]linearizable_read failed: etcdserver: request timed out", m.probe)
		default:
			http.NotFound(w, r)
		}
	}))
	s.Config.Protocols = &http.Protocols{}
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}

func TestStatusNeedsLinearizableRead(t *testing.T) {
	const passes, fails, absent = http.StatusOK, http.StatusServiceUnavailable, http.StatusNotFound
	for name, c := range map[string]struct {
		member  *readingMember
		stalled bool
	}{
		"Holdfast":               {&readingMember{reports: true, probe: passes}, false},
		"Holdfast, stalled":      {&readingMember{reports: true, probe: fails}, true},
		"etcd":                   {&readingMember{probe: absent}, false},
		"etcd, stalled":          {&readingMember{rpc: rpctypes.ErrGRPCTimeout, probe: absent}, true},
		"no permission":          {&readingMember{rpc: rpctypes.ErrGRPCPermissionDenied, probe: passes}, false},
		"no permission, stalled": {&readingMember{rpc: rpctypes.ErrGRPCPermissionDenied, probe: fails}, true},
		"learner, stalled":       {&readingMember{learner: true, probe: fails}, true},
		"learner without probes": {&readingMember{learner: true, probe: absent}, false},
	} {
		t.Run(name, func(t *testing.T) {
			command := "status --endpoints " + c.member.start(t)
			if c.stalled {
				expectRun(t, command, cli.ExitUnavailable, "is unhealthy: a linearizable read fails", "request timed out", "1 of 1 members can't serve")
			} else {
				expectRun(t, command, 0, " ok ")
			}
		})
	}
}
