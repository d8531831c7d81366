package changeset

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// ApplyOptions control Apply.
type ApplyOptions struct {
	Steps    bool                  // accept several transactions if one exceeds the server's limits
	Progress func(done, total int) // if set, is called after each transaction that wrote changes
}

// Result says how much of a plan is known to be written.
type Result struct {
	Applied  int   // the first so many changes
	Steps    int   // transactions
	Revision int64 // at which all applied changes were in effect
	Verified bool  // a transaction returned an error, but a read showed its changes

	Overwritten []string // keys that another client changed after their step, and before the last step
}

// step is the changes from..to-1 of a plan, as one transaction.
type step struct {
	plan     *Plan
	from, to int
	kept     []Entry // unchanged keys that must still have their revisions
	frozen   bool    // the exclusive prefixes must have no modified key, besides no created key
}

func (t step) changes() []Change { return t.plan.Changes[t.from:t.to] }

// exclusive yields the key and range end of the step's share of each exclusive prefix in which it changes a key. The
// shares don't overlap, so no step conflicts with the keys that an earlier step created, and the server scans each
// prefix only once.
func (t step) exclusive(yield func(key, end string) bool) {
	all := t.plan.Changes
	for _, scope := range t.plan.Exclusive {
		key, end := scope.Bounds()
		if t.from > 0 && scope.Has(all[t.from-1].Key) {
			key = all[t.from].Key
		}
		if t.to < len(all) && scope.Has(all[t.to].Key) {
			end = all[t.to].Key
		}
		if slices.ContainsFunc(t.changes(), func(c Change) bool { return scope.Has(c.Key) }) && !yield(key, end) {
			return
		}
	}
}

func modOf(e *Entry) int64 {
	if e == nil {
		return 0
	}
	return e.Mod
}

func modifiedAt(key string, rev int64) *pb.Compare {
	return &pb.Compare{Key: []byte(key), Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: rev}}
}

func (t step) request() *pb.TxnRequest {
	r := &pb.TxnRequest{}
	for _, c := range t.changes() {
		key := []byte(c.Key)
		r.Compare = append(r.Compare, modifiedAt(c.Key, modOf(c.Old)))
		op := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}}
		if c.New != nil {
			op.Request = &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: []byte(c.New.Value), Lease: c.New.Lease}}
		}
		r.Success = append(r.Success, op)
	}
	for _, e := range t.kept {
		r.Compare = append(r.Compare, modifiedAt(e.Key, e.Mod))
	}
	for key, end := range t.exclusive {
		c := modifiedAt(key, t.plan.Revision+1)
		c.RangeEnd, c.Result = []byte(end), pb.Compare_LESS
		if !t.frozen {
			c.Target, c.TargetUnion = pb.Compare_CREATE, &pb.Compare_CreateRevision{CreateRevision: t.plan.Revision + 1}
		}
		r.Compare = append(r.Compare, c)
	}
	return r
}

// errResent replaces the failure of a transaction's second attempt, which may have failed against the first.
var errResent = errors.New("the request was interrupted, and failed when the client sent it again")

// send bypasses the client's own limit of 2 MiB, so that only the server's limits apply. The client repeats even a
// write if a server or proxy reports it as canceled, so send observes each attempt.
func (s Store) send(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	var attempts atomic.Int32 // that may have been applied
	count := grpc.OnFinish(func(err error) {
		if !refused(rpctypes.Error(err)) {
			attempts.Add(1)
		}
	})
	resp, err := clientv3.RetryKVClient(s.Client).Txn(ctx, r, count, grpc.WaitForReady(true), grpc.MaxCallSendMsgSize(math.MaxInt32))
	err = clientv3.ContextError(ctx, err)
	if err == nil && !resp.Succeeded && attempts.Load() > 1 || refused(err) && attempts.Load() > 0 {
		return nil, errResent
	}
	return resp, err
}

// ExceedsLimit reports whether a request was refused for its size or its number of operations.
func ExceedsLimit(err error) bool {
	return errors.Is(err, rpctypes.ErrTooManyOps) || errors.Is(err, rpctypes.ErrRequestTooLarge) ||
		status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max")
}

