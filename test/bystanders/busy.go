package bystanders

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// busyArgument makes "trials bystanders" the busy client. That process reads a plan, prepares, and writes true. It then
// reads true, runs the activity, and writes a busyResult. All messages are JSON.
const busyArgument = "busy-client"

const sharedClient = "same connection"

// plan is the task of the busy client.
type plan struct {
	Activity  int // index of activities
	Endpoints []string
	Password  string // of root; "" without authentication
	Duration  time.Duration
}

type busyResult struct {
	Longest   time.Duration `json:"longest_command_ns"`
	Unit      string        `json:"unit,omitempty"` // "" if the activity has no throughput
	PerSecond float64       `json:"per_second"`
	failures
	Shared experience `json:"shared"` // of the modest client on the busy client's connection
}

type busyClient struct {
	*clientv3.Client
	ctx    context.Context // during the load, ends with the load
	done   atomic.Int64    // in the activity's unit
	mu     sync.Mutex      // guards result.failures
	result busyResult
	leases []clientv3.LeaseID // one for each caller that renews
}

func runBusyClient(in io.Reader, out io.Writer) error {
	var p plan
	commands, reports := json.NewDecoder(in), json.NewEncoder(out)
	if err := commands.Decode(&p); err != nil {
		return err
	}
	a := activities[p.Activity]
	config := clientv3.Config{Endpoints: p.Endpoints, Logger: zap.NewNop(), DialOptions: a.dial}
	if p.Password != "" {
		config.Username, config.Password = "root", p.Password
	}
	c, err := clientv3.New(config)
	if err != nil {
		return err
	}
	b, modest := &busyClient{Client: c, ctx: c.Ctx(), result: busyResult{Unit: a.unit}}, newModestClient(c, sharedClient)
	if err := b.prepare(a); err != nil {
		return fmt.Errorf("prepare: %w", err)
	}
	if err := cmp.Or(reports.Encode(true), commands.Decode(new(bool)), modest.grant()); err != nil {
		return err
	}
	b.run(a, modest, p.Duration)
	return reports.Encode(b.result)
}

func (b *busyClient) prepare(a activity) (err error) {
	if a.prepare != nil {
		err = a.prepare(b)
	}
	if err == nil && a.replicated {
		b.result.Longest, err = medianTime(3, func() error { return a.call(b, 0) })
	}
	return err
}

// run repeats the activity's call in each caller for a duration, beside a modest client.
func (b *busyClient) run(a activity, modest *modestClient, duration time.Duration) {
	ctx, cancel := context.WithCancel(b.Ctx()) // a deadline would reach the servers
	b.ctx = ctx
	b.done.Store(0)
	var group sync.WaitGroup
	group.Go(func() { b.result.Shared = modest.observe(duration) })
	group.Go(func() {
		if a.first != nil {
			b.note(a.first(b))
		}
		for caller := range a.callers {
			group.Go(func() {
				for ctx.Err() == nil {
					b.note(a.call(b, caller))
				}
			})
		}
	})
	began := time.Now()
	time.Sleep(duration)
	b.result.PerSecond = float64(b.done.Load()) / time.Since(began).Seconds()
	cancel()
	group.Wait()
}

// note records an error during the load, and backs off.
func (b *busyClient) note(err error) {
	if err != nil && b.ctx.Err() == nil {
		b.mu.Lock()
		b.result.note(err)
		b.mu.Unlock()
		ctxtime.Sleep(b.ctx, 50*time.Millisecond)
	}
}

// count adds a successful request to the throughput.
func (b *busyClient) count(_ any, err error) error {
	if err == nil {
		b.done.Add(1)
	}
	return err
}

// countEvents adds a watch's events to the throughput, until the watch ends or has delivered limit events.
func (b *busyClient) countEvents(watch clientv3.WatchChan, limit int) error {
	for response := range watch {
		b.done.Add(int64(len(response.Events)))
		if limit -= len(response.Events); limit <= 0 || response.Err() != nil {
			return response.Err()
		}
	}
	return nil
}

// each calls f for every number below n, in several goroutines. A goroutine stops at its first error.
func each(n, goroutines int, f func(int) error) error {
	errs := make([]error, goroutines)
	var group sync.WaitGroup
	for g := range goroutines {
		group.Go(func() {
			for i := g; i < n && errs[g] == nil; i += goroutines {
				errs[g] = f(i)
			}
		})
	}
	group.Wait()
	return cmp.Or(errs...)
}

// slowLink delivers the values of watch events at 20 MB/s, so that a watch's backlog stays at the server.
var slowLink = []grpc.DialOption{grpc.WithInitialWindowSize(1 << 20), grpc.WithChainStreamInterceptor(
	func(ctx context.Context, d *grpc.StreamDesc, c *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := open(ctx, d, c, method, o...)
		return slowStream{stream}, err
	})}

type slowStream struct{ grpc.ClientStream }

func (s slowStream) RecvMsg(message any) error {
	err, bytes := s.ClientStream.RecvMsg(message), 0
	if response, ok := message.(*pb.WatchResponse); ok {
		for _, e := range response.Events {
			bytes += len(e.Kv.Value)
		}
	}
	time.Sleep(time.Duration(bytes) * time.Second / 20e6)
	return err
}
