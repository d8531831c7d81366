package coordination

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

var errKeyGone = errors.New("the key was deleted, or its lease has expired or was revoked")

// place is this process's key in the queue of a lock or an election.
type place struct {
	cluster     *cluster
	prefix, key string
	created     int64 // the key's create revision
	behindLock  bool  // a candidate has joined a queue that had a lock
}

func queueKey(name string, id clientv3.LeaseID) string { return fmt.Sprintf("%s/%x", name, id) }

func newPlace(c *cluster, name string, id clientv3.LeaseID) *place {
	return &place{cluster: c, prefix: name + "/", key: queueKey(name, id)}
}

// enqueue creates the key NAME/LEASE.
func enqueue(ctx context.Context, c *cluster, name, value string, id clientv3.LeaseID) (*place, error) {
	p := newPlace(c, name, id)
	resp, err := send(ctx, c, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(p.key), "=", 0)).
			Then(clientv3.OpPut(p.key, value, clientv3.WithLease(id))).Else(clientv3.OpGet(p.key)).Commit()
	})
	if err != nil {
		return nil, err
	}
	p.created = resp.Header.Revision
	if !resp.Succeeded { // an earlier attempt was applied
		p.created = resp.Responses[0].GetResponseRange().Kvs[0].CreateRevision
	}
	return p, nil
}

// leave deletes the key, but not a later key of the same name.
func (p *place) leave(ctx context.Context) error {
	_, err := send(ctx, p.cluster, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(p.exists()).Then(clientv3.OpDelete(p.key)).Commit()
	})
	return err
}

// position is a place's view of the queue at a revision at which its key exists.
type position struct {
	first, ahead *mvccpb.KeyValue // the holder's key and the preceding key; nil if the place is the first
	revision     int64
}

func (p *place) position(ctx context.Context) (position, error) {
	older := clientv3.WithMaxCreateRev(p.created - 1)
	resp, err := send(ctx, p.cluster, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(p.exists()).Then(
			clientv3.OpGet(p.prefix, append(clientv3.WithFirstCreate(), older)...),
			clientv3.OpGet(p.prefix, append(clientv3.WithLastCreate(), older)...)).Commit()
	})
	if err != nil {
		return position{}, err
	}
	if !resp.Succeeded {
		return position{}, errKeyGone
	}
	at := position{revision: resp.Header.Revision}
	if kvs := resp.Responses[1].GetResponseRange().Kvs; len(kvs) > 0 {
		at.first, at.ahead = resp.Responses[0].GetResponseRange().Kvs[0], kvs[0]
	}
	return at, nil
}

// exists is the condition that the place's key was never deleted.
func (p *place) exists() clientv3.Cmp {
	return clientv3.Compare(clientv3.CreateRevision(p.key), "=", p.created)
}

// awaitDeletion returns nil once the key with that create revision no longer exists.
func (c *cluster) awaitDeletion(ctx context.Context, key string, created int64) error {
	return c.await(ctx, changeset.Selection{{Key: key}}, func() (bool, error) {
		current, err := send(ctx, c, getFirst(key))
		return current.GetCreateRevision() != created, err
	})
}

// get returns a request for a read.
func get(key string, opts ...clientv3.OpOption) request[*clientv3.GetResponse] {
	return func(ctx context.Context, client *clientv3.Client) (*clientv3.GetResponse, error) {
		return client.Get(ctx, key, opts...)
	}
}

// getQueue returns a request for the keys below a name, oldest first. Revision 0 is the current revision.
func getQueue(name string, revision int64) request[*clientv3.GetResponse] {
	return get(name+"/", clientv3.WithPrefix(), clientv3.WithRev(revision), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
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
