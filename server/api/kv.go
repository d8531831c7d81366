package api

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Range reads keys from a view, on the caller's goroutine.
func (s *Service) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if err := checkRange(r); err != nil {
		return nil, err
	}
	view, err := s.rangeView(ctx, r)
	if err != nil {
		return nil, err
	}
	if memory := reservationOf(ctx); memory != nil && !memory.asText {
		if q := rangeFromPB(r); q.Listable() {
			return s.list(ctx, view, q, memory)
		}
	}
	if err := s.reserveMemory(ctx, view, r); err != nil {
		return nil, err
	}
	res, err := s.readRange(ctx, view, r)
	if err != nil {
		return nil, ToGRPC(err)
	}
	return rangePB(s.header(res.Revision), res), nil
}

// readRange reads a range and records how long that took.
func (s *Service) readRange(ctx context.Context, view *state.View, r *pb.RangeRequest) (*mvcc.RangeResult, error) {
	began := stopwatch.Start()
	res, err := view.KV.Range(rangeFromPB(r))
	s.rangeTook(ctx, err, began.Elapsed())
	return res, err
}

// rangeTook records the time of a range, excluding waits.
func (s *Service) rangeTook(ctx context.Context, err error, took time.Duration) {
	s.backend.RangeTook(err == nil, took)
	activity.TraceOf(ctx).Add(activity.Work, took)
}

// executeReads runs a read-only transaction, and records how long that took.
func executeReads(ctx context.Context, view *state.View, txn *mvcc.TxnRequest) (*mvcc.TxnResult, error) {
	defer activity.TraceOf(ctx).Time(activity.Work, stopwatch.Start())
	return view.KV.ReadTxn(txn)
}

// catchUpMax limits how long a serializable read waits for a revision.
const catchUpMax = time.Second

// rangeView returns the state to read a range from.
func (s *Service) rangeView(ctx context.Context, r *pb.RangeRequest) (*state.View, error) {
	view, err := s.viewAt(ctx, r.Serializable, r.Revision)
	if err != nil {
		return nil, err
	}
	return s.authorizeRange(ctx, view, r)
}

// viewAt returns a view for reads up to the given revision.
//
// A serializable read may name a revision that its client has seen at another member, as client/v3's concurrency.STM
// often does. If this member has not applied that revision, viewAt waits for a linearizable view. etcd instead fails at
// once with "future revision".
func (s *Service) viewAt(ctx context.Context, serializable bool, revision int64) (*state.View, error) {
	view, err := s.backend.View(ctx, !serializable)
	if err != nil {
		return nil, ToGRPC(err)
	}
	if serializable && revision > view.KV.Revision() {
		wait, cancel := context.WithTimeout(ctx, catchUpMax)
		defer cancel()
		if newer, err := s.backend.View(wait, true); err == nil { // on an error, use the stale view
			view = newer
		}
	}
	return view, nil
}

func (s *Service) authorizeRange(ctx context.Context, view *state.View, r *pb.RangeRequest) (*state.View, error) {
	markChecked(ctx)
	if !view.Auth().Enabled() {
		return view, nil
	}
	return s.authorizeRead(ctx, view, !r.Serializable, func(v *state.View, c auth.Caller) error {
		return v.PermitRange(c, r.Key, r.RangeEnd)
	})
}

// reserveMemory waits until there is memory for the keys that a request reads in a view, if they may
// be many.
func (s *Service) reserveMemory(ctx context.Context, view *state.View, request any) error {
	if memory := reservationOf(ctx); memory != nil {
		return memory.reserveRows(ctx, rowsOf(view.KV, request))
	}
	return nil
}

// reserveForWrite waits until there is memory for a write's response, if that may have many keys. This
// is the last point at which the write can be refused for its response. The size is estimated from
// what this member has applied. Rows are reserved for both branches of a transaction, because apply can't wait for
// memory. The encoding can wait, so its estimate may rely on a predicted branch.
func (s *Service) reserveForWrite(ctx context.Context, request any, body state.Body) error {
	memory := reservationOf(ctx)
	if memory == nil {
		return nil
	}
	view, err := s.backend.View(ctx, false)
	if err != nil {
		return ToGRPC(err)
	}
	if _, err := s.authorizeWrite(ctx, body); err != nil {
		return nil // propose refuses it, in etcd's order of errors; the size of the keys stays secret
	}
	if err := s.reserveMemory(ctx, view, request); err != nil {
		return err
	}
	least, most := expectedPayload(ctx, view.KV, request, likelyBranches)
	if least > memory.all.responseMax { // the view may be stale, so a prediction is no reason to refuse
		least, _ = expectedPayload(ctx, view.KV, request, possibleBranches)
	}
	if err := memory.all.checkSize(least); err != nil {
		return err
	}
	return memory.reserveBytes(ctx, min(most, memory.all.responseMax))
}

// Put sets one key.
func (s *Service) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	if err := s.checkQuota(ctx, putCost(r), func() state.Body { return putFromPB(r) }); err != nil {
		return nil, err
	}
	if err := checkPut(r); err != nil {
		return nil, err
	}
	res, err := s.propose(ctx, putFromPB(r))
	if err != nil {
		return nil, err
	}
	return putPB(s.header(res.Revision), res.Put), nil
}

