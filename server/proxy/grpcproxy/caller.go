package grpcproxy

import (
	"context"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// caller is the request metadata that affects how members respond. Clients share a stream to a member only if their
// callers are equal.
type caller struct {
	token  string // authentication token; empty if there is none
	leader string // "true" if the request requires a leader
}

// bareToken is the header in which HTTP clients send the token; members accept it too.
const bareToken = "authorization"

func callerOf(ctx context.Context) (c caller) {
	md, _ := metadata.FromIncomingContext(ctx)
	c.token = first(md, rpctypes.TokenFieldNameGRPC)
	if c.token == "" {
		c.token = first(md, bareToken)
	}
	c.leader = first(md, rpctypes.MetadataRequireLeaderKey)
	return c
}

func first(md metadata.MD, key string) string {
	if values := md.Get(key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// header returns the caller as metadata for requests to members.
func (c caller) header() metadata.MD {
	md := metadata.MD{}
	if c.token != "" {
		md.Set(rpctypes.TokenFieldNameGRPC, c.token)
	}
	if c.leader != "" {
		md.Set(rpctypes.MetadataRequireLeaderKey, c.leader)
	}
	return md
}

// outgoingContext returns the context for requests to members on behalf of a client.
func outgoingContext(ctx context.Context) context.Context {
	out := callerOf(ctx).header()
	in, _ := metadata.FromIncomingContext(ctx)
	if version := first(in, rpctypes.MetadataClientAPIVersionKey); version != "" {
		out.Set(rpctypes.MetadataClientAPIVersionKey, version) // members count clients by version
	}
	out.Set(stampField, in.Get(stampField)...)
	return metadata.NewOutgoingContext(ctx, out)
}
