package server

import (
	"context"
	"errors"
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
)

// openDetour connects to the peer port of one member, as another member does.
func (c *cluster) openDetour(from, to int) *grpc.ClientConn {
	sender := c.members[from]
	c.await("a lineage", func() bool { return sender.Status().Lineage != 0 && c.members[to].Status().Lineage != 0 })
	st := sender.Status()
	receiver, _ := st.Raft.Config.Config.Find(raft.NodeID(c.members[to].MemberID()))
	conn, err := grpc.NewClient("passthrough:///member", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return sender.memberClient().DialDetour(ctx, receiver, st.Lineage)
		}))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	return conn
}

func putOver(ctx context.Context, conn *grpc.ClientConn) error {
	return failure(pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("detour")}))
}

// clientsOverTLS leaves the peer URLs plain.
func clientsOverTLS(files TLS) func(*Config) {
	return func(cfg *Config) {
		cfg.ClientTLS, cfg.BcryptCost = files, 4
		cfg.ListenClientURLs, cfg.AdvertiseClientURLs = https(cfg.ListenClientURLs), https(cfg.AdvertiseClientURLs)
	}
}

func TestDetourServesOnlyItsMethods(t *testing.T) {
	t.Parallel()
	for _, server := range []string{DefaultConfig().RPCServer, settings.RPCServerGo} {
		conn := newCluster(t, 1, func(cfg *Config) { cfg.RPCServer = server }).openDetour(0, 0)
		ctx := within(t, poll.Limit)
		if err := putOver(ctx, conn); err != nil {
			t.Fatalf("%s: put: %v", server, err)
		}
		if _, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("detour")}); status.Code(err) != codes.Unimplemented {
			t.Errorf("%s: a range of one key, which has a fast path: %v", server, err)
		}
		for _, service := range []grpc.ServiceDesc{pb.Lease_ServiceDesc, pb.Watch_ServiceDesc, pb.Cluster_ServiceDesc, pb.Auth_ServiceDesc, pb.Maintenance_ServiceDesc} {
			for _, method := range methodsOf(service) {
				if err := callWithoutArguments(ctx, conn, method); !errors.Is(err, errDetourMethod) {
					t.Errorf("%s: %s: %v", server, method, err)
				}
			}
		}
	}
}

var errDetourMethod = status.Error(codes.Unimplemented, "holdfast: the peer port doesn't serve this method: use a client URL")

func methodsOf(service grpc.ServiceDesc) (paths []string) {
	for _, m := range service.Methods {
		paths = append(paths, "/"+service.ServiceName+"/"+m.MethodName)
	}
	for _, s := range service.Streams {
		paths = append(paths, "/"+service.ServiceName+"/"+s.StreamName)
	}
	return paths
}

// callWithoutArguments sends an empty message to a method of any kind, and returns the error of the first response.
func callWithoutArguments(ctx context.Context, conn *grpc.ClientConn, method string) error {
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	if err != nil {
		return err
	}
	_ = stream.SendMsg(&pb.StatusRequest{}) // RecvMsg reports the status
	return stream.RecvMsg(&pb.StatusRequest{})
}

func TestDetourNeedsVerifiedCertificate(t *testing.T) {
	t.Parallel()
	files := newTestCerts(t).issue("root", "127.0.0.1")
	unverified := TLS{CertFile: files.CertFile, KeyFile: files.KeyFile}
	for name, c := range map[string]struct {
		edit func(*Config)
		want error
	}{
		"plain peer URL":                 {clientsOverTLS(files), rpctypes.ErrGRPCUserEmpty},
		"plain peer URL, grpc-go":        {func(cfg *Config) { clientsOverTLS(files)(cfg); cfg.RPCServer = settings.RPCServerGo }, rpctypes.ErrGRPCUserEmpty},
		"peer TLS that verifies nothing": {overTLS(files, TLS{Auto: true}), rpctypes.ErrGRPCUserEmpty},
		"peer TLS with a CA":             {overTLS(files, files), nil},
		"clients need no certificate":    {clientsOverTLS(unverified), nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newCluster(t, 1, c.edit, func(cfg *Config) { cfg.DataDir = t.TempDir() })
			err := putOver(within(t, poll.Limit), cluster.openDetour(0, 0))
			if written := cluster.members[0].Status().Revision > 1; !errors.Is(err, c.want) || written != (c.want == nil) {
				t.Errorf("%v, want %v; written: %t", err, c.want, written)
			}
		})
	}
}

// Users protect a detour in place of a certificate, but only while authentication is enabled.
func TestDetourFollowsAuthentication(t *testing.T) {
	t.Parallel()
	certs := newTestCerts(t)
	c := newCluster(t, 1, clientsOverTLS(certs.issue("root", "127.0.0.1")))
	root, conn, ctx := clientOverTLS(t, c.configs[0].AdvertiseClientURLs, certs.config("root")), c.openDetour(0, 0), within(t, poll.Limit)
	if err := errors.Join(failure(root.UserAdd(ctx, "root", "secret")), failure(root.UserGrantRole(ctx, "root", "root")), failure(root.AuthEnable(ctx))); err != nil {
		t.Fatal(err)
	}
	login, err := root.Authenticate(ctx, "root", "secret")
	if err != nil {
		t.Fatal(err)
	}
	if err := putOver(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token), conn); err != nil {
		t.Errorf("a put with a token: %v", err)
	}
	if _, err := root.AuthDisable(ctx); err != nil {
		t.Fatal(err)
	}
	if err := putOver(ctx, conn); !errors.Is(err, rpctypes.ErrGRPCUserEmpty) {
		t.Errorf("a put on the same connection, without authentication: %v", err)
	}
}

func TestRefusedDetourNamesDisk(t *testing.T) {
	t.Parallel()
	certs := newTestCerts(t)
	c := newCluster(t, 3, inMemory, clientsOverTLS(certs.issue("root", "127.0.0.1")))
	leader := c.leader()
	full := (leader + 1) % 3
	root := clientOverTLS(t, c.configs[leader].AdvertiseClientURLs, certs.config("root"))
	kv := pb.NewKVClient(clientOverTLS(t, c.configs[full].AdvertiseClientURLs, certs.config("root")).ActiveConnection())
	ctx, put := t.Context(), &pb.PutRequest{Key: []byte("own")}
	c.fillDisk(full)
	putMiB(t, root, 68)
	poll.Until(t, "a refused read", func() bool { return namesDisk(failure(kv.Range(ctx, &pb.RangeRequest{Key: put.Key}))) })
	if _, err := kv.Put(ctx, put); !namesDisk(err) {
		t.Errorf("a put: %v, want the member's refusal", err)
	}
	if got, err := root.Get(ctx, "own"); err != nil || got.Count != 0 {
		t.Errorf("after a refused put: %v, %v", got, err)
	}
}
