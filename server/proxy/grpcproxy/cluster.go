package grpcproxy

import (
	"context"
	"os"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// clusterServer implements MemberList to return the proxies instead of the members, so that clients which sync their
// endpoints keep using the proxies. Other membership requests are forwarded.
type clusterServer struct {
	pb.UnimplementedClusterServer
	members   pb.ClusterClient
	advertise string    // this proxy's address; if empty, clients see the members
	resolver  *resolver // discovers the other proxies; may be nil
}

// registerCluster registers only MemberList, so that the other methods reach the forwarder.
func registerCluster(s *grpc.Server, c *clusterServer) {
	desc := pb.Cluster_ServiceDesc
	desc.Methods = nil
	for _, m := range pb.Cluster_ServiceDesc.Methods {
		if m.MethodName == "MemberList" {
			desc.Methods = append(desc.Methods, m)
		}
	}
	s.RegisterService(&desc, c)
}

// MemberList returns the endpoints that clients will use.
func (c *clusterServer) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if c.advertise == "" {
		return c.members.MemberList(ctx, r)
	}
	resp := &pb.MemberListResponse{Header: &pb.ResponseHeader{}}
	if c.resolver != nil {
		resp.Members = c.resolver.proxies()
	}
	if len(resp.Members) == 0 {
		resp.Members = []*pb.Member{{Name: hostname(), ClientURLs: []string{c.advertise}}}
	}
	return resp, nil
}

// hostname returns the proxy's name, or "" if the host name is unknown.
func hostname() string {
	name, _ := os.Hostname()
	return name
}
