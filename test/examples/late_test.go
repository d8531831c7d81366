package examples

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// lateCommit forwards requests to a cluster, except that the first transaction times out and commits later.
type lateCommit struct {
	pb.UnimplementedKVServer
	cluster pb.KVClient

	mu    sync.Mutex
	first *pb.TxnRequest
	left  int // the requests to serve between the timeout and the commit
}

func (l *lateCommit) Range(ctx context.Context, request *pb.RangeRequest) (*pb.RangeResponse, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.commitIfDue(ctx); err != nil {
		return nil, err
	}
	return l.cluster.Range(ctx, request)
}

func (l *lateCommit) Txn(ctx context.Context, request *pb.TxnRequest) (*pb.TxnResponse, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.first == nil {
		l.first = request
		return nil, rpctypes.ErrGRPCTimeout
	}
	if err := l.commitIfDue(ctx); err != nil {
		return nil, err
	}
	return l.cluster.Txn(ctx, request)
}

func (l *lateCommit) commitIfDue(ctx context.Context) (err error) {
	if l.first == nil {
		return nil
	}
	if l.left--; l.left == -1 {
		_, err = l.cluster.Txn(ctx, l.first)
	}
	return err
}

// TestGoConfigWritesOnce lets an attempt with an unknown outcome commit between any two requests of the next attempt.
func TestGoConfigWritesOnce(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	for between := range 3 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		pb.RegisterKVServer(server, &lateCommit{cluster: pb.NewKVClient(c.ActiveConnection()), left: between})
		go server.Serve(listener)
		t.Cleanup(server.Stop)

		name := fmt.Sprint("late", between)
		out := launch(t, exec.Command(filepath.Join(built, "config"), "set", "--endpoints="+listener.Addr().String(), name, "value")).succeed()
		if versions := c.get(t, "config-history/"+name+"/").Count; versions != 1 || out != name+" is at version 1\n" {
			t.Errorf("a commit after %d requests left %d versions: %s", between, versions, out)
		}
	}
}
