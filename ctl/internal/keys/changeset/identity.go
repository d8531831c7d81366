package changeset

import (
	"context"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/server/api"
)

// Identity tells a cluster's history from all others.
type Identity struct {
	Cluster uint64
	Lineage uint64 // 0 if the server reports none, as etcd does
	Stamp   uint64 // of the requested log entry; 0 if unknown
	// Confirmed is true if the member had applied every acknowledged write. etcd never says so.
	Confirmed bool
	Revision  int64
}

// Identity returns the identity of the cluster's log up to an entry. It needs a quorum, but also works at a learner.
func (s Store) Identity(ctx context.Context, entry uint64) (Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, api.StampField, strconv.FormatUint(entry, 10))
	var header metadata.MD
	status, err := pb.NewMaintenanceClient(s.Client.ActiveConnection()).Status(ctx, &pb.StatusRequest{}, grpc.Header(&header), grpc.WaitForReady(true))
	if err != nil {
		return Identity{}, clientv3.ContextError(ctx, err)
	}
	id := Identity{Cluster: status.Header.GetClusterId(), Lineage: api.LineageOf(header), Revision: status.Header.GetRevision()}
	for _, text := range header.Get(api.StampField) {
		id.Stamp, err = strconv.ParseUint(text, 16, 64)
		id.Confirmed = err == nil
	}
	return id, err
}
