package api

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// This file is the fast path for KV requests. Most requests pass every check against this
// member's local state and then only wait for the cluster. Such a "direct" request completes
// through a callback, so no goroutine blocks on it:
//
//	Begin ─▶ Direct.ProposeAsync or ViewAsync ─▶ the cluster ─▶ ready ─▶ Outcome.Response
//
// Local state may be stale, so the fast path never rejects a request because of it. If a check
// fails, the request takes the slow path: the Service's ordinary method, which runs on its own
// goroutine and can consult the cluster before it returns an error.

// Direct is the asynchronous part of a Backend. The backend may defer submitted
// requests until the RPC server signals the end of a batch (rpc.Options.Flush).
type Direct interface {
	// ProposeAsync is the asynchronous form of Backend.Propose. If it returns false, the caller must use
	// Propose instead. Otherwise ready is called exactly once, and must not block.
	ProposeAsync(ctx context.Context, caller auth.Caller, body state.Body, ready func(*state.Result, error)) bool
	// ViewAsync is the asynchronous form of Backend.View, with the same contract as ProposeAsync.
	ViewAsync(ctx context.Context, linearizable bool, ready func(*state.View, error)) bool
	// Renew is the asynchronous form of Backend.KeepAlive, with the same contract as ProposeAsync.
	Renew(lease int64, ready func(ttl int64, err error)) bool
}

// Outcome holds the state and the result of one direct request. It must not be copied after Begin.
type Outcome struct {
	outcomeState
	// The methods applied and seen, which are bound once because binding allocates.
	onApplied func(*state.Result, error)
	onSeen    func(*state.View, error)
}

type outcomeState struct {
	service *Service
	ctx     context.Context
	request any
	ready   func()
	result  *state.Result
	view    *state.View
	err     error
	space   *responseSpace
	put     mvcc.PutRequest // the command, if the request is a put
}

// Reset drops the references to a completed request, and lets another request reuse the memory of the response. The
// response must no longer be in use. Calling Reset is optional.
func (o *Outcome) Reset() {
	if o.space != nil {
		o.space.free()
	}
	o.outcomeState = outcomeState{}
}

// Begin starts a request on the fast path. If it returns false, it has had no effect and the caller
// must use the slow path. Otherwise ready is called when o.Response is available; ready must not
// block.
func (s *Service) Begin(ctx context.Context, request any, o *Outcome, ready func()) bool {
	if head := s.backend.Head(); head.conditions().Diverts(condition.KVRequests) || !short(request) {
		return false
	}
	if o.onSeen == nil {
		o.onApplied, o.onSeen = o.applied, o.seen
	}
	o.outcomeState = outcomeState{service: s, ctx: ctx, request: request, ready: ready}
	switch r := request.(type) {
	case *pb.RangeRequest:
		return checkRange(r) == nil && o.look(!r.Serializable)
	case *pb.PutRequest:
		o.put = *putFromPB(r)
		return checkPut(r) == nil && o.write(putCost(r), &o.put)
	case *pb.DeleteRangeRequest:
		return checkDelete(r) == nil && o.write(0, deleteFromPB(r))
	case *pb.TxnRequest:
		if checkTxn(r, s.limits.TxnOpsMax) != nil {
			return false
		}
		if reads := txnReads(r); reads.only {
			return o.look(!reads.serializable)
		}
		return o.write(txnCost(r), txnFromPB(r))
	}
	return false
}

// short reports whether the cost of a request is small regardless of the stored data. The response
// may be built on the apply actor's goroutine, where it delays all writes.
//
// A count at the current revision is short: it visits two paths of the index, whatever its filters.
// No other range is, even with a limit of one key: it may skip many tombstones first, and must
// count the remaining keys.
func short(request any) bool {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return len(r.RangeEnd) == 0 || r.CountOnly && r.Revision == 0
	case *pb.DeleteRangeRequest:
		return !manyDeleted(r)
	case *pb.TxnRequest:
		if len(r.Compare)+len(r.Success)+len(r.Failure) > shortOpsMax {
			return false
		}
		if slices.ContainsFunc(r.Compare, comparesRange) {
			return false
		}
		for _, ops := range [2][]*pb.RequestOp{r.Success, r.Failure} {
			for _, op := range ops {
				if op.GetRequestTxn() != nil || !short(requestOf(op)) {
					return false
				}
			}
		}
	}
	return true
}