// Apply writes a plan in one transaction, or in steps if the options allow that. After a success, the plan's keys were
// as wanted at the result's revision, except for keys with a lease and Result.Overwritten. The result is valid also
// with an error.
func (s Store) Apply(ctx context.Context, p *Plan, o ApplyOptions) (Result, error) {
	r := Result{Revision: p.Revision}
	if len(p.Changes) == 0 {
		return r, nil
	}
	proven, err := s.applyAtOnce(ctx, p, &r)
	switch tooLarge := errors.As(err, new(*TooLargeError)); {
	case tooLarge && o.Steps:
		err = s.applyInSteps(ctx, p, o.Progress, &r)
	case tooLarge && len(p.Changes) > 1:
		err = cmp.Or(s.tryLargest(ctx, p), err)
	}
	undisturbed := r.Revision == p.Revision+int64(r.Steps) // no other client has written any key
	if err == nil && (r.Verified || !proven && !undisturbed) {
		err = p.readBack(ctx, &r)
	}
	return r, err
}

func (s Store) applyInSteps(ctx context.Context, p *Plan, progress func(done, total int), r *Result) error {
	steps, err := s.split(ctx, p)
	if err != nil {
		return err
	}
	for _, t := range steps {
		if err := s.commit(ctx, t, r); err != nil {
			return err
		}
		if progress != nil {
			progress(r.Applied, len(p.Changes))
		}
	}
	return nil
}

// try sends a step with a comparison that can't hold. The server checks the size and the permissions, and writes nothing.
func (s Store) try(ctx context.Context, t step) error {
	trial := t.request()
	trial.Compare[0].TargetUnion = &pb.Compare_ModRevision{ModRevision: -1}
	_, err := s.send(ctx, trial)
	return err
}

// tryLargest returns an error only if the server refuses the size of the plan's largest change, so that steps can't help.
func (s Store) tryLargest(ctx context.Context, p *Plan) error {
	largest := 0
	for i, c := range p.Changes {
		if c.bytes() > p.Changes[largest].bytes() {
			largest = i
		}
	}
	t := step{plan: p, from: largest, to: largest + 1}
	if err := s.try(ctx, t); ExceedsLimit(err) {
		return t.tooLarge(err)
	}
	return nil
}

// split divides a plan into steps that the server accepts. It tries each step, so that an oversized value or a missing
// permission stops the plan before its first write.
func (s Store) split(ctx context.Context, p *Plan) (steps []step, err error) {
	most := max(opsDefault-len(p.Exclusive), opsDefault/2) // each exclusive prefix of a step takes one comparison
	for from, n := 0, most; from < len(p.Changes); {
		t := step{plan: p, from: from, to: min(from+n, len(p.Changes))}
		switch err := s.try(ctx, t); {
		case err == nil:
			steps, from, n = append(steps, t), t.to, min(2*n, most)
		case !ExceedsLimit(err):
			return nil, t.named(err)
		case t.to-t.from == 1:
			return nil, t.tooLarge(err)
		default:
			n = (t.to - t.from) / 2
			if errors.Is(err, rpctypes.ErrTooManyOps) {
				most = n
			}
		}
	}
	return steps, nil
}

// commit sends one step, and adds it to r if it is known to be written.
func (s Store) commit(ctx context.Context, t step, r *Result) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // abandoning the request would only leave its outcome unknown
	resp, err := s.send(ctx, t.request())
	switch {
	case ExceedsLimit(err):
		return t.tooLarge(err)
	case refused(err):
		return t.named(err)
	case err != nil:
		rev, err := s.verify(ctx, t, err)
		if err != nil {
			return err
		}
		r.Revision, r.Verified = rev, true
	case !resp.Succeeded:
		return s.conflict(ctx, t)
	default:
		r.Revision = resp.Header.Revision
	}
	r.Applied, r.Steps = t.to, r.Steps+1
	return nil
}
