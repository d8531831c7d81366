package keyspace

import (
	"context"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// Identity returns the cluster's ID and its lineage ID. The lineage is 0 if the server reports none, as etcd does.
func (s Store) Identity(ctx context.Context) (cluster, lineage uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	var header metadata.MD
	status, err := pb.NewMaintenanceClient(s.Client.ActiveConnection()).Status(ctx, &pb.StatusRequest{}, grpc.Header(&header), grpc.WaitForReady(true))
	for _, text := range header.Get("holdfast-lineage") {
		lineage, _ = strconv.ParseUint(text, 16, 64)
	}
	return status.GetHeader().GetClusterId(), lineage, err
}
