package migrate

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// fakeEtcd is a cluster of one member, whose slow requests end when the test says so. test/migration has the
// tests with real servers.
type fakeEtcd struct {
	pb.UnimplementedKVServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
	healthpb.UnimplementedHealthServer
	server   *grpc.Server
	endpoint string
	keys     []string // ascending

	asked, release  chan struct{} // of a hash
	probes, counted atomic.Int64
}

func startFake(t *testing.T, keys ...string) *fakeEtcd {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &fakeEtcd{server: grpc.NewServer(), endpoint: "http://" + listener.Addr().String(), keys: keys, asked: make(chan struct{}), release: make(chan struct{})}
	pb.RegisterKVServer(f.server, f)
	pb.RegisterClusterServer(f.server, f)
	pb.RegisterMaintenanceServer(f.server, f)
	healthpb.RegisterHealthServer(f.server, f)
	go f.server.Serve(listener)
	t.Cleanup(f.server.Stop)
	return f
}

func (f *fakeEtcd) member(t *testing.T, timeout time.Duration) *member {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	t.Cleanup(cancel)
	session, err := new(conn.Flags).OpenWith(ctx, clientv3.Config{Endpoints: []string{f.endpoint}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(session.Close)
	return &member{Session: session, endpoint: f.endpoint, timeout: timeout}
}

func (f *fakeEtcd) Check(context.Context, *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	f.probes.Add(1)
	return &healthpb.HealthCheckResponse{}, nil
}

func (f *fakeEtcd) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Members: []*pb.Member{{ClientURLs: []string{f.endpoint}}}}, nil
}

func (f *fakeEtcd) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{}}, nil
}

func (f *fakeEtcd) Alarm(context.Context, *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	return &pb.AlarmResponse{}, nil
}

func (f *fakeEtcd) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	err := stream.Send(&pb.SnapshotResponse{Blob: []byte("secrets")})
	<-stream.Context().Done()
	return err
}

func (f *fakeEtcd) HashKV(ctx context.Context, _ *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	close(f.asked)
	select {
	case <-f.release:
	case <-ctx.Done():
	}
	return &pb.HashKVResponse{}, ctx.Err()
}

// Range counts all keys in the range, as etcd does.
func (f *fakeEtcd) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	first, _ := slices.BinarySearch(f.keys, string(r.Key))
	end, _ := slices.BinarySearch(f.keys, string(r.RangeEnd))
	if string(r.RangeEnd) == "\x00" {
		end = len(f.keys)
	}
	f.counted.Add(int64(end - first))
	response := &pb.RangeResponse{More: end-first > int(r.Limit)}
	for _, key := range f.keys[first:min(end, first+int(r.Limit))] {
		response.Kvs = append(response.Kvs, &mvccpb.KeyValue{Key: []byte(key)})
	}
	return response, nil
}

func TestHashWaitsOnlyForLiveMember(t *testing.T) {
	const timeout = 3 * time.Second
	for _, dies := range []bool{false, true} {
		t.Run(fmt.Sprint("dies=", dies), func(t *testing.T) {
			t.Parallel()
			f := startFake(t)
			m := f.member(t, timeout)
			done := make(chan error, 1)
			go func() {
				_, err := m.hash(0)
				done <- err
			}()
			<-f.asked
			poll.Until(t, "a hash that outlasts the timeout", func() bool { return f.probes.Load() > int64(timeout/retryPause) })
			if dies {
				f.server.Stop()
			} else {
				close(f.release)
			}
			err := <-done
			if (err != nil) != dies || dies && !strings.Contains(err.Error(), "no response within 3s") {
				t.Errorf("the hash ends with the error %v", err)
			}
		})
	}
}

func TestDigestCountsEachKeyOnce(t *testing.T) {
	var keys []string
	var ends [][]byte
	for i := range 5*keysPerPage + 1 {
		keys = append(keys, fmt.Sprintf("%05d", i))
		if i > 0 && i%keysPerPage == 0 {
			ends = append(ends, []byte(keys[i]))
		}
	}
	f := startFake(t, keys...)
	m := f.member(t, poll.Limit)
	want, err := m.keysDigest(1, ends)
	if err != nil || f.counted.Load() != int64(len(keys)) {
		t.Fatalf("etcd has counted %d keys for a digest of %d keys; error %v", f.counted.Load(), len(keys), err)
	}
	for _, other := range [][][]byte{nil, ends[2:3], {[]byte("!"), []byte("z")}} {
		if got, err := m.keysDigest(1, other); got != want {
			t.Errorf("the pages %q change the digest; error %v", other, err)
		}
	}
}

func runStep(args ...string) error {
	cmd := NewCommand()
	cmd.SetArgs(args)
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	return cmd.Execute()
}

func databasesIn(dir string) []string {
	names, _ := filepath.Glob(filepath.Join(dir, "*.db*"))
	return names
}

func TestDeathDuringAStepNamesTheFlag(t *testing.T) {
	f, dir := startFake(t), t.TempDir()
	done := make(chan error, 1)
	go func() {
		done <- runStep("prepare", dir, "--endpoints="+f.endpoint, fmt.Sprint("--timeout=", poll.Limit))
	}()
	poll.Until(t, "the trial's file", func() bool { return len(databasesIn(dir)) > 0 })
	f.server.Stop()
	if err := <-done; cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(err.Error(), "--allow-missing-members") {
		t.Errorf("prepare ends with %v", err)
	}
}

func TestInterruptedStepLeavesNoCopy(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a process can't send itself a signal")
	}
	dir, endpoints := t.TempDir(), "--endpoints="+startFake(t).endpoint
	done := make(chan error, 1)
	go func() { done <- runStep("prepare", dir, endpoints, fmt.Sprint("--timeout=", poll.Limit)) }()
	poll.Until(t, "the trial's file", func() bool { return len(databasesIn(dir)) > 0 })
	self, _ := os.FindProcess(os.Getpid())
	if err := self.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := <-done; cli.ExitCode(err) != cli.ExitNo || !strings.Contains(err.Error(), "was not fenced") || len(databasesIn(dir)) > 0 {
		t.Errorf("prepare ends with %v, and leaves %q", err, databasesIn(dir))
	}

	for _, name := range []string{"migration-trial.db", "migration-trial.db.part", "snapshot.db.part"} { // as after SIGKILL
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := runStep("abort", dir, endpoints); err == nil || !strings.Contains(err.Error(), "holds no migration") || len(databasesIn(dir)) > 0 {
		t.Errorf("abort ends with %v, and leaves %q", err, databasesIn(dir))
	}
}
