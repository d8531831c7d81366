package serve

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/cli/srv"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/server/proxy/grpcproxy"
	"github.com/holdfast-db/holdfast/server/proxy/tcpproxy"
	"github.com/holdfast-db/holdfast/server/settings"
)

const grpcProxyHelp = `Reduce the load that many clients put on a cluster. The proxy coalesces watches on
the same keys, sends lease keep-alives over one stream, and caches serializable
reads. Requests go to the healthy members in round-robin order, or to all members if
none is healthy. Watches and keep-alives move away from an unhealthy member. With
--namespace, the proxy adds a prefix to every key, and removes it from responses.
It then refuses snapshots, administration, and the revocation of a lease with other keys.

A serializable read can miss a recent write, even the client's own. With
--experimental-serializable-ordering, it sees every put, deletion and transaction that
this proxy has acknowledged. With authentication enabled, the proxy forwards each
client's token, caches no read that has a token, and coalesces only the watches of clients
with the same token.

A member list request returns --advertise-client-url, so that clients stay with the
proxy. With --resolver-prefix, it returns all proxies registered under that prefix.
If --advertise-client-url is empty, it returns the members themselves.

/metrics and /health are forwarded to a member; /proxy/metrics and /proxy/health
describe the proxy.`

const grpcProxyExample = `  # a proxy for three members, and a client of it
  holdfast grpc-proxy start --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379 \
    --listen-addr 127.0.0.1:23790 --advertise-client-url 127.0.0.1:23790
  holdfast watch greeting --endpoints 127.0.0.1:23790

  # an application whose keys are stored under app/
  holdfast grpc-proxy start --endpoints 10.0.0.1:2379 --namespace app/ --listen-addr 127.0.0.1:23791

  # the first of two proxies that list each other: clients learn both addresses
  holdfast grpc-proxy start --endpoints 10.0.0.1:2379 --listen-addr 10.0.1.1:23790 \
    --advertise-client-url 10.0.1.1:23790 --resolver-prefix proxies --resolver-ttl 60

  # TLS on both sides; the certificate presented to members must not have a common name
  holdfast grpc-proxy start --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert proxy.crt --key proxy.key \
    --cert-file server.crt --key-file server.key --trusted-ca-file ca.crt --listen-addr 10.0.1.1:23790`

type grpcProxyFlags struct {
	config    grpcproxy.Config
	discovery conn.DiscoveryFlags
	suites    []string
	debug     bool
}

func newGRPCProxy() *cobra.Command {
	cmd := &cobra.Command{Use: "grpc-proxy <subcommand>", Short: "Coalesce many clients' watches, leases and reads (gRPC proxy)", Long: grpcProxyHelp, Example: grpcProxyExample}
	cmd.AddCommand(newGRPCProxyStart())
	return cmd
}

func newGRPCProxyStart() *cobra.Command {
	f := &grpcProxyFlags{config: grpcproxy.DefaultConfig()}
	cmd := &cobra.Command{Use: "start", Short: "Start the proxy", Long: grpcProxyHelp, Example: grpcProxyExample, Args: cobra.NoArgs}
	f.bindMembers(cmd)
	f.bindClients(cmd)
	f.bindWork(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		ctx, log, done := startProxy(f.debug)
		defer done()
		return f.start(ctx, log)
	})
	return cmd
}

// bindMembers adds the flags about the members' side.
func (f *grpcProxyFlags) bindMembers(cmd *cobra.Command) {
	c, flags := &f.config, cmd.Flags()
	flags.StringSliceVar(&c.Endpoints, "endpoints", c.Endpoints, "members to forward requests to, each HOST:PORT or a client URL, separated by commas")
	flags.DurationVar(&c.AutoSync, "endpoints-auto-sync-interval", 0, "interval for refreshing --endpoints from the cluster's member list (0: never)")
	f.discovery.Bind(cmd)
	flags.StringVar(&c.MembersFiles.CertFile, "cert", "", "client certificate (PEM) presented to members; must not have a common name")
	flags.StringVar(&c.MembersFiles.KeyFile, "key", "", "private key (PEM) for --cert")
	flags.StringVar(&c.MembersFiles.TrustedCAFile, "cacert", "", "CA certificates (PEM) for verifying members")
	flags.BoolVar(&c.MembersFiles.InsecureSkipVerify, "insecure-skip-tls-verify", false, "accept any certificate from a member (for tests only)")
	flags.IntVar(&c.SendBytesMax, "max-send-bytes", c.SendBytesMax, "maximum size of a message to a member, in bytes")
	flags.IntVar(&c.RecvBytesMax, "max-recv-bytes", c.RecvBytesMax, "maximum size of a message from a member, in bytes")
	flags.DurationVar(&c.DialKeepAliveTime, "dial-keepalive-time", 0, "idle time after which the proxy pings a member (0: never)")
	flags.DurationVar(&c.DialKeepAliveTimeout, "dial-keepalive-timeout", c.DialKeepAliveTimeout, "time to wait for a member's ping response before closing the connection")
	flags.BoolVar(&c.PermitWithoutStream, "permit-without-stream", false, "ping members even when no request is in flight")
}

