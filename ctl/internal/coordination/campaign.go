package coordination

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// isLockValue reports whether a key of a queue contends for a lock. Clients other than lock store no value.
func isLockValue(value []byte) bool { return len(value) == 0 || changeset.LockOwnerOf(value) != nil }

// nameOf returns the name before a key's last slash, and whether the key is a candidate in the election of that name.
func nameOf(kv *mvccpb.KeyValue) (name string, candidate bool) {
	key := string(kv.Key)
	name = key[:strings.LastIndexByte(key, '/')]
	return name, key == queueKey(name, clientv3.LeaseID(kv.Lease)) && !isLockValue(kv.Value)
}

// campaign joins an election, and notes whether a lock was in the queue at that revision.
func (h *holder) campaign(ctx context.Context) (*place, error) {
	queue, err := h.cluster.readElection(ctx, h.name, 0) // observers must not see a candidate that will be refused
	if err != nil {
		return nil, err
	}
	for _, kv := range queue {
		if kv.Lease == 0 {
			return nil, unleasedError(kv)
		}
	}
	for {
		p, err := enqueue(ctx, h.cluster, h.name, h.value, h.lease.id)
		if err != nil {
			return nil, err
		}
		queue, err := h.cluster.readElection(ctx, h.name, p.created)
		if !errors.Is(err, rpctypes.ErrCompacted) {
			p.behindLock = slices.ContainsFunc(queue, func(kv *mvccpb.KeyValue) bool { return isLockValue(kv.Value) })
			return p, err
		}
		if err := p.leave(ctx); err != nil {
			return nil, err
		}
	}
}

// leaderToken returns the fencing token of a candidate that was first at the revision turn: the mod revision of its key.
// Normally that is the create revision, which is also the token of the Election service and the client libraries.
//
// A lock's token is the revision of its turn, and can exceed the create revisions of the waiters. A leader that has queued
// behind a lock therefore rewrites its key, and then the waiters' keys, until the mod revisions rise along the queue.
// The leader may die meanwhile, so every leader with a rewritten key completes that work.
func (h *holder) leaderToken(ctx context.Context, turn int64) (int64, error) {
	var floor int64
	if h.place.behindLock {
		floor = turn
	}
	for {
		queue, err := send(ctx, h.cluster, getQueue(h.name, 0))
		if err != nil {
			return 0, err
		}
		if len(queue.Kvs) == 0 || queue.Kvs[0].CreateRevision != h.place.created {
			return 0, errKeyGone
		}
		own, low := queue.Kvs[0], firstOutOfOrder(queue.Kvs, floor)
		if low == nil || !h.place.behindLock && own.Version == 1 {
			return own.ModRevision, nil
		}
		if _, err := send(ctx, h.cluster, rewrite(low)); err != nil {
			return 0, err
		}
	}
}

// firstOutOfOrder returns the first key whose mod revision doesn't exceed floor and those of the preceding keys, or nil.
func firstOutOfOrder(queue []*mvccpb.KeyValue, floor int64) *mvccpb.KeyValue {
	for _, kv := range queue {
		if kv.ModRevision <= floor {
			return kv
		}
		floor = kv.ModRevision
	}
	return nil
}

// rewrite returns a request that raises the mod revision of a key, unless the key has changed.
func rewrite(kv *mvccpb.KeyValue) request[*clientv3.TxnResponse] {
	return func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(string(kv.Key)), "=", kv.ModRevision)).
			Then(clientv3.OpPut(string(kv.Key), "", clientv3.WithIgnoreValue(), clientv3.WithIgnoreLease())).Commit()
	}
}

// readElection returns the queue of an election at a revision. It fails if a nested name has candidates, because the
// queue of the name a also has the candidates of a/b. The queue of a/b has no key of a, so an enclosing name needs no check.
func (c *cluster) readElection(ctx context.Context, name string, revision int64) ([]*mvccpb.KeyValue, error) {
	queue, err := send(ctx, c, getQueue(name, revision))
	if err != nil {
		return nil, err
	}
	for _, kv := range queue.Kvs {
		if other, candidate := nameOf(kv); candidate && other != name {
			return nil, sharedQueueError(name, other)
		}
	}
	return queue.Kvs, nil
}

func sharedQueueError(name, other string) error {
	return cli.ExitWith(cli.ExitData, fmt.Errorf("the name %s is in use, and would share its queue with the election %s: choose names of which neither is below the other",
		changeset.Text(other), changeset.Text(name)))
}

func unleasedError(kv *mvccpb.KeyValue) error {
	return cli.ExitWith(cli.ExitData, errors.New("the election is blocked by "+changeset.Text(string(kv.Key))+unleasedAdvice))
}

// checkLeader fails if the oldest key below an election's name is no key of that election.
func checkLeader(name string, first *mvccpb.KeyValue) error {
	if first.Lease == 0 {
		return unleasedError(first)
	}
	if other, _ := nameOf(first); other != name {
		return sharedQueueError(name, other)
	}
	return nil
}
