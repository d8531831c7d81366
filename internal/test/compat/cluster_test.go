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

// settle is how long a test watches for something that must not happen: two election timeouts.
const settle = 2 * time.Second

// The first two releases predate lineages. An upgrade from any later release is reversible.
var withoutLineages, reversible = proc.Releases[:2], proc.Releases[2:]

// forEachRelease runs a test on a three-member cluster of each released binary.
func forEachRelease(t *testing.T, commits []string, test func(t *testing.T, cluster *proc.Cluster, binary string)) {
	t.Parallel()
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			binary := releasedBinary(t, commit)
			test(t, proc.StartForTest(t, proc.Options{Binary: binary, Members: 3}), binary)
		})
	}
}

func releasedBinary(t *testing.T, commit string) string {
	t.Helper()
	binary, err := proc.Released(t.Context(), commit)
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
		ctx, cancel := context.WithTimeout(t.Context(), settle)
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
func lineageOf(t *testing.T, member *proc.Member) uint64 {
	t.Helper()
	client := pb.NewMaintenanceClient(connect(t, member.ClientURL, "", "").ActiveConnection())
	var header metadata.MD
	eventually(t, func(ctx context.Context) error {
		_, err := client.Status(ctx, &pb.StatusRequest{}, grpc.Header(&header))
		return err
	})
	return api.LineageOf(header)
}

// keepWriting writes numbered keys through all members until the returned function is called,
// which returns the number of acknowledged keys. A failed put is retried on the next member.
func keepWriting(t *testing.T, cluster *proc.Cluster, prefix string) (finish func() int) {
	var clients []*clientv3.Client
	for _, url := range cluster.Endpoints() {
		clients = append(clients, connect(t, url, "", ""))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	acknowledged := 0
	writer.Go(func() {
		for turn := 0; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			attempt, cancel := context.WithTimeout(ctx, settle/4)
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
