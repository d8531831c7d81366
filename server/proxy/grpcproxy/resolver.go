package grpcproxy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
)

// resolverRetry is the pause after a failure.
const resolverRetry = time.Second

// resolver lets proxies with the same prefix discover each other. Each proxy puts a key
//
//	PREFIX/ADDRESS   {"Op":0,"Addr":"10.0.0.1:23790","Metadata":"{\"name\":\"host\"}"}
//
// with a lease that it keeps alive. The format is that of etcd's package naming, so clients can use that package's
// resolver with the same prefix.
type resolver struct {
	client    *clientv3.Client
	prefix    string
	advertise string
	ttl       int // seconds
	log       *slog.Logger

	mu    sync.Mutex
	known map[string]endpoints.Endpoint // by key
}

// proxyMetadata is the metadata of an endpoint.
type proxyMetadata struct {
	Name string `json:"name"`
}

// proxies returns the registered proxies, sorted by address.
func (r *resolver) proxies() (out []*pb.Member) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.known {
		var p proxyMetadata
		_ = json.Unmarshal([]byte(fmt.Sprint(e.Metadata)), &p) // other proxies may have no such metadata
		out = append(out, &pb.Member{Name: p.Name, ClientURLs: []string{e.Addr}})
	}
	slices.SortFunc(out, func(a, b *pb.Member) int { return cmp.Compare(a.ClientURLs[0], b.ClientURLs[0]) })
	return out
}

// run registers the proxy and watches the others until ctx ends. It removes the key
// before it returns, if a member can be reached.
func (r *resolver) run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { r.retry(ctx, "watch endpoints", r.watch) })
	r.retry(ctx, "register the proxy", r.register)
}

// retry calls do repeatedly until ctx ends, with a pause after each call.
func (r *resolver) retry(ctx context.Context, what string, do func(context.Context) error) {
	for ctx.Err() == nil {
		if err := do(ctx); err != nil && ctx.Err() == nil {
			r.log.Warn("failed to "+what, "prefix", r.prefix, "error", err.Error())
		}
		select {
		case <-time.After(resolverRetry):
		case <-ctx.Done():
		}
	}
}

func (r *resolver) register(ctx context.Context) error {
	session, err := concurrency.NewSession(r.client, concurrency.WithTTL(r.ttl), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer r.revoke(session)
	manager, err := endpoints.NewManager(r.client, r.prefix)
	if err != nil {
		return err
	}
	meta, err := json.Marshal(proxyMetadata{hostname()})
	if err != nil {
		return err
	}
	endpoint := endpoints.Endpoint{Addr: r.advertise, Metadata: string(meta)}
	if err := manager.AddEndpoint(ctx, r.prefix+"/"+r.advertise, endpoint, clientv3.WithLease(session.Lease())); err != nil {
		return err
	}
	r.log.Info("registered session with lease", "addr", r.advertise, "lease-ttl", r.ttl)
	select {
	case <-ctx.Done():
	case <-session.Done():
		r.log.Warn("session expired; possible network partition or server restart")
	}
	return nil
}

// revoke removes the key, so that clients don't try a proxy that has stopped.
func (r *resolver) revoke(session *concurrency.Session) {
	session.Orphan()
	ctx, cancel := context.WithTimeout(context.Background(), resolverRetry)
	defer cancel()
	if _, err := r.client.Revoke(ctx, session.Lease()); err != nil {
		r.log.Debug("cannot revoke the lease; it will expire", "error", err.Error())
	}
}

// watch keeps the list of proxies up to date. The channel's first batch contains the proxies that are already
// registered. A separate list request would race with the watch: a proxy that left between the two would never be
// removed.
func (r *resolver) watch(ctx context.Context) error {
	manager, err := endpoints.NewManager(r.client, r.prefix)
	if err != nil {
		return err
	}
	updates, err := manager.NewWatchChannel(ctx)
	if err != nil {
		return err
	}
	r.begin(updates)
	for batch := range updates {
		r.apply(batch)
	}
	return nil
}

// begin replaces the list with the first batch.
func (r *resolver) begin(updates endpoints.WatchChannel) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.known = map[string]endpoints.Endpoint{}
	select {
	case batch := <-updates:
		r.change(batch)
	default: // no proxy is registered
	}
}

func (r *resolver) apply(batch []*endpoints.Update) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.change(batch)
}

func (r *resolver) change(batch []*endpoints.Update) {
	for _, u := range batch {
		switch u.Op {
		case endpoints.Add:
			r.known[u.Key] = u.Endpoint
		case endpoints.Delete:
			delete(r.known, u.Key)
		}
	}
}
