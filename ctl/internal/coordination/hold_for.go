package coordination

import (
	"context"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// takeWithHold takes a free lock, and records --hold-for as a second key, on a lease that nobody renews. The hold thus
// needs neither this process nor a later write. One transaction creates both keys, so that no waiter gets between them.
func (h *holder) takeWithHold(ctx context.Context) (*place, error) {
	owner := h.owner()
	owner.HeldUntil = time.Now().Add(h.holdFor.Duration).UTC().Truncate(time.Second)
	hold, err := send(ctx, h.cluster, grant(cli.TTL((h.holdFor.Duration-1)/time.Second+1)))
	if err != nil {
		return nil, err
	}
	h.holdLease.Store(hold)
	p := newPlace(h.cluster, h.name, h.lease.id)
	resp, err := send(ctx, h.cluster, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(p.prefix), "=", 0).WithPrefix()).Then(
			clientv3.OpPut(p.key, h.owner().Value(), clientv3.WithLease(h.lease.id)),
			clientv3.OpPut(queueKey(h.name, hold.id), owner.Value(), clientv3.WithLease(hold.id)),
		).Else(clientv3.OpGet(p.prefix, clientv3.WithFirstCreate()...)).Commit()
	})
	if err != nil {
		return nil, err
	}
	p.created = resp.Header.Revision
	if !resp.Succeeded {
		first := resp.Responses[0].GetResponseRange().Kvs[0]
		if id := clientv3.LeaseID(first.Lease); id != h.lease.id && id != hold.id {
			return nil, h.taken(position{first: first, ahead: first})
		}
		p.created = first.CreateRevision // an earlier attempt was applied
	}
	return p, nil
}

// release revokes the holder's lease. It also ends a hold whose command never started, or whose time is over: a change of
// the cluster's leader, or its minimum TTL, prolongs a lease.
func (h *holder) release() error {
	if err := h.lease.revoke(h.cluster); err != nil {
		return err
	}
	if hold := h.holdLease.Load(); hold != nil && uptime() >= h.holdEnd {
		return hold.revoke(h.cluster)
	}
	return nil
}

// withOneHolder returns a queue without the renewed key of a holder that also has the key of a hold.
func withOneHolder(queue []*mvccpb.KeyValue) []*mvccpb.KeyValue {
	if len(queue) < 2 || queue[0].CreateRevision != queue[1].CreateRevision {
		return queue
	}
	for i, kv := range queue[:2] {
		if owner := changeset.LockOwnerOf(kv.Value); owner != nil && owner.HeldUntil.IsZero() {
			return slices.Delete(queue, i, i+1)
		}
	}
	return queue
}
