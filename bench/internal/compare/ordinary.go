package compare

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/fsync"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The rows in this file measure an application's view: they use etcd's Go client (clientv3), as etcd's benchmark tool
// does, with all members as endpoints.

const (
	ordinary    topic = "The ordinary case: etcd's Go client, spread over three members"
	slowDisks   topic = "The same client, with 2 ms added to every sync"
	unevenDisks topic = "The same client, with 100 ms added to one sync in five"
)

var (
	// slowSync is the delay of slowDisks, which is typical of network storage.
	slowSync = proc.SyncDelay{Delay: 2 * time.Millisecond, Period: 1}
	// unevenSync is the delay of unevenDisks, as on a shared or throttled volume.
	unevenSync = proc.SyncDelay{Delay: 100 * time.Millisecond, Period: 5}
)

var (
	allMembers  = &stage{name: "three members for etcd's Go client", programs: servers, members: 3, within: 3 * time.Minute}
	slowSyncs   = &stage{name: "three members with slow syncs", programs: servers, members: 3, within: 5 * time.Minute, syncDelay: slowSync}
	unevenSyncs = &stage{name: "three members with uneven syncs", programs: servers, members: 3, within: 6 * time.Minute, syncDelay: unevenSync}
)

// These rows also appear in README.md.
const (
	ordinaryPutRow = "put, 1000 Go clients"
	ordinaryGetRow = "linearizable get, 1000 Go clients"
	slowPutRow     = "put with slow syncs, 1000 Go clients"
	lostMachineRow = "loss of the leader's machine to the next put"
)

var ordinaryRows = []row{
	{45, ordinary, ordinaryPutRow, allMembers, 3, []figure{{throughput, atLeast(2)}, {metric: p50}, {cpuPerRequest, atMost(0.2)}},
		spreadTool(60_000, 1000, smallPuts("put")...)},
	{45, ordinary, "put, 1000 Go clients with one connection per member", allMembers, 3, []figure{{metric: throughput}, {metric: cpuPerRequest}},
		spreadTool(60_000, 1000, append(smallPuts("put"), "--conns=1")...)},
	{46, ordinary, ordinaryGetRow, allMembers, 3, []figure{{metric: throughput}, {metric: p50}, {metric: cpuPerRequest}},
		withReadKey(spreadTool(100_000, 1000, "range", readKey, "--consistency=l"))},
	{48, recovery, lostMachineRow, allMembers, 30, []figure{{elapsed, atMost(1.0 / 3)}}, failover(true)},

	{47, slowDisks, slowPutRow, slowSyncs, 3, []figure{{metric: throughput}, {metric: cpuPerRequest}, {metric: meanSync}},
		withSlowSyncs(slowSync, spreadTool(40_000, 1000, smallPuts("put")...))},
	{47, slowDisks, "put with slow syncs, 10 Go clients", slowSyncs, 3, []figure{{metric: throughput}, {metric: p50}, {metric: meanSync}},
		withSlowSyncs(slowSync, spreadTool(3000, 10, smallPuts("put")...))},

	{49, unevenDisks, "put with uneven syncs, 1000 Go clients", unevenSyncs, 3, []figure{{metric: throughput}, {metric: p50}, {metric: p99}, {metric: meanSync}},
		withSlowSyncs(unevenSync, spreadTool(40_000, 1000, smallPuts("put")...))},
}

// withSlowSyncs adds the mean duration of a WAL sync to a measurement, which shows that both servers had the same disk.
func withSlowSyncs(delay proc.SyncDelay, m measure) measure {
	return func(ctx context.Context, s *subject) (sample, error) {
		countBefore, timeBefore, err := delayedSyncs(ctx, s, delay)
		if err != nil {
			return nil, err
		}
		got, err := m(ctx, s)
		if err != nil {
			return nil, err
		}
		count, total, err := delayedSyncs(ctx, s, delay)
		got[meanSync] = (total - timeBefore) / (count - countBefore)
		return got, err
	}
}

// delayedSyncs returns the number and total nanoseconds of all members' WAL syncs, from the members' own metrics.
func delayedSyncs(ctx context.Context, s *subject, delay proc.SyncDelay) (count, total float64, err error) {
	for _, member := range s.Members {
		syncs, err := walSyncs(ctx, member)
		if err == nil {
			err = checkDelayed(syncs, delay)
		}
		if err != nil {
			return 0, 0, fmt.Errorf("metrics of %s: %w", member.Name, err)
		}
		count, total = count+syncs.Count, total+syncs.Count*float64(syncs.Mean())
	}
	return count, total, nil
}

// checkDelayed fails if too many syncs escaped the delay. A server that made its WAL durable in another way, such as with
// O_DSYNC, would have an unfair advantage.
func checkDelayed(syncs *fsync.Histogram, delay proc.SyncDelay) error {
	allowed := 0.0
	if delay.Period > 1 { // the share of delayed syncs varies, so half of that share suffices
		allowed = math.Ceil(syncs.Count * (1 - 0.5/float64(delay.Period)))
	}
	if fast := syncs.AtMost(delay.Delay); fast > allowed {
		return fmt.Errorf("%.0f of %.0f WAL syncs took at most %v, so the delay does not apply to them", fast, syncs.Count, delay.Delay)
	}
	return nil
}

func walSyncs(ctx context.Context, m *proc.Member) (*fsync.Histogram, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.ClientURL+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return fsync.ReadHistogram(response.Body)
}
