package grpcproxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func TestUnlistedOriginIsRefused(t *testing.T) {
	p, _, _ := startBehindProxy(t, func(c *Config) {
		c.CORS, c.AdvertiseURL, c.MetricsAddr = "http://listed.test", "proxy.test:23790", "http://"+proc.UnusedAddress(t)
	})
	for _, url := range []string{"http://" + p.Addr(), p.config.MetricsAddr} {
		for _, tt := range []struct {
			origin, host string
			want         int
		}{
			{"", "", http.StatusOK},
			{"http://listed.test", "", http.StatusOK},
			{"http://proxy.test:23790", "proxy.test:23790", http.StatusOK},
			{"http://page.test", "", http.StatusForbidden},
			{"http://rebound.test:23790", "rebound.test:23790", http.StatusForbidden},
		} {
			request := must(http.NewRequestWithContext(testContext(t), http.MethodGet, url+"/proxy/metrics", nil))(t)
			request.Header.Set("Origin", tt.origin)
			request.Host, request.Close = tt.host, true
			response := must(http.DefaultClient.Do(request))(t)
			body := must(io.ReadAll(response.Body))(t)
			response.Body.Close()
			if response.StatusCode != tt.want || tt.want != http.StatusOK && !strings.Contains(string(body), "--cors") {
				t.Errorf("%s, %+v: status %d, %.100s", url, tt, response.StatusCode, body)
			}
		}
	}
}

func TestCertificateIsNotLentBeyondLoopback(t *testing.T) {
	for name, tt := range map[string]struct {
		change  func(*Config)
		refused bool
	}{
		"an address":       {func(*Config) {}, true},
		"all addresses":    {func(c *Config) { c.ListenAddr = ":23790" }, true},
		"TLS without a CA": {func(c *Config) { c.AutoTLS = true }, true},
		"MembersTLS": {func(c *Config) {
			c.MembersFiles, c.MembersTLS = MembersFiles{}, &tls.Config{Certificates: make([]tls.Certificate, 1)}
		}, true},
		"loopback":       {func(c *Config) { c.ListenAddr = "[::1]:23790" }, false},
		"localhost":      {func(c *Config) { c.ListenAddr = "localhost:23790" }, false},
		"a CA":           {func(c *Config) { c.ClientTLS.TrustedCAFile = "ca.crt" }, false},
		"allowed":        {func(c *Config) { c.AllowClientsWithoutCert = true }, false},
		"no certificate": {func(c *Config) { c.MembersFiles = MembersFiles{TrustedCAFile: "ca.crt"} }, false},
	} {
		c := DefaultConfig()
		c.ListenAddr, c.MembersFiles = "192.0.2.1:23790", MembersFiles{CertFile: "proxy.crt", KeyFile: "proxy.key"}
		tt.change(&c)
		if err := c.check(); (err != nil) != tt.refused || err != nil && !strings.Contains(err.Error(), "--trusted-ca-file") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// No new connection makes the proxy read the list.
func TestRevocationClosesConnections(t *testing.T) {
	certs := newTestCerts(t)
	revoke := func(leaves ...*x509.Certificate) {
		if err := pki.Replace(certs.path("revoked.crl"), must(certs.ca.Revoke(leaves, time.Now(), time.Hour))(t), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	revoke()
	cert, key := certs.issue("server", "server")
	p, _, _ := startBehindProxy(t, func(c *Config) {
		c.ClientTLS = ClientTLS{CertFile: cert, KeyFile: key, TrustedCAFile: certs.path("ca.crt"), CRLFile: certs.path("revoked.crl")}
	})
	open := func(config *tls.Config) pb.Lease_LeaseKeepAliveClient {
		stream := renewals(testContext(t), t, connect(t, "https://"+p.Addr(), func(c *clientv3.Config) { c.TLS = config }))
		renew(t, stream, 1, 0)
		return stream
	}
	leaked := certs.client("alice", "alice")
	revoked, kept := open(leaked), open(certs.client("bob", "bob"))
	revoke(leaked.Certificates[0].Leaf)
	if _, err := revoked.Recv(); status.Code(err) != codes.Unavailable {
		t.Errorf("the revoked client's stream: %v", err)
	}
	renew(t, kept, 1, 0)
}

// Open streams outlive their token, but admit no new stream with that token.
func TestNewStreamNeedsValidToken(t *testing.T) {
	bothRoutes(t, jwtTokens(t)+",ttl=2s", func(t *testing.T, address string, root *clientv3.Client) {
		lease := must(root.Grant(testContext(t), 600))(t).ID
		withAuth(t, root)
		anonymous := connect(t, address)
		var ctx context.Context
		var first, second pb.Lease_LeaseKeepAliveClient
		renewal := func(stream pb.Lease_LeaseKeepAliveClient) error {
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease)}) // Recv gets the stream's error
			_, err := stream.Recv()
			return err
		}
		poll.Within(t, poll.Limit, func() error { // on a busy machine, the token can expire too early
			token := must(anonymous.Authenticate(testContext(t), "alice", "alice"))(t).Token
			ctx = metadata.AppendToOutgoingContext(testContext(t), rpctypes.TokenFieldNameGRPC, token)
			first, second = renewals(ctx, t, anonymous), renewals(ctx, t, anonymous)
			created := <-anonymous.Watch(ctx, "a", clientv3.WithCreatedNotify())
			return errors.Join(created.Err(), renewal(first), renewal(second))
		})
		poll.Until(t, "the token to expire", func() bool {
			_, err := pb.NewKVClient(anonymous.ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("a")})
			return errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken)
		})
		if err := renewal(renewals(ctx, t, anonymous)); !errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
			t.Errorf("a renewal on a new stream: %v", err)
		}
		wantRefusal(t, connect(t, address).Watch(ctx, "a", clientv3.WithCreatedNotify()), rpctypes.ErrInvalidAuthToken)
		renew(t, first, lease, 600)
		renew(t, second, lease, 600)
	})
}

