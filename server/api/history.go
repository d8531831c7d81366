package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// This file serves the times and authors of changes (package historypb).

const (
	// A page of changes ends at pageChangesMax changes or pageBytesMax bytes, but has at least one change.
	pageChangesMax = 4096
	pageBytesMax   = 1 << 20
	// attributedKeysMax limits the keys of an AttributionsRequest.
	attributedKeysMax = 1000
)

var (
	errNegative    = status.Error(codes.InvalidArgument, "holdfast: a revision, limit or time is negative: pass 0 or more")
	errTooManyKeys = status.Errorf(codes.InvalidArgument, "holdfast: the request has more than %d keys: split the request", attributedKeysMax)
)

// historyView returns a linearizable view in which the caller may read a range, and some further keys.
func (s *Service) historyView(ctx context.Context, key, end []byte, further ...[]byte) (*mvcc.View, error) {
	view, err := s.viewAt(ctx, false, 0)
	if err != nil {
		return nil, err
	}
	view, err = s.authorizeRead(ctx, view, true, func(v *state.View, c auth.Caller) error {
		err := v.PermitRange(c, key, end)
		for _, key := range further {
			err = cmp.Or(err, v.PermitRange(c, key, nil))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return view.KV, nil
}

// Changes returns one page of a range's changes.
func (s *Service) Changes(ctx context.Context, r *historypb.ChangesRequest) (*historypb.ChangesResponse, error) {
	switch {
	case len(r.Key) == 0, r.OlderThan != nil && len(r.OlderThan.Key) == 0:
		return nil, rpctypes.ErrGRPCEmptyKey
	case min(r.AfterRevision, r.Revision, r.Limit, r.OlderThan.GetModRevision()) < 0:
		return nil, errNegative
	}
	var further [][]byte
	if r.OlderThan != nil {
		further = append(further, r.OlderThan.Key) // else the call would tell whether any key had a given change
	}
	view, err := s.historyView(ctx, r.Key, r.RangeEnd, further...)
	if err != nil {
		return nil, err
	}
	limit, bytesMax := min(cmp.Or(r.Limit, pageChangesMax), pageChangesMax), int64(pageBytesMax)
	if memory := reservationOf(ctx); memory != nil {
		bytesMax = min(bytesMax, memory.all.responseMax/2) // the rest is for the header and the framing
		if err := memory.reserveRows(ctx, 2*limit); err != nil {
			return nil, err
		}
	}
	done, err := beginLongRead(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	before, err := pageStart(view, r)
	if err != nil {
		return nil, ToGRPC(err)
	}
	page := &historypb.ChangesResponse{Header: s.header(view.Revision()), CompactRevision: max(view.CompactRevision(), 0)}
	for c := range view.Changes(r.Key, r.RangeEnd, r.AfterRevision, before) {
		change := changePB(c, r)
		bytesMax -= int64(proto.Size(change))
		if n := int64(len(page.Changes)); n == limit || n > 0 && bytesMax < 0 {
			page.More = true
			break
		}
		page.Changes = append(page.Changes, change)
	}
	return page, nil
}

// pageStart returns the position below which a page's changes lie.
func pageStart(view *mvcc.View, r *historypb.ChangesRequest) (mvcc.Revision, error) {
	if max(r.AfterRevision, r.Revision, r.OlderThan.GetModRevision()) > view.Revision() {
		return mvcc.Revision{}, mvcc.ErrFutureRevision
	}
	end := mvcc.Revision{Main: cmp.Or(r.Revision, view.Revision()) + 1}
	last := r.OlderThan
	if last == nil || last.ModRevision >= end.Main {
		return end, nil
	}
	for c := range view.Changes(last.Key, nil, max(last.ModRevision-1, 0), mvcc.Revision{Main: last.ModRevision + 1}) {
		if c.KV.Version == last.Version {
			return c.Revision, nil
		}
	}
	return mvcc.Revision{}, mvcc.ErrCompacted
}

func changePB(c mvcc.Change, r *historypb.ChangesRequest) *historypb.Change {
	version := func(kv mvcc.KeyValue) *mvccpb.KeyValue {
		if r.KeysOnly {
			kv.Value = nil
		}
		return kvPB(&kv)
	}
	a := c.Attribution
	change := &historypb.Change{Kv: version(c.KV), Attribution: &historypb.Attribution{Time: a.Time, User: []byte(a.User), ExpiredLease: a.Lease}}
	if r.PrevKv && c.Prev != nil {
		change.PrevKv = version(*c.Prev)
	}
	return change
}

// Attributions returns when and by whom some keys were last changed, up to a revision.
func (s *Service) Attributions(ctx context.Context, r *historypb.AttributionsRequest) (*historypb.AttributionsResponse, error) {
	switch {
	case len(r.Keys) == 0 || slices.ContainsFunc(r.Keys, func(key []byte) bool { return len(key) == 0 }):
		return nil, rpctypes.ErrGRPCEmptyKey
	case len(r.Keys) > attributedKeysMax:
		return nil, errTooManyKeys
	case r.Revision < 0:
		return nil, errNegative
	}
	view, err := s.historyView(ctx, r.Keys[0], nil, r.Keys[1:]...)
	if err != nil {
		return nil, err
	}
	revision := cmp.Or(r.Revision, view.Revision())
	switch {
	case revision > view.Revision():
		return nil, rpctypes.ErrGRPCFutureRev
	case revision < view.CompactRevision():
		return nil, rpctypes.ErrGRPCCompacted
	}
	if err := reservationOf(ctx).reserveRows(ctx, int64(len(r.Keys))); err != nil {
		return nil, err
	}
	response := &historypb.AttributionsResponse{Header: s.header(view.Revision())}
	names := map[string][]byte{} // shared, because the response's memory is reserved only after it is built
	for _, key := range r.Keys {
		a, _ := view.AttributionAt(key, revision)
		if names[a.User] == nil {
			names[a.User] = []byte(a.User)
		}
		response.Attributions = append(response.Attributions, &historypb.Attribution{Time: a.Time, User: names[a.User], ExpiredLease: a.Lease})
	}
	return response, nil
}

// RevisionAt returns the revision that a range had at a time.
func (s *Service) RevisionAt(ctx context.Context, r *historypb.RevisionAtRequest) (*historypb.RevisionAtResponse, error) {
	switch {
	case len(r.Key) == 0:
		return nil, rpctypes.ErrGRPCEmptyKey
	case min(r.Time, r.Ago) < 0:
		return nil, errNegative
	}
	now := time.Now().UnixMilli() // before the view, which then has every change that was acknowledged by that time
	view, err := s.historyView(ctx, r.Key, r.RangeEnd)
	if err != nil {
		return nil, err
	}
	done, err := beginLongRead(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	at := cmp.Or(r.Time, max(now-r.Ago, 1))
	m := view.RevisionAt(r.Key, r.RangeEnd, at, now)
	return &historypb.RevisionAtResponse{
		Header: s.header(view.Revision()), Earliest: m.Earliest, Latest: m.Latest, TooOld: m.TooOld, Recorded: m.Recorded, Time: at, Now: now,
	}, nil
}