// bindClients adds the flags about the clients' side.
func (f *grpcProxyFlags) bindClients(cmd *cobra.Command) {
	c, flags := &f.config, cmd.Flags()
	flags.StringVar(&c.ListenAddr, "listen-addr", c.ListenAddr, "HOST:PORT at which clients connect to the proxy")
	flags.StringVar(&c.AdvertiseURL, "advertise-client-url", c.AdvertiseURL, "address at which clients reach the proxy; returned as the member list")
	flags.StringVar(&c.MetricsAddr, "metrics-addr", "", "URL of an additional listener for /metrics, /health, /proxy/metrics and /proxy/health")
	flags.StringVar(&c.CORS, "cors", "", "origins of the web pages that may send HTTP requests, separated by commas; * for all")
	flags.StringVar(&c.ClientTLS.CertFile, "cert-file", "", "server certificate (PEM) presented to clients")
	flags.StringVar(&c.ClientTLS.KeyFile, "key-file", "", "private key (PEM) for --cert-file")
	flags.StringVar(&c.ClientTLS.TrustedCAFile, "trusted-ca-file", "", "CA certificates (PEM) for verifying clients; makes client certificates mandatory")
	flags.BoolVar(&c.AllowClientsWithoutCert, "allow-clients-without-cert", false, "with --cert, listen beyond loopback even without --trusted-ca-file")
	flags.StringVar(&c.ClientTLS.CRLFile, "client-crl-file", "", "refuse the client certificates that this revocation list (CRL) names")
	flags.StringSliceVar(&f.suites, "listen-cipher-suites", nil, "cipher suites for TLS 1.2, by their Go names (default: Go's list)")
	flags.StringVar(&c.ClientTLS.MinVersion, "tls-min-version", c.ClientTLS.MinVersion, "minimum TLS version: TLS1.2 or TLS1.3")
	flags.StringVar(&c.ClientTLS.MaxVersion, "tls-max-version", "", "maximum TLS version: TLS1.2, TLS1.3, or empty for Go's default")
	flags.BoolVar(&c.AutoTLS, "auto-tls", false, "serve TLS with a self-signed certificate, stored in --data-dir")
	flags.UintVar(&c.SelfSignedYears, "self-signed-cert-validity", c.SelfSignedYears, "validity of the --auto-tls certificate, in years")
	flags.StringVar(&c.DataDir, "data-dir", c.DataDir, "directory for the --auto-tls certificate; the proxy stores nothing else")
	flags.DurationVar(&c.KeepAliveMinTime, "grpc-keepalive-min-time", c.KeepAliveMinTime, "minimum interval between a client's pings; a client that pings more often is disconnected")
	flags.DurationVar(&c.KeepAliveInterval, "grpc-keepalive-interval", c.KeepAliveInterval, "idle time after which the proxy pings a client (0: gRPC's default)")
	flags.DurationVar(&c.KeepAliveTimeout, "grpc-keepalive-timeout", c.KeepAliveTimeout, "time to wait for a client's ping response before disconnecting (0: gRPC's default)")
	flags.Uint32Var(&c.MaxConcurrentStreams, "max-concurrent-streams", c.MaxConcurrentStreams, "maximum number of concurrent requests and streams per client connection")
}

// bindWork adds the flags that control the proxy's handling of requests.
func (f *grpcProxyFlags) bindWork(cmd *cobra.Command) {
	c, flags := &f.config, cmd.Flags()
	flags.BoolVar(&c.IgnoreHealth, "ignore-health", false, ignoreHealthUsage)
	flags.StringVar(&c.Namespace, "namespace", "", "prefix that the proxy adds to every key")
	flags.StringVar(&c.ResolverPrefix, "resolver-prefix", "", "key prefix under which proxies register to find each other")
	flags.IntVar(&c.ResolverTTL, "resolver-ttl", 0, "TTL of a proxy's registration, in seconds")
	flags.BoolVar(&c.Ordering, "experimental-serializable-ordering", false, "never serve a serializable read at an older revision than the proxy has seen")
	flags.StringVar(&c.LeasingPrefix, "experimental-leasing-prefix", "", "ignored with a warning, because etcd's key leasing repeats writes and serves stale reads")
	flags.BoolVar(&c.LogCalls, "experimental-enable-grpc-logging", false, "log each call with its client, duration and result")
	flags.BoolVar(&c.EnablePprof, "enable-pprof", false, "serve Go's profiles under /debug/pprof/ on --listen-addr")
	flags.BoolVar(&f.debug, "debug", false, "also log the details that are needed only to diagnose a problem")
}

// start runs a proxy until a signal or a failure.
func (f *grpcProxyFlags) start(ctx context.Context, log *slog.Logger) error {
	c := f.config
	c.Log, c.ClientTLS.CipherSuites = log, strings.Join(f.suites, ",")
	if err := settings.CheckOrigins(c.CORS); err != nil {
		return cli.ExitWith(cli.ExitConfig, fmt.Errorf("--cors: %w", err))
	}
	discovered, err := f.discovery.LookUp(ctx, c.MembersFiles.TrustedCAFile, log)
	if err != nil {
		return cli.ExitWith(cli.ExitConfig, err)
	}
	if len(discovered) > 0 {
		c.Endpoints = nil
		for _, e := range discovered {
			c.Endpoints = append(c.Endpoints, e.URL)
		}
	}
	c.VerifyEndpoint = srv.Verifier(discovered)
	for _, e := range c.Endpoints {
		if err := tcpproxy.RefuseOwnAddress(c.ListenAddr, clusterpin.Address(e)); err != nil {
			return cli.ExitWith(cli.ExitConfig, err)
		}
	}
	if c.MembersFiles.InsecureSkipVerify {
		log.Warn("--insecure-skip-tls-verify is set: members' certificates are not verified; use it only for tests")
	}
	p, err := grpcproxy.Start(ctx, c)
	if ctx.Err() != nil {
		return nil // a signal came while the proxy waited for members
	}
	if err != nil {
		return cli.ExitWith(cli.ExitConfig, err)
	}
	notifyReady(log)
	select {
	case <-ctx.Done():
	case err = <-p.Failed():
	}
	began := time.Now()
	p.Stop()
	log.Info("stop listening gRPC proxy client requests", "address", c.ListenAddr, "took", time.Since(began))
	return err
}