func TestNamespaceRefusesAdministration(t *testing.T) {
	_, through, _ := startBehindProxy(t, func(c *Config) { c.Namespace = "a/" })
	ctx, conn := testContext(t), through.ActiveConnection()
	served := []string{"Authenticate", "AuthStatus", "MemberList", "Status", "Alarm", "Check", "List", "Watch"}
	for method, labels := range methods() {
		if !isForwarded(method) || slices.Contains(served, labels[2]) {
			continue
		}
		if err := conn.Invoke(ctx, method, &emptypb.Empty{}, &emptypb.Empty{}); !errors.Is(err, errWholeCluster) {
			t.Errorf("%s: %v", method, err)
		}
	}
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
	if _, err := pb.NewMaintenanceClient(conn).Alarm(ctx, raise); !errors.Is(err, errWholeCluster) {
		t.Errorf("raising an alarm: %v", err)
	}
	must(through.AlarmList(ctx))(t)
	must(through.AuthStatus(ctx))(t)
	must(through.MemberList(ctx))(t)
}

func TestNamespaceRevokesOnlyItsLeases(t *testing.T) {
	_, through, direct := startBehindProxy(t, func(c *Config) { c.Namespace = "a/" })
	proxyOf := func(namespace string) *clientv3.Client {
		return connect(t, startProxy(t, direct.Endpoints()[0], func(c *Config) { c.Namespace = namespace }).Addr())
	}
	ctx, twin, other := testContext(t), proxyOf("a/"), proxyOf("b/")
	for name, tt := range map[string]struct {
		granter *clientv3.Client
		keys    []string
		want    error
	}{
		"own, empty":             {through, nil, nil},
		"another proxy's, empty": {twin, nil, nil},
		"a member's, own keys":   {direct, []string{"a/1"}, nil},
		"own, shared":            {through, []string{"a/2", "b/2"}, errForeignLease},
		"a member's, other keys": {direct, []string{"b/3"}, errForeignLease},
		"a member's, empty":      {direct, nil, errForeignLease},
		"another namespace's":    {other, nil, errForeignLease},
	} {
		lease := must(tt.granter.Grant(ctx, 600))(t).ID
		for _, key := range tt.keys {
			must(direct.Put(ctx, key, "", clientv3.WithLease(lease)))(t)
		}
		_, err := through.Revoke(ctx, lease)
		if gone := must(direct.TimeToLive(ctx, lease))(t).TTL < 0; !errors.Is(err, tt.want) || gone != (tt.want == nil) {
			t.Errorf("%s: error %v, revoked: %t", name, err, gone)
		}
	}
	if _, err := through.Revoke(ctx, 1); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("an unknown lease: %v", err)
	}
	taken := int64(must(through.Grant(ctx, 600))(t).ID) + 1
	must(pb.NewLeaseClient(through.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: taken, TTL: 600}))(t)
	must(through.Grant(ctx, 600))(t) // the counter's next ID is taken
}
