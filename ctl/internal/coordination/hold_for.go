package coordination

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// keepFor keeps the lock for remainder without this process, by moving the key to a lease that nobody renews. The key
// keeps its create revision, and so its place at the head of the queue. keepFor gives up after --timeout.
func (h *holder) keepFor(remainder time.Duration) error {
	if remainder <= 0 {
		return nil
	}
	end := time.Now().Add(remainder)
	c := h.place.cluster
	ctx, cancel := context.WithTimeout(context.Background(), h.Timeout)
	defer cancel()
	unrenewed, err := sendFirst(ctx, c, grant(cli.TTL((remainder-1)/time.Second+1)))
	if err != nil {
		return err
	}
	owner := h.owner()
	owner.HeldUntil = end.UTC().Truncate(time.Second)
	resp, err := send(ctx, c, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		return client.Txn(ctx).If(h.place.exists()).Then(clientv3.OpPut(h.place.key, owner.Value(), clientv3.WithLease(unrenewed.id))).Commit()
	})
	if err != nil { // the key may have moved, so the new lease stays
		return h.NameTimeout(err)
	}
	if !resp.Succeeded {
		_ = unrenewed.revoke(c) // the lease has no key, and expires anyway
		return errKeyGone
	}
	return nil
}
