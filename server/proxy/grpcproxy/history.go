package grpcproxy

import (
	"context"

	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// historyServer forwards requests for the times and authors of changes, and maps their keys into the namespace. No
// response is cached, so a member checks every caller's permission.
type historyServer struct {
	historypb.UnsafeHistoryServer
	client    historypb.HistoryClient
	members   *members
	namespace namespace
}

func (s *historyServer) Changes(ctx context.Context, r *historypb.ChangesRequest) (*historypb.ChangesResponse, error) {
	if err := s.namespace.translate(&r.Key, &r.RangeEnd); err != nil {
		return nil, err
	}
	if r.OlderThan != nil {
		r.OlderThan.Key = s.namespace.addToKey(r.OlderThan.Key)
	}
	resp, err := readWithRetry(ctx, s.members, s.client.Changes, r)
	for _, c := range resp.GetChanges() {
		s.namespace.stripAll(c.Kv, c.PrevKv)
	}
	return resp, err
}

func (s *historyServer) Attributions(ctx context.Context, r *historypb.AttributionsRequest) (*historypb.AttributionsResponse, error) {
	for i, key := range r.Keys {
		r.Keys[i] = s.namespace.addToKey(key)
	}
	return readWithRetry(ctx, s.members, s.client.Attributions, r)
}

func (s *historyServer) RevisionAt(ctx context.Context, r *historypb.RevisionAtRequest) (*historypb.RevisionAtResponse, error) {
	if err := s.namespace.translate(&r.Key, &r.RangeEnd); err != nil {
		return nil, err
	}
	return readWithRetry(ctx, s.members, s.client.RevisionAt, r)
}
