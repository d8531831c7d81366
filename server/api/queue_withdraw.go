package api

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Other calls have graceMax election timeouts to show that they rely on an abandoned key, but only graceMin once the
// key blocks the queue or the member is stopping. A call at a killed member never responds, so the time needs a limit.
const (
	graceMin = 3
	graceMax = 15
)

// abandon starts the clean-up of a call that ends with err. The call is repeatable if its client receives err and
// knows the lease. The key then keeps its place for the grace period, unless the member is stopping.
func (c *contender) abandon(err error, repeatable bool) {
	if errors.Is(err, errSessionExpired) {
		return
	}
	ctx := context.Background()
	c.stop, c.stranded = c.service.backend.Stopped(), nil
	if errors.Is(err, errDiskStalled) || errors.Is(err, errDiverged) {
		c.deleteUnawaited()
	}
	// No other member could tell a key that a stop has left from a holder's key. The deletion precedes the response,
	// so that a repeated call doesn't find the key.
	if errors.Is(err, rpctypes.ErrGRPCStopped) && c.deleteUnshared(ctx) {
		return
	}
	c.service.queues.acquire(c.name)
	go func() {
		defer c.service.queues.release(c.order)
		if !repeatable && c.deleteUnshared(ctx) {
			return
		}
		if c.ask(ctx) && c.awaitSilence(ctx) {
			c.deleteUnclaimed(ctx)
		}
	}()
}

// deleteUnshared deletes the key if this call created it, and no call has written it since.
func (c *contender) deleteUnshared(ctx context.Context) (deleted bool) {
	return c.unclaimed == c.created && c.deleteUnclaimed(ctx)
}

// deleteUnawaited is deleteUnshared for a member that can still forward a command, but won't learn its outcome. The
// ordinary clean-up must wait for the member's disk, or is refused because the member has diverged. Such a member's
// revisions may be wrong, so the command also compares the create revision: it deletes no key that a call has rewritten.
func (c *contender) deleteUnawaited() {
	if c.unclaimed == c.created {
		unshared := append(created(c.key, c.created), modified(c.key, c.created)...)
		txn := keyTxn(unshared, deleteOp(c.key))
		c.service.backend.ProposeUnawaited(c.caller(txn), txn)
	}
}

// deleteUnclaimed deletes the key unless a call has written it since revision unclaimed.
func (c *contender) deleteUnclaimed(ctx context.Context) (deleted bool) {
	result, err := c.write(ctx, modified(c.key, c.unclaimed), deleteOp(c.key))
	if errors.Is(err, errDiverged) {
		c.deleteUnawaited()
	}
	return err == nil && result.Txn.Succeeded
}

// ask gives the key an even version, to which waiting calls respond. It reports false if the key is gone, or if a
// call may hold the name.
func (c *contender) ask(ctx context.Context) bool {
	for {
		view, err := c.view(ctx)
		if err != nil {
			return false
		}
		own, _ := c.locate(view)
		if own == nil || own.ModRevision != c.unclaimed {
			return false
		}
		if own.Version%2 == 0 {
			return true
		}
		if revision, err := c.rewrite(ctx, modified(c.key, own.ModRevision)); revision != 0 || err != nil {
			return err == nil
		}
	}
}

// awaitSilence reports whether the key stays unchanged for the grace period. Each round needs a linearizable read,
// so time without a quorum doesn't count.
func (c *contender) awaitSilence(ctx context.Context) bool {
	asked := c.unclaimed
	for round := 1; c.sleep(ctx, c.electionTimeout()) == nil; round++ {
		view, err := c.view(ctx)
		if err != nil {
			return false
		}
		own, ahead := c.locate(view)
		if own == nil || own.ModRevision != asked {
			return false
		}
		urgent := ahead == nil
		select {
		case <-c.service.backend.Draining():
			urgent = true
		default:
		}
		if round == graceMax || round >= graceMin && urgent {
			return true
		}
	}
	return false
}

// AwaitCleanup returns when no Lock or Campaign call has a key left to delete, or the backend has stopped. A server
// calls it at the end of a drain.
func (s *Service) AwaitCleanup() {
	for s.queues.inUse() {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-s.backend.Stopped():
			return
		}
	}
}
