package compat

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/api"
)

// attemptLimit bounds one attempt of a request: two election timeouts.
const attemptLimit = 2 * time.Second

// startReleasedCluster starts three members of the last release.
func startReleasedCluster(t *testing.T) *proc.Cluster {
	t.Helper()
	return proc.StartForTest(t, proc.Options{Binary: releasedBinary(t), Members: 3})
}

func releasedBinary(t *testing.T) string {
	t.Helper()
	binary, err := proc.Released(t.Context(), proc.Releases[0])
	if errors.Is(err, proc.ErrNoCommit) {
		t.Skip(err)
	}
	must(t, err)
	return binary
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually retries until try succeeds.
func eventually(t *testing.T, try func(context.Context) error) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), attemptLimit)
		defer cancel()
		return try(ctx)
	})
}

func restartWith(t *testing.T, member *proc.Member, binary string) {
	t.Helper()
	stop(t, member)
	member.SetBinary(binary)
	start(t, member)
}

// lineageOf returns the lineage that a member reports, or 0.
func lineageOf(t *testing.T, member *proc.Member, user string) uint64 {
	t.Helper()
	client := pb.NewMaintenanceClient(connect(t, member.ClientURL, user, passwords[user]).ActiveConnection())
	var header metadata.MD
	eventually(t, func(ctx context.Context) error {
		_, err := client.Status(ctx, &pb.StatusRequest{}, grpc.Header(&header))
		return err
	})
	return api.LineageOf(header)
}

// connectAll returns a client of each member.
func connectAll(t *testing.T, cluster *proc.Cluster) (clients []*clientv3.Client) {
	for _, url := range cluster.Endpoints() {
		clients = append(clients, connect(t, url, "", ""))
	}
	return clients
}

// keepWriting writes numbered keys through all members until the returned function is called,
// which returns the number of acknowledged keys. A failed put is retried on the next member.
func keepWriting(t *testing.T, cluster *proc.Cluster, prefix string) (finish func() int) {
	clients := connectAll(t, cluster)
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	acknowledged := 0
	writer.Go(func() {
		for turn := 0; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			attempt, cancel := context.WithTimeout(ctx, attemptLimit/4)
			if _, err := clients[turn%len(clients)].Put(attempt, numberedKey(prefix, acknowledged), "v"); err == nil {
				acknowledged++
			} else {
				turn++
			}
			cancel()
		}
	})
	return func() int {
		cancel()
		writer.Wait()
		return acknowledged
	}
}

func numberedKey(prefix string, n int) string { return fmt.Sprintf("%s/%06d", prefix, n) }

// countKeys returns how many of the first n numbered keys a linearizable read finds.
func countKeys(t *testing.T, member *proc.Member, prefix string, n int) (found int) {
	t.Helper()
	client := connect(t, member.ClientURL, "", "")
	eventually(t, func(ctx context.Context) error {
		r, err := client.Get(ctx, numberedKey(prefix, 0), clientv3.WithRange(numberedKey(prefix, n)), clientv3.WithCountOnly())
		if err == nil {
			found = int(r.Count)
		}
		return err
	})
	return found
}
