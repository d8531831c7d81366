package compat

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// Both releases of a mixed cluster accept each other's simple tokens, also after an upgrade and after a rollback.
func TestTokensInMixedCluster(t *testing.T) {
	t.Parallel()
	cluster := startReleasedCluster(t)
	upgraded, old := cluster.Members[0], cluster.Members[1]
	restartWith(t, upgraded, serverBinary)
	for _, command := range [][]string{{"user", "add", "root:pw"}, {"user", "grant-role", "root", "root"}, {"auth", "enable"}} {
		run(t, nil, append(command, "--endpoints", upgraded.ClientURL, "--command-timeout=1m")...)
	}
	tokens := []string{loginAt(t, upgraded), loginAt(t, old)}
	expectAccepted(t, cluster, tokens)
	restartWith(t, old, serverBinary)
	restartWith(t, upgraded, releasedBinary(t))
	expectAccepted(t, cluster, tokens)
}

func loginAt(t *testing.T, member *proc.Member) (token string) {
	t.Helper()
	client := connect(t, member.ClientURL, "", "")
	eventually(t, func(ctx context.Context) error {
		r, err := pb.NewAuthClient(client.ActiveConnection()).Authenticate(ctx, &pb.AuthenticateRequest{Name: "root", Password: "pw"})
		token = r.GetToken()
		return err
	})
	return token
}

func expectAccepted(t *testing.T, cluster *proc.Cluster, tokens []string) {
	t.Helper()
	for _, member := range cluster.Members {
		client := pb.NewKVClient(connect(t, member.ClientURL, "", "").ActiveConnection())
		for _, token := range tokens {
			eventually(t, func(ctx context.Context) error {
				_, err := client.Range(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token), &pb.RangeRequest{Key: []byte("k")})
				return err
			})
		}
	}
}
