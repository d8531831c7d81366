package api

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// errSessionExpired has the Go client's text.
var errSessionExpired = errors.New("mutex: session is expired")

// contender is one Lock or Campaign call.
//
// Calls with the same name and lease share one key, possibly from different members. An abandoned call must delete
// the key, which would otherwise block the queue, unless another call relies on it. The value belongs to the
// application, so the calls signal to each other by rewriting the key unchanged:
//
//  1. A call that finds the key rewrites it. At version 1, the key therefore has no user but its creator.
//  2. A call succeeds with a later version only after it has claimed the key: rewritten it while it is the oldest.
//  3. An even version asks whether any call still waits. A waiting call responds by rewriting the key.
//
// A clean-up compares the key's mod revision, so each of these writes cancels it (queue_withdraw.go).
type contender struct {
	*queueReader
	order *queueOrder
	key   []byte
	lease int64
	// created is the key's create revision, which is its place in the queue; 0: the call hasn't written the key.
	created int64
	// unclaimed is a mod revision of the key up to which no call has succeeded; 0: none is known.
	unclaimed int64
	// joined is the revision of this call's first write. At revision acquired, the key was the oldest.
	joined, acquired int64
}

// contend waits until the key of a lease is the oldest below name. A nil value keeps the value of an existing key.
func (s *Service) contend(ctx context.Context, name []byte, lease int64, value *[]byte) (*contender, error) {
	reader, err := s.readQueue(ctx, name)
	if err != nil {
		return nil, err
	}
	c := &contender{queueReader: reader, order: s.queues.acquire(name)}
	defer s.queues.release(c.order)
	if c.lease, err = s.session(ctx, lease); err != nil {
		return nil, err
	}
	c.key = queueKey(name, c.lease)
	err = c.join(ctx, value)
	for err == nil && ctx.Err() == nil && c.acquired == 0 {
		err = c.advance(ctx)
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil && c.created != 0 {
		c.abandon(err, ctx.Err() == nil && lease != 0)
	}
	return c, err
}

// join creates or rewrites the key. The first transaction leaves an existing key unchanged: if it is delayed until
// the client has given up, it must not overwrite a value that the client has proclaimed since.
func (c *contender) join(ctx context.Context, value *[]byte) error {
	create, rewrite := putOp(c.key, nil, c.lease), rewriteOp(c.key)
	if value != nil {
		create = putOp(c.key, *value, c.lease)
		rewrite = create
	}
	// A new key is the oldest if it is the only key, and a count takes only logarithmic time.
	count := rangeOp(&pb.RangeRequest{Key: queuePrefix(c.name), RangeEnd: queueEnd(c.name), CountOnly: true})
	createOr := func(otherwise ...*pb.RequestOp) (*pb.TxnResponse, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		txn := &pb.TxnRequest{Compare: created(c.key, 0), Success: []*pb.RequestOp{count, create}, Failure: otherwise}
		return c.service.Txn(context.WithoutCancel(ctx), txn) // the clean-up of a canceled call needs the result
	}
	var holder int64
	resp, err := createOr()
	if err == nil && !resp.Succeeded {
		holder = c.createdIfOldest(ctx)
		resp, err = createOr(rangeOp(&pb.RangeRequest{Key: c.key}), rewrite)
	}
	if err != nil {
		return err
	}
	c.joined = resp.Header.Revision
	read := resp.Responses[0].GetResponseRange()
	if resp.Succeeded {
		c.created, c.unclaimed = c.joined, c.joined
	} else {
		c.created = read.Kvs[0].CreateRevision
	}
	if read.Count == 0 || c.created == holder {
		c.acquired = c.joined
	}
	return nil
}

// createdIfOldest returns the key's create revision if the key is known to be the oldest, and otherwise 0. The next
// rewrite is then a claim, which saves a repeated call of the holder a second write.
func (c *contender) createdIfOldest(ctx context.Context) int64 {
	if view, err := c.service.backend.View(ctx, false); err == nil {
		if own := firstKey(view, &mvcc.RangeRequest{Key: c.key}); own != nil && c.order.ahead(view, own) == nil {
			return own.CreateRevision
		}
	}
	return 0
}

// advance reads the key's place, and then acquires the name, responds to another call, or waits for a change.
func (c *contender) advance(ctx context.Context) error {
	view, err := c.authorizedView(ctx)
	if err != nil {
		return err
	}
	switch own, ahead := c.locate(view); {
	case own == nil:
		err = errSessionExpired
	case ahead == nil && own.Version == 1:
		c.acquired = view.KV.Revision()
	case ahead == nil: // a key that is the oldest remains so until it is deleted
		c.acquired, err = c.rewrite(ctx, created(c.key, c.created))
	case own.Version%2 == 0:
		_, err = c.rewrite(ctx, modified(c.key, own.ModRevision))
	default:
		err = c.watch(ctx, view.KV.Revision(), func(*mvcc.Event) bool { return false },
			mvcc.WatchRequest{Key: c.key}, mvcc.WatchRequest{Key: ahead, NoPut: true})
	}
	return err
}

// locate returns the call's key, or nil if it was deleted, and an older key of the queue, if any.
func (c *contender) locate(view *state.View) (own *mvcc.KeyValue, ahead []byte) {
	own = firstKey(view, &mvcc.RangeRequest{Key: c.key})
	if own == nil || own.CreateRevision != c.created {
		return nil, nil
	}
	if ahead = c.order.ahead(view, own); ahead != nil {
		c.unclaimed = own.ModRevision
	}
	return own, ahead
}

// rewrite writes the key unchanged. It returns the new mod revision, or 0 if the condition is false.
func (c *contender) rewrite(ctx context.Context, condition []*pb.Compare) (int64, error) {
	result, err := c.write(ctx, condition, rewriteOp(c.key))
	if err != nil || !result.Txn.Succeeded {
		return 0, err
	}
	if result.Txn.Ops[0].Put.Prev.ModRevision == c.unclaimed {
		c.unclaimed = result.Revision
	}
	return result.Revision, nil
}

// write rewrites or deletes the key.
func (c *contender) write(ctx context.Context, condition []*pb.Compare, op *pb.RequestOp) (result *state.Result, err error) {
	txn := keyTxn(condition, op)
	propose := func(caller auth.Caller) error {
		if result, err = c.service.backend.Propose(withCaller(context.WithoutCancel(ctx), caller), txn); err != nil {
			return err
		}
		return result.Err
	}
	err = c.retry(ctx, func() error {
		err := propose(c.caller(txn))
		if errors.Is(err, auth.ErrDenied) || errors.Is(err, auth.ErrUserEmpty) { // the permissions have just changed
			return propose(c.root())
		}
		return err
	})
	return result, err
}

func keyTxn(condition []*pb.Compare, op *pb.RequestOp) state.Body {
	return txnFromPB(&pb.TxnRequest{Compare: condition, Success: []*pb.RequestOp{op}})
}

// caller returns the caller of a command on the key, whom the key's history names as the author. The client proved its
// identity in join, so its token may have expired since. If the client has also lost its permission, the command runs as
// root, because the key would otherwise block the queue.
func (c *contender) caller(command state.Body) auth.Caller {
	view := c.service.backend.Auth()
	client := auth.Caller{Name: c.session.Name, Revision: view.Revision()}
	switch {
	case !view.Enabled():
		return auth.Caller{}
	case client.Name != "" && state.PermitKeys(view, client, command) == nil:
		return client
	}
	return c.root()
}

// root returns a user that exists whenever auth is enabled.
func (c *contender) root() auth.Caller {
	return auth.Caller{Name: auth.Root, Revision: c.service.backend.Auth().Revision()}
}