// DeleteRange deletes keys. It is never refused for lack of space.
func (s *Service) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	if err := checkDelete(r); err != nil {
		return nil, err
	}
	body := deleteFromPB(r)
	if err := s.reserveForWrite(ctx, r, body); err != nil {
		return nil, err
	}
	res, err := s.propose(ctx, body)
	if err != nil {
		return nil, err
	}
	return deletePB(s.header(res.Revision), res.Delete), nil
}

// Txn runs a transaction. A read-only transaction runs on one view, and bypasses the log.
func (s *Service) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := s.checkQuota(ctx, txnCost(r), func() state.Body { return txnFromPB(r) }); err != nil {
		return nil, err
	}
	if err := checkTxn(r, s.limits.TxnOpsMax); err != nil {
		return nil, err
	}
	txn := txnFromPB(r)
	// Under the CORRUPT alarm etcd refuses a nested transaction, as it does a write.
	if reads := txnReads(r); reads.only && !(reads.nested && s.backend.Head().Corrupt) {
		return s.readTxn(ctx, r, txn, reads)
	}
	if succeeds, ok := s.avoidsLongList(ctx, r, txn); ok {
		return s.writeWithoutList(ctx, r, succeeds)
	}
	return s.writeTxn(ctx, r, txn)
}

func (s *Service) writeTxn(ctx context.Context, r *pb.TxnRequest, txn *mvcc.TxnRequest) (*pb.TxnResponse, error) {
	if err := s.reserveForWrite(ctx, r, txn); err != nil {
		return nil, err
	}
	res, err := s.propose(ctx, txn)
	if err != nil {
		return nil, err
	}
	return txnPB(s.header(res.Revision), res.Txn), nil
}

func (s *Service) readTxn(ctx context.Context, r *pb.TxnRequest, txn *mvcc.TxnRequest, reads readsOfTxn) (*pb.TxnResponse, error) {
	view, err := s.viewAt(ctx, reads.serializable, reads.revision)
	if err != nil {
		return nil, err
	}
	view, err = s.authorizeRead(ctx, view, !reads.serializable, func(v *state.View, c auth.Caller) error { return v.Permit(c, txn) })
	if err != nil {
		return nil, err
	}
	if err := s.reserveMemory(ctx, view, r); err != nil {
		return nil, err
	}
	if comparesRanges(r) {
		done, err := budget.ConnOf(ctx).Scan(ctx)
		if err != nil {
			return nil, ToGRPC(err)
		}
		defer done()
	}
	res, err := executeReads(ctx, view, txn)
	if err != nil {
		return nil, ToGRPC(err)
	}
	return txnPB(s.header(res.Revision), res), nil
}

// beginLongRead waits until the request's connection may begin a read whose time grows with the stored data. Unless it
// fails, the caller must call done. Ranges don't need this limit, because they wait for the memory of their rows.
func beginLongRead(ctx context.Context) (done func(), err error) {
	release, err := budget.ConnOf(ctx).Scan(ctx)
	began := stopwatch.Start()
	return func() { release(); activity.TraceOf(ctx).Time(activity.Work, began) }, ToGRPC(err)
}

// comparesRanges reports whether a transaction, or a transaction inside it, compares a range.
func comparesRanges(r *pb.TxnRequest) bool {
	nested := func(op *pb.RequestOp) bool { return op.GetRequestTxn() != nil && comparesRanges(op.GetRequestTxn()) }
	return slices.ContainsFunc(r.Compare, comparesRange) || slices.ContainsFunc(r.Success, nested) || slices.ContainsFunc(r.Failure, nested)
}

// readsOfTxn holds the properties that select a transaction's read path.
type readsOfTxn struct {
	only         bool  // no branch writes
	nested       bool  // etcd runs a nested transaction like a write
	serializable bool  // all reads are serializable, none is nested, and comparisons don't stand alone
	revision     int64 // the highest requested revision
}

// txnReads classifies a transaction. Only a range can ask for a stale result, so a transaction that only compares, such
// as the check of a lock's owner, is linearizable. etcd serves that transaction from the member's own state.
func txnReads(r *pb.TxnRequest) readsOfTxn {
	onlyCompares := len(r.GetCompare()) > 0 && len(r.GetSuccess())+len(r.GetFailure()) == 0
	reads := readsOfTxn{only: true, serializable: !onlyCompares}
	for _, ops := range [2][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()} {
		for _, op := range ops {
			if inner := op.GetRequestTxn(); inner != nil && txnReads(inner).only {
				reads.nested, reads.serializable = true, false
				continue
			}
			read := op.GetRequestRange()
			if read == nil {
				return readsOfTxn{}
			}
			reads.serializable = reads.serializable && read.Serializable
			reads.revision = max(reads.revision, read.Revision)
		}
	}
	return reads
}

// Compact removes the history below a revision. The history is unreadable when Compact returns, and its memory is freed
// incrementally. The request's Physical flag therefore has no effect.
func (s *Service) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	res, err := s.propose(ctx, &state.CompactRequest{Revision: r.Revision})
	if err != nil {
		return nil, err
	}
	return &pb.CompactionResponse{Header: s.header(res.Revision)}, nil
}
