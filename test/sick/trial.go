package sick

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	// clientsPerWay is a multiple of three, so that a proxy that takes turns passes clients to each member.
	clientsPerWay = 9
	grace         = 5 * time.Second // five election timeouts
	patience      = 2 * time.Minute // only guards against hangs
	pollInterval  = 50 * time.Millisecond
)

// plan holds the settings that all trials of a run share.
type plan struct {
	ways        []way
	observation time.Duration
	jetcdDir    string
}

// trial is one state on one server, with all ways.
type trial struct {
	*runner.Trial
	plan
	operator   *clientv3.Client // of the leader
	background sync.WaitGroup

	mu      sync.Mutex
	records []*record
	broken  error // a client has stopped
}

// record holds the reports of one client.
type record struct {
	way      string
	lease    clientv3.LeaseID
	requests []request
	saw      string
	silent   bool // the watch has missed a deadline
}

type request struct {
	kind  string
	began time.Time
	err   string
}

func (p plan) perform(base *runner.Trial, s state) *outcome {
	t, out := &trial{Trial: base, plan: p}, &outcome{State: s.name, Server: base.Server}
	ctx, cancel := context.WithCancel(t.Context)
	t.Context, t.Patience = ctx, patience
	t.Env = []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}
	err := t.Try(func() {
		t.boot(s)
		t.startClients()
		t.MoveLeader(leader) // a busy machine may have caused an election
		t.Ignore(sick)       // nothing restarts the member
		s.begin(t)
		t.await("the state", func() bool { return t.Request(sick, s.shows) != nil })
		t.Pause(grace)
		out.Ways = t.observe()
		t.inspect(s, out)
	})
	if err != nil {
		out.FailedStep = err.Error()
	}
	cancel()
	t.background.Wait()
	return out
}

func (t *trial) boot(s state) {
	if t.Server != runner.Etcd {
		t.Set("test-disk", "control="+diskControl, sick)
	}
	if s.slowLinks {
		t.BehindProxies(leader, healthy, sick)
	}
	t.Boot(leader, healthy, sick)
	operator, err := t.Connect(t.Context, leader)
	t.Must("connect", err)
	context.AfterFunc(t.Context, func() { operator.Close() })
	t.operator = operator
	if s.prepare != nil {
		s.prepare(t)
	}
}

func (t *trial) await(what string, holds func() bool) {
	for end := time.Now().Add(patience); !holds(); t.Pause(pollInterval) {
		t.mu.Lock()
		broken := t.broken
		t.mu.Unlock()
		t.Must("run the clients", broken)
		if time.Now().After(end) {
			t.Must("wait for "+what, context.DeadlineExceeded)
		}
	}
}

func (t *trial) put(key, value string) {
	t.await("a put", func() bool {
		_, err := t.operator.Put(t.Context, key, value)
		return err == nil
	})
}

func (t *trial) startClients() {
	for _, w := range t.ways {
		endpoints := w.open(t)
		var reports []func(string)
		for range clientsPerWay {
			r := &record{way: w.name}
			t.records = append(t.records, r)
			reports = append(reports, func(line string) { t.receive(r, line) })
		}
		if w.jetcd {
			t.launch(func() error { return runJetcdClients(t.Context, t.jetcdDir, endpoints, reports) })
			continue
		}
		for _, report := range reports {
			t.launch(func() error { return runGoClient(t.Context, endpoints, report) })
		}
	}
	t.await("the clients", func() bool { return t.all(func(r *record) bool { return r.lease != 0 }) })
	t.put(beaconKey, "before")
	t.await("the watches", func() bool { return t.all(func(r *record) bool { return r.saw == "before" }) })
}

func (t *trial) launch(run func() error) {
	t.background.Go(func() {
		err := run()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.broken = errors.Join(t.broken, err)
	})
}

func (t *trial) receive(r *record, line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	kind, rest, _ := strings.Cut(line, " ")
	first, err, _ := strings.Cut(rest, " ")
	number, _ := strconv.ParseInt(first, 10, 64) // 0 for "saw"
	switch kind {
	case "lease":
		r.lease = clientv3.LeaseID(number)
	case "saw":
		r.saw = rest
	default:
		r.requests = append(r.requests, request{kind, time.UnixMilli(number), err})
	}
}

// all calls holds under the lock.
func (t *trial) all(holds func(*record) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(t.records, func(r *record) bool { return !holds(r) })
}

// observe returns each way's symptoms, from the requests that begin during the observation.
func (t *trial) observe() map[string]*symptoms {
	from := time.Now()
	until := from.Add(t.observation)
	t.testWatches("first")
	t.Pause(time.Until(until))
	t.testWatches("last") // the last requests end meanwhile
	leases, err := t.operator.Leases(t.Context)
	t.Must("list the leases", err)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Must("run the clients", t.broken)
	results := map[string]*symptoms{}
	for _, r := range t.records {
		if results[r.way] == nil {
			results[r.way] = &symptoms{}
		}
		results[r.way].add(r, from, until, slices.Contains(leases.Leases, clientv3.LeaseStatus{ID: r.lease}))
	}
	return results
}

// testWatches marks the watches that don't deliver a new value before the deadline.
func (t *trial) testWatches(value string) {
	t.put(beaconKey, value)
	t.Pause(deadline)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.records {
		r.silent = r.silent || r.saw != value
	}
}

// inspect checks that the state has lasted, and records the results of the member's probes.
func (t *trial) inspect(s state, out *outcome) {
	var probes sync.WaitGroup
	probes.Go(func() { out.Ready = passes(t.Context, t.ClientURL(sick)+"/readyz") })
	probes.Go(func() { out.Serving = t.Request(sick, serving) == nil })
	refusal := t.Request(sick, s.shows)
	probes.Wait()
	out.Exited = !t.Member(sick).Running()
	if refusal == nil {
		t.Must("keep the state", errors.New("the member recovered during the observation"))
	}
	out.Refusal = refusal.Error()
}

func serving(ctx context.Context, c *clientv3.Client) error {
	r, err := healthpb.NewHealthClient(c.ActiveConnection()).Check(ctx, &healthpb.HealthCheckRequest{Service: "etcdserverpb.KV"})
	if err == nil && r.Status != healthpb.HealthCheckResponse_SERVING {
		return fmt.Errorf("status %v", r.Status)
	}
	return err
}
