package bystanders

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

const (
	interval       = 100 * time.Millisecond // between two requests of one kind
	requestTimeout = 5 * time.Second
	leaseTTL       = 2 // seconds; the minimum with the default election timeout
)

// requests are the columns of the table.
var requests = [...]struct {
	name string
	send func(*modestClient, context.Context) error
}{
	{"put", func(m *modestClient, ctx context.Context) error { return errOf(m.Put(ctx, m.key("put"), "v")) }},
	{"get", func(m *modestClient, ctx context.Context) error { return errOf(m.Get(ctx, m.key("put"))) }},
	{"renewal", (*modestClient).renew},
	{"event", (*modestClient).awaitEvent},
}

// modestClient is a bystander.
type modestClient struct {
	*clientv3.Client
	name    string
	lease   clientv3.LeaseID
	watched atomic.Int64 // the revision of the last event
}

// latency describes the requests of one kind. A failed request counts with the time until its error.
type latency struct {
	Request  string        `json:"request"`
	Unloaded time.Duration `json:"unloaded_ns,omitempty"`
	P90      time.Duration `json:"p90_ns"`
	Max      time.Duration `json:"max_ns"`
	failures
}

// failures counts errors.
type failures struct {
	Errors    int    `json:"errors"`
	LastError string `json:"last_error,omitempty"`
}

func (f *failures) note(err error) {
	if err != nil {
		f.Errors, f.LastError = f.Errors+1, err.Error()
	}
}

// experience is the result of a modest client.
type experience struct {
	Client    string                 `json:"client"`
	Latencies [len(requests)]latency `json:"latencies"`
	LeaseLost bool                   `json:"lease_lost"`
}

func errOf[T any](_ T, err error) error { return err }

// newModestClient starts the watch, which lasts as long as the context of c.
func newModestClient(c *clientv3.Client, name string) *modestClient {
	m := &modestClient{Client: c, name: name}
	events := c.Watch(c.Ctx(), m.key("watched"))
	go func() {
		for response := range events {
			for _, e := range response.Events {
				m.watched.Store(e.Kv.ModRevision)
			}
		}
	}()
	return m
}

func (m *modestClient) key(suffix string) string { return "modest/" + m.name + "/" + suffix }

func (m *modestClient) grant() error {
	lease, err := m.Grant(m.Ctx(), leaseTTL)
	if err == nil {
		m.lease = lease.ID
	}
	return err
}

func (m *modestClient) renew(ctx context.Context) error { return errOf(m.KeepAliveOnce(ctx, m.lease)) }

// awaitEvent changes the watched key, and waits for the event.
func (m *modestClient) awaitEvent(ctx context.Context) error {
	put, err := m.Put(ctx, m.key("watched"), "v")
	for ; err == nil && m.watched.Load() < put.Header.Revision; err = ctx.Err() {
		time.Sleep(time.Millisecond)
	}
	return err
}

func (m *modestClient) send(request func(*modestClient, context.Context) error) error {
	ctx, cancel := context.WithTimeout(m.Ctx(), requestTimeout)
	defer cancel()
	return request(m, ctx)
}

// measureUnloaded returns the time of each kind of request on an idle cluster.
func (m *modestClient) measureUnloaded() (times [len(requests)]time.Duration, err error) {
	for i, r := range requests {
		if err = m.grant(); err == nil {
			times[i], err = medianTime(5, func() error { return m.send(r.send) })
		}
		if err != nil {
			break
		}
	}
	return times, err
}

func medianTime(samples int, f func() error) (time.Duration, error) {
	times := make([]time.Duration, samples)
	for i := range times {
		began := time.Now()
		if err := f(); err != nil {
			return 0, err
		}
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	return times[samples/2], nil
}

// observe sends each kind of request for a duration. The caller has just granted the lease.
func (m *modestClient) observe(duration time.Duration) experience {
	e, began := experience{Client: m.name}, time.Now()
	var kinds sync.WaitGroup
	for i := range requests {
		kinds.Go(func() { e.Latencies[i] = m.sample(i, began, duration) })
	}
	ctxtime.Sleep(m.Ctx(), duration)
	e.LeaseLost = !m.leaseLives()
	kinds.Wait()
	return e
}

// sample is an open loop: a request is sent, and its time counts, from its place in the schedule.
func (m *modestClient) sample(kind int, began time.Time, duration time.Duration) latency {
	times, errs := make([]time.Duration, duration/interval), make([]error, duration/interval)
	var pending sync.WaitGroup
	for i := range times {
		due := began.Add(time.Duration(i)*interval + time.Duration(kind)*interval/time.Duration(len(requests)))
		ctxtime.Sleep(m.Ctx(), time.Until(due))
		pending.Go(func() {
			errs[i] = m.send(requests[kind].send)
			times[i] = time.Since(due)
		})
	}
	pending.Wait()
	slices.Sort(times)
	l := latency{Request: requests[kind].name, P90: times[(len(times)*9-1)/10], Max: slices.Max(times)}
	for _, err := range errs {
		l.note(err)
	}
	return l
}

// leaseLives renews the lease until the cluster gives an answer. A lease without an answer counts as lost.
func (m *modestClient) leaseLives() bool {
	for end := time.Now().Add(2 * requestTimeout); time.Now().Before(end) && m.Ctx().Err() == nil; ctxtime.Sleep(m.Ctx(), interval) {
		if err := m.send((*modestClient).renew); err == nil || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err == nil
		}
	}
	return false
}