// comparesRange reports whether a comparison may visit any number of keys.
func comparesRange(c *pb.Compare) bool { return len(c.GetRangeEnd()) > 0 }

// shortOpsMax is the maximum number of comparisons and operations in a short transaction.
const shortOpsMax = 100

// write submits a command. It returns false if an alarm, the quota, the memory limit or a
// permission might reject the command.
func (o *Outcome) write(cost int64, body state.Body) bool {
	s := o.service
	head := s.backend.Head()
	kind := condition.Writes
	if cost > 0 {
		kind = condition.GrowingWrites
	}
	if head.conditions().Diverts(kind) || cost > 0 && s.overQuota(head.Bytes+cost) {
		return false
	}
	var caller auth.Caller
	if v := s.backend.Auth(); v.Enabled() {
		var err error
		if caller, err = s.authorizer.caller(o.ctx, v); err != nil || state.PermitKeys(v, caller, body) != nil {
			return false
		}
	}
	return s.backend.ProposeAsync(o.ctx, caller, body, o.onApplied)
}

func (o *Outcome) look(linearizable bool) bool {
	return o.service.backend.ViewAsync(o.ctx, linearizable, o.onSeen)
}

func (o *Outcome) applied(result *state.Result, err error) {
	o.result, o.err = result, err
	o.ready()
}

func (o *Outcome) seen(view *state.View, err error) {
	o.view, o.err = view, err
	o.ready()
}

// Response builds the response. If decided is false, the request has had no effect and must be
// retried on the slow path.
func (o *Outcome) Response() (response any, decided bool, err error) {
	if o.err == nil && o.result != nil {
		o.err = o.result.Err
	}
	switch {
	case o.err == replica.ErrLeaderChanged: // only for reads; Backend.View retries with the next leader
		return nil, false, nil
	case o.err == replica.ErrDiskStalled: // an interceptor may pass the request to another member
		return nil, false, nil
	case o.err != nil:
		return nil, !credentialsRefused(o.err), ToGRPC(o.err)
	case o.view != nil:
		return o.read()
	}
	space := o.newSpace(o.result.Revision)
	switch o.request.(type) {
	case *pb.PutRequest:
		return space.putPB(o.result.Put), true, nil
	case *pb.DeleteRangeRequest:
		return deletePB(&space.header, o.result.Delete), true, nil
	}
	return txnPB(&space.header, o.result.Txn), true, nil
}

// newSpace returns the memory for the response, with the header filled in.
func (o *Outcome) newSpace(revision int64) *responseSpace {
	o.space = responseSpaces.Get().(*responseSpace)
	fillHeader(&o.space.header, o.service.backend.Head(), revision)
	return o.space
}

// read executes a read-only request on the view.
func (o *Outcome) read() (response any, decided bool, err error) {
	s, view := o.service, o.view
	switch r := o.request.(type) {
	case *pb.RangeRequest:
		permit := func(v *state.View, c auth.Caller) error { return v.PermitRange(c, r.Key, r.RangeEnd) }
		if r.Serializable && r.Revision > view.Revision() || !o.permits(permit) {
			return nil, false, nil
		}
		res, err := s.readRange(o.ctx, view, r)
		if err != nil {
			return nil, true, ToGRPC(err)
		}
		return o.newSpace(res.Revision).rangePB(res), true, nil
	case *pb.TxnRequest:
		txn, reads := txnFromPB(r), txnReads(r)
		permit := func(v *state.View, c auth.Caller) error { return v.Permit(c, txn) }
		if reads.serializable && reads.revision > view.Revision() || !o.permits(permit) {
			return nil, false, nil
		}
		res, err := executeReads(o.ctx, view, txn)
		if err != nil {
			return nil, true, ToGRPC(err)
		}
		return txnPB(s.header(res.Revision), res), true, nil
	}
	panic("api: view passed to a request that is not a read")
}

// permits reports whether the caller is authorized, according to the view being read.
func (o *Outcome) permits(check func(*state.View, auth.Caller) error) bool {
	return !o.view.Auth().Enabled() || o.service.authorizeAt(o.ctx, o.view, check) == nil
}
