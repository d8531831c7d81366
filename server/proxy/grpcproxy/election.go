package grpcproxy

import (
	"context"

	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
)

// electionServer forwards election requests, and maps their names and keys into the namespace.
type electionServer struct {
	v3electionpb.UnsafeElectionServer
	client    v3electionpb.ElectionClient
	namespace namespace
	cache     *cache
}

var _ v3electionpb.ElectionServer = (*electionServer)(nil)

func (s *electionServer) Campaign(ctx context.Context, r *v3electionpb.CampaignRequest) (*v3electionpb.CampaignResponse, error) {
	r.Name = s.namespace.add(r.Name)
	resp, err := s.client.Campaign(ctx, r)
	if err != nil {
		s.cache.clear(0) // the campaign may still win
		return nil, err
	}
	if l := resp.Leader; l != nil {
		l.Name, l.Key = s.namespace.strip(l.Name), s.namespace.strip(l.Key)
		s.cache.written(resp.Header.GetRevision(), interval{key: l.Key})
	}
	return resp, nil
}

// addLeader adds the namespace to the leader's name and key, and returns the key without it.
func (s *electionServer) addLeader(l *v3electionpb.LeaderKey) (known interval) {
	if l == nil {
		return interval{}
	}
	known.key = l.Key
	l.Name, l.Key = s.namespace.add(l.Name), s.namespace.addToKey(l.Key)
	return known
}

func (s *electionServer) Proclaim(ctx context.Context, r *v3electionpb.ProclaimRequest) (*v3electionpb.ProclaimResponse, error) {
	touched := s.addLeader(r.Leader)
	resp, err := s.client.Proclaim(ctx, r)
	s.cache.written(resp.GetHeader().GetRevision(), touched)
	return resp, err
}

func (s *electionServer) Resign(ctx context.Context, r *v3electionpb.ResignRequest) (*v3electionpb.ResignResponse, error) {
	touched := s.addLeader(r.Leader)
	resp, err := s.client.Resign(ctx, r)
	s.cache.written(resp.GetHeader().GetRevision(), touched)
	return resp, err
}

func (s *electionServer) Leader(ctx context.Context, r *v3electionpb.LeaderRequest) (*v3electionpb.LeaderResponse, error) {
	r.Name = s.namespace.add(r.Name)
	resp, err := s.client.Leader(ctx, r)
	s.namespace.stripAll(resp.GetKv())
	return resp, err
}

func (s *electionServer) Observe(r *v3electionpb.LeaderRequest, stream grpc.ServerStreamingServer[v3electionpb.LeaderResponse]) error {
	r.Name = s.namespace.add(r.Name)
	from, err := s.client.Observe(stream.Context(), r)
	if err != nil {
		return err
	}
	return relay(from, func(resp *v3electionpb.LeaderResponse) error {
		s.namespace.stripAll(resp.GetKv())
		return stream.Send(resp)
	})
}
