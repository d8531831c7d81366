package differential

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
)

// waitTime is how long a step waits to find out that there is no answer.
const waitTime = 200 * time.Millisecond

// Waiting is a request for a lock or an election that another lease holds. It gets no answer, and after the client
// gives up, its key leaves the queue.
type Waiting struct {
	Call  Call
	Queue []byte // the key by which the request waits
}

func (s Waiting) String() string { return fmt.Sprintf("waiting: %s", s.Call) }

func (s Waiting) do(ctx context.Context, t *target) outcome {
	waiting, giveUp := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		if s.awaitKeys(waiting, t, 1) { // a request that ends earlier may change nothing
			time.Sleep(waitTime)
			giveUp()
		}
	})
	o := t.call(waiting, s.Call)
	giveUp()
	watcher.Wait()
	if o.err != nil && s.awaitKeys(ctx, t, 0) {
		return o
	}
	return outcome{text: fmt.Sprintf("%v; and %q stays in the queue", o, s.Queue)}
}

// awaitKeys reports whether the request's key comes to exist (count 1) or to be absent (count 0) within stepTimeout.
func (s Waiting) awaitKeys(ctx context.Context, t *target, count int64) bool {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for ; ; time.Sleep(5 * time.Millisecond) {
		r, err := pb.NewKVClient(t.conn).Range(ctx, &pb.RangeRequest{Key: s.Queue, CountOnly: true})
		if err != nil || r.Count == count {
			return err == nil
		}
	}
}

// Observe reads the first response of a stream about an election.
type Observe struct {
	Request *v3electionpb.LeaderRequest
	Vacant  bool // the election has no leader, so the step waits only for waitTime
}

func (s Observe) String() string { return "Observe " + show(s.Request) }

func (s Observe) do(ctx context.Context, t *target) outcome {
	limit := stepTimeout
	if s.Vacant {
		limit = waitTime
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stream, err := v3electionpb.NewElectionClient(t.conn).Observe(ctx, s.Request)
	if err != nil {
		return outcome{err: err}
	}
	r, err := stream.Recv()
	if err != nil {
		return outcome{err: err}
	}
	return outcome{message: r}
}

// HealthWatch reads the first response of a stream about a service's health.
type HealthWatch struct{ Service string }

func (s HealthWatch) String() string { return "Health.Watch " + s.Service }

func (s HealthWatch) do(ctx context.Context, t *target) outcome {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	stream, err := grpc_health_v1.NewHealthClient(t.conn).Watch(ctx, &grpc_health_v1.HealthCheckRequest{Service: s.Service})
	if err != nil {
		return outcome{err: err}
	}
	r, err := stream.Recv()
	if err != nil {
		return outcome{err: err}
	}
	return outcome{message: r}
}

// Snapshot downloads a snapshot. The files of the two servers differ, but what a client checks must be the same: pieces
// of at most 32 KiB, each with the number of bytes that remain, and at the end the SHA-256 of all bytes, behind a
// multiple of 512 bytes.
type Snapshot struct{}

func (Snapshot) String() string { return "Snapshot" }

func (Snapshot) do(ctx context.Context, t *target) outcome {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	stream, err := pb.NewMaintenanceClient(t.conn).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return outcome{err: err}
	}
	var all []byte
	var remaining, longest int
	versions := map[string]bool{}
	exact := true
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return outcome{err: err}
		}
		versions[r.Version] = true
		if n := int(r.RemainingBytes); remaining > 0 && n != 0 && n != remaining-len(r.Blob) {
			exact = false
		}
		all, remaining, longest = append(all, r.Blob...), int(r.RemainingBytes), max(longest, len(r.Blob))
	}
	size := len(all) - sha256.Size
	if size < 0 {
		return outcome{err: status.Error(codes.DataLoss, "no trailer")}
	}
	sum := sha256.Sum256(all[:size])
	return outcome{text: fmt.Sprintf("versions %v, multiple of 512 %t, sum right %t, remaining exact %t, pieces that any client takes %t",
		versions, size%512 == 0, bytes.Equal(sum[:], all[size:]), exact, longest <= 1<<20)}
}
