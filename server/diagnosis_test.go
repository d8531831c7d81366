package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
)

// awaitTop waits until a member's report of its clients satisfies a condition.
func awaitTop(t *testing.T, s *Server, holds func(*diagnosis.Top) bool) (top *diagnosis.Top) {
	t.Helper()
	poll.Within(t, poll.Limit, func() (err error) {
		q := &diagnosis.TopRequest{Interval: 20 * time.Millisecond, By: "client", Limit: 10}
		if top, err = s.member.Activity().Top(t.Context(), q, func() int64 { return s.member.Head().Revision }); err == nil && !holds(top) {
			err = fmt.Errorf("top shows %+v", top)
		}
		return err
	})
	return top
}

func everyRequestIsSlow(cfg *Config) { cfg.WarningUnary = time.Nanosecond }

func TestScriptThatReconnectsIsOneClient(t *testing.T) {
	c := newCluster(t, 1)
	putKeys(t, c, 20, 1000)
	for range 5 {
		request, _ := http.NewRequest("POST", c.configs[0].ListenClientURLs+"/v3/kv/range", strings.NewReader(`{"key":"AA==","range_end":"AA=="}`))
		request.Close, request.Header["User-Agent"] = true, []string{"script"}
		response, err := http.DefaultClient.Do(request)
		succeeds(t)(response, err)
		succeeds(t)(io.Copy(io.Discard, response.Body))
		response.Body.Close()
	}
	awaitTop(t, c.members[0], func(top *diagnosis.Top) bool {
		return slices.ContainsFunc(top.Clients, func(c diagnosis.Client) bool {
			got := fmt.Sprint(c.Library, c.Connections, c.Total.Connects, c.Total.Requests, int(c.Total.BytesOut/20_000))
			return got == fmt.Sprint("script", 0, 5, 5, 5)
		})
	})
}

func TestTopShowsLagOfStalledWatch(t *testing.T) {
	c := newCluster(t, 1)
	putKeys(t, c, 30, 500_000)
	stream := pullWatch(t, c)
	lags := func(want bool) func(*diagnosis.Top) bool {
		return func(top *diagnosis.Top) bool { return top.Clients[0].Watchers == 1 && top.Clients[0].Lag > 0 == want }
	}
	awaitTop(t, c.members[0], lags(true))
	receivePuts(t, stream, 30)
	awaitTop(t, c.members[0], lags(false))
}

// The member waits for the reader until the stall limit. That time must not look like the member's latency.
func TestSlowReaderIsReportedApart(t *testing.T) {
	c := newCluster(t, 1, shortStallLimit, everyRequestIsSlow, func(cfg *Config) { cfg.RPCServer = settings.RPCServerOwn })
	putKeys(t, c, 12, 500_000)
	stalledClient(t, c, 0).calls(1, pb.KV_Range_FullMethodName, allKeys)
	list := awaitTop(t, c.members[0], func(top *diagnosis.Top) bool { return top.Slow[0].Method == "Range" }).Slow[0]
	if list.Reader < c.configs[0].Seams.WriteStall/2 {
		t.Errorf("the wait for the reader is missing from %+v", list.Times)
	}
	var latency float64
	for _, m := range gather(t, c.members[0])["grpc_server_handling_seconds"].Metric {
		if m.Label[0].GetValue() == "Range" {
			latency = m.Histogram.GetSampleSum()
		}
	}
	if latency != list.Spent().Seconds() {
		t.Errorf("the metric has %v s for %+v", latency, list.Times)
	}
}

func TestRequestsWithoutQuorumBlameTheQuorum(t *testing.T) {
	c := newCluster(t, 2)
	client := c.client(0)
	succeeds(t)(client.Put(within(t, poll.Limit), "k", ""))
	c.halt(1)
	c.await("the loss of the leader", func() bool { return !c.members[0].member.Head().HasLeader })
	for method, op := range map[string]clientv3.Op{"Put": clientv3.OpPut("k", ""), "Range": clientv3.OpGet("k")} {
		awaitTop(t, c.members[0], func(top *diagnosis.Top) bool {
			if slices.ContainsFunc(top.Failed, func(r diagnosis.Request) bool { return r.Method == method && r.Quorum > r.Spent()/2 }) {
				return true
			}
			ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
			defer cancel()
			t.Log(client.Do(ctx, op))
			return false
		})
	}
}

func TestRepeatedFailureIsLoggedOnce(t *testing.T) {
	c, logs := newLoggingCluster(t, 1)
	client := c.client()
	for range 100 {
		if _, err := client.Put(within(t, poll.Limit), "orphan", "v", clientv3.WithLease(7)); err == nil {
			t.Fatal("a put with an unknown lease succeeded")
		}
	}
	awaitLog(t, logs[0], "request failed", "lease not found", "orphan", `"library":"grpc-go`)
	if lines := strings.Count(logs[0].String(), "request failed"); lines > 2 { // a second line is due after a minute
		t.Errorf("%d lines", lines)
	}
	awaitTop(t, c.members[0], func(top *diagnosis.Top) bool { return top.Failed[0].Count == 100 })
}

// The poller sends more requests and bytes than the writer, but the writer's events cost more than both.
func TestTopChargesEventsToTheirKey(t *testing.T) {
	const watchers = 100
	c := newCluster(t, 1)
	client := c.client()
	for range watchers {
		<-client.Watch(t.Context(), "flapping", clientv3.WithCreatedNotify())
	}
	ctx, cancel := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	load.Go(func() {
		for ctx.Err() == nil { // a failed request only delays the result
			_, _ = client.Put(ctx, "flapping", "value")
			_, _ = client.Get(ctx, "config")
			_, _ = client.Get(ctx, "config")
		}
	})
	awaitTop(t, c.members[0], func(top *diagnosis.Top) bool {
		puts := slices.IndexFunc(top.Keys, func(k diagnosis.BusyKey) bool { return k.Method == "Put" })
		if puts < 0 {
			return false
		}
		first, perPut := top.Keys[0], top.Keys[0].Requests/top.Keys[puts].Requests
		return first.Text == "flapping" && first.Method == diagnosis.WatchEvent && first.Client.Host == "127.0.0.1" && perPut > watchers/2 && perPut < 2*watchers
	})
}
