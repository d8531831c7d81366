package coordination

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// enclosingKeysMax limits the search for the candidates of an enclosing name, which can be any folder of the store.
const enclosingKeysMax = 256

// isLockValue reports whether a key of a queue contends for a lock. Clients other than lock store no value.
func isLockValue(value []byte) bool { return len(value) == 0 || keyspace.LockOwnerOf(value) != nil }

// nameOf returns the name before a key's last slash, and whether the key is a candidate in the election of that name.
func nameOf(kv *mvccpb.KeyValue) (name string, candidate bool) {
	key := string(kv.Key)
	name = key[:strings.LastIndexByte(key, '/')]
	return name, key == queueKey(name, clientv3.LeaseID(kv.Lease)) && !isLockValue(kv.Value)
}

// campaign joins an election when its queue has no key of a lock. A lock's fencing token is the revision of its turn,
// and a leader's token the revision at which the leader joined, so a leader that had queued behind a lock would get the
// lower token. Another kind of token would not be comparable with those of the Election service and the client libraries.
func (h *holder) campaign(ctx context.Context) (*place, error) {
	for {
		at, err := h.lastLock(ctx, 0) // observers must not see a candidate that will be refused
		if err != nil {
			return nil, err
		}
		if at.ahead != nil {
			if err := h.waitBehind(ctx, at); err != nil {
				return nil, err
			}
			continue
		}
		p, err := enqueue(ctx, h.cluster, h.name, h.value, h.lease.id)
		if err != nil {
			return nil, err
		}
		at, err = h.lastLock(ctx, p.created)
		if at.ahead == nil && !errors.Is(err, rpctypes.ErrCompacted) {
			return p, err
		}
		if err := p.leave(ctx); err != nil {
			return nil, err
		}
	}
}

// lastLock returns the position behind the last key of a lock, if there is one. A candidate without a value looks like
// a lock to others, and so queues as a lock does, and gets a lock's token.
func (h *holder) lastLock(ctx context.Context, revision int64) (at position, err error) {
	queue, err := h.cluster.readElection(ctx, h.name, revision)
	for _, kv := range queue {
		if isLockValue(kv.Value) && !isLockValue([]byte(h.value)) {
			at = position{first: queue[0], ahead: kv}
		}
	}
	return at, err
}

// readElection returns the queue of an election at a revision. It fails if a nested or an enclosing name has candidates,
// because the queue of the name a also has the candidates of a/b.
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
	for end := strings.LastIndexByte(name, '/'); end > 0; end = strings.LastIndexByte(name[:end], '/') {
		outer := name[:end]
		hexadecimal := clientv3.WithRange(outer + "/g")
		resp, err := send(ctx, c, get(outer+"/0", hexadecimal, clientv3.WithRev(revision), clientv3.WithLimit(enclosingKeysMax)))
		if errors.Is(err, rpctypes.ErrPermissionDenied) { // a user may have access to only its own election
			break
		} else if err != nil {
			return nil, err
		}
		for _, kv := range resp.Kvs {
			if other, candidate := nameOf(kv); candidate && other == outer {
				return nil, sharedQueueError(name, other)
			}
		}
	}
	return queue.Kvs, nil
}

func sharedQueueError(name, other string) error {
	return cli.ExitWith(cli.ExitData, fmt.Errorf("the name %s is in use, and would share its queue with the election %s: choose names of which neither is below the other",
		keyspace.Text(other), keyspace.Text(name)))
}

// checkLeader fails if the oldest key below an election's name is no key of that election.
func checkLeader(name string, first *mvccpb.KeyValue) error {
	if first.Lease == 0 {
		return cli.ExitWith(cli.ExitData, errors.New("the election is blocked by "+keyspace.Text(string(first.Key))+unleasedAdvice))
	}
	if other, _ := nameOf(first); other != name {
		return sharedQueueError(name, other)
	}
	return nil
}
