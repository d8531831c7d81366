// Package embedding tests package server in a program that also imports etcd's server module.
package embedding

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-db/holdfast/server"
	ourelection "github.com/holdfast-db/holdfast/server/api/v3electionpb"
	ourlock "github.com/holdfast-db/holdfast/server/api/v3lockpb"
	_ "github.com/holdfast-db/holdfast/server/proxy/grpcproxy"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func freeURL() string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	return "http://" + l.Addr().String()
}

// start returns the client address of a member that serves.
func start(t *testing.T) string {
	cfg := server.DefaultConfig()
	cfg.DataDir, cfg.Logger, cfg.EnablePprof = t.TempDir(), slog.New(slog.DiscardHandler), true
	cfg.ListenClientURLs, cfg.ListenPeerURLs = freeURL(), freeURL()
	cfg.AdvertiseClientURLs, cfg.InitialAdvertisePeerURLs = cfg.ListenClientURLs, cfg.ListenPeerURLs
	s := must(server.Start(cfg))
	t.Cleanup(func() { _ = s.Stop() })
	select {
	case <-s.Ready():
	case <-time.After(time.Minute):
		t.Fatal("the member doesn't serve")
	}
	return s.ClientAddrs()[0].String()
}

func TestStubsOfEtcd(t *testing.T) {
	conn := must(grpc.NewClient(start(t), grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	lease := must(pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 600})).ID
	held := must(v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l"), Lease: lease}))
	unlocked := must(ourlock.NewLockClient(conn).Unlock(ctx, &ourlock.UnlockRequest{Key: held.Key}))
	if unlocked.Header.Revision != held.Header.Revision+1 {
		t.Errorf("locked at revision %d, unlocked at %d", held.Header.Revision, unlocked.Header.Revision)
	}
	must(v3electionpb.NewElectionClient(conn).Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("e"), Lease: lease, Value: []byte("me")}))
	if leader := must(ourelection.NewElectionClient(conn).Leader(ctx, &ourelection.LeaderRequest{Name: []byte("e")})); string(leader.Kv.Value) != "me" {
		t.Errorf("the leader is %v", leader.Kv)
	}
	ours, etcds := new(ourlock.LockRequest).ProtoReflect().Descriptor(), new(v3lockpb.LockRequest).ProtoReflect().Descriptor()
	if ours.FullName() != etcds.FullName() {
		t.Errorf("the message is named %s, etcd's %s", ours.FullName(), etcds.FullName())
	}
}

func TestHostIsLeftAlone(t *testing.T) {
	const percent, limit = 123, 5 << 30
	defer debug.SetGCPercent(debug.SetGCPercent(percent))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	resp := must(http.Get("http://" + start(t) + "/debug/pprof/heap"))
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("the member's own profile: %s", resp.Status)
	}
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, "/debug/pprof/heap", nil)); pattern != "" {
		t.Errorf("the default mux serves %s", pattern)
	}
	time.Sleep(1500 * time.Millisecond) // serve would have tuned the collector by now
	if p, l := debug.SetGCPercent(percent), debug.SetMemoryLimit(-1); p != percent || l != limit {
		t.Errorf("GOGC is %d and GOMEMLIMIT %d", p, l)
	}
}

func TestGlobalNames(t *testing.T) {
	for tags, want := range map[string]string{
		"":          "github.com/holdfast-db/holdfast/server/api/v3lockpb",
		"with_etcd": "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb",
	} {
		if out, err := exec.Command("go", "run", "-tags="+tags, "./host").CombinedOutput(); err != nil || !strings.HasSuffix(string(out), want) {
			t.Errorf("tags %q: %s (%v), want %s", tags, out, err, want)
		}
	}
}
