package coordination

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
)

var errKeyGone = errors.New("the key was deleted, or its lease has expired or was revoked")

// place is this process's key in the queue of a lock or an election.
type place struct {
	cluster     *cluster
	prefix, key string
	created     int64 // the key's create revision
}

// enqueue creates the key NAME/LEASE.
func enqueue(ctx context.Context, c *cluster, name, value string, id clientv3.LeaseID) (*place, error) {
	p := &place{cluster: c, prefix: name + "/", key: fmt.Sprintf("%s/%x", name, id)}
	resp, err := send(ctx, c, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(p.key), "=", 0)).
			Then(clientv3.OpPut(p.key, value, clientv3.WithLease(id))).Else(clientv3.OpGet(p.key)).Commit()
	})
	if err != nil {
		return nil, err
	}
	if p.created = resp.Header.Revision; !resp.Succeeded { // an earlier attempt was applied
		p.created = resp.Responses[0].GetResponseRange().Kvs[0].CreateRevision
	}
	return p, nil
}

// predecessor returns the key just ahead, or nil, at a revision at which this place's key exists.
func (p *place) predecessor(ctx context.Context) (ahead *mvccpb.KeyValue, revision int64, err error) {
	resp, err := send(ctx, p.cluster, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(p.key), "=", p.created)).
			Then(clientv3.OpGet(p.prefix, append(clientv3.WithLastCreate(), clientv3.WithMaxCreateRev(p.created-1))...)).Commit()
	})
	if err != nil {
		return nil, 0, err
	}
	if !resp.Succeeded {
		return nil, 0, errKeyGone
	}
	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		ahead = kvs[0]
	}
	return ahead, resp.Header.Revision, nil
}

// awaitTurn returns a revision at which this place is the first. Before each wait it calls blocked, whose error ends
// the wait.
func (p *place) awaitTurn(ctx context.Context, blocked func(ahead *mvccpb.KeyValue) error) (int64, error) {
	for {
		ahead, revision, err := p.predecessor(ctx)
		if ahead == nil {
			return revision, err
		}
		if err := blocked(ahead); err != nil {
			return 0, err
		}
		if err := p.cluster.awaitDeletion(ctx, string(ahead.Key), ahead.CreateRevision); err != nil {
			return 0, err
		}
	}
}

// awaitDeletion returns nil once the key with that create revision no longer exists.
func (c *cluster) awaitDeletion(ctx context.Context, key string, created int64) error {
	return c.await(ctx, keyspace.Scope{Key: key}, func() (bool, error) {
		current, err := send(ctx, c, getFirst(key))
		return current.GetCreateRevision() != created, err
	})
}

// getFirst returns a request for the first key of a read, or nil.
func getFirst(key string, opts ...clientv3.OpOption) request[*mvccpb.KeyValue] {
	return func(ctx context.Context, client *clientv3.Client) (*mvccpb.KeyValue, error) {
		resp, err := client.Get(ctx, key, opts...)
		if err != nil || len(resp.Kvs) == 0 {
			return nil, err
		}
		return resp.Kvs[0], nil
	}
}
