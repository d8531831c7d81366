package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/cli/srv"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/proxy/tcpproxy"
)

const gatewayHelp = `Forward TCP connections to the members in round-robin order. Clients need only the
gateway's address, which stays the same when the membership changes. The gateway
does not terminate TLS, so the members' certificates must also be valid for the
gateway's host.

An unreachable endpoint gets no connections and is probed every --retry-delay. With
--discovery-srv, the endpoints and their priorities and weights come from DNS SRV
records, and each endpoint must present a certificate for the domain.

The gateway checks each member's /readyz. While another member is ready, an unready
or hung member gets no connections, and an unready Holdfast member's connections are
closed. If the members require client certificates, set --health-port to the port of
--listen-metrics-urls.

Otherwise a connection stays with its endpoint. To balance individual requests and
reduce the load on members, use "holdfast grpc-proxy".`

const gatewayExample = `  # three members behind one address
  holdfast gateway start --listen-addr 127.0.0.1:23790 --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
  holdfast put greeting hello --endpoints 127.0.0.1:23790

  # members from DNS: the SRV records of _etcd-client-ssl._tcp.example.com
  holdfast gateway start --discovery-srv example.com --trusted-ca-file ca.crt`

const ignoreHealthUsage = "don't check the members' health; use every member that accepts connections"

type gatewayFlags struct {
	ignoreHealth bool
	listen       string
	endpoints    []string
	discovery    conn.DiscoveryFlags
	ca           string
	retryDelay   time.Duration
	healthPort   uint16
}

func newGateway() *cobra.Command {
	cmd := &cobra.Command{Use: "gateway <subcommand>", Short: "Forward TCP connections to the members (TCP proxy)", Long: gatewayHelp, Example: gatewayExample}
	cmd.AddCommand(newGatewayStart())
	return cmd
}

func newGatewayStart() *cobra.Command {
	f := &gatewayFlags{}
	cmd := &cobra.Command{Use: "start", Short: "Start the gateway", Long: gatewayHelp, Example: gatewayExample, Args: cobra.NoArgs}
	cmd.Flags().StringVar(&f.listen, "listen-addr", "127.0.0.1:23790", "HOST:PORT at which clients connect to the proxy")
	cmd.Flags().StringSliceVar(&f.endpoints, "endpoints", []string{"127.0.0.1:2379"}, "comma-separated members to forward connections to")
	f.discovery.Bind(cmd)
	cmd.Flags().StringVar(&f.ca, "trusted-ca-file", "", "CA certificates (PEM) for verifying the endpoints from DNS")
	cmd.Flags().DurationVar(&f.retryDelay, "retry-delay", time.Minute, "delay before a failed endpoint is retried")
	cmd.Flags().Uint16Var(&f.healthPort, "health-port", 0, "port of /readyz on each endpoint's host (0: the endpoint's own port)")
	cmd.Flags().BoolVar(&f.ignoreHealth, "ignore-health", false, ignoreHealthUsage)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		ctx, log, done := startProxy(false)
		defer done()
		return f.start(ctx, log)
	})
	return cmd
}

// startProxy is the common start of both proxies: a context that ends with a signal,
// and a log in the server's format.
func startProxy(debug bool) (ctx context.Context, log *slog.Logger, done func()) {
	level := slog.LevelInfo
	if debug {
		level = slog.LevelDebug
	}
	cli.SurviveClosedOutput()
	lines := logpipe.New(os.Stderr, func(dropped int) {
		log.Warn("dropped log lines because stderr was blocked", "lines", dropped)
	})
	log = server.NewLogger(lines, level)
	setDefaultLog(log)
	log.Info("Running: ", "args", os.Args)
	ctx, stop := cli.UntilSignal(context.Background())
	return ctx, log, func() { stop(); lines.Flush() }
}

func (f *gatewayFlags) start(ctx context.Context, log *slog.Logger) error {
	if f.retryDelay <= 0 {
		return cli.ExitWith(cli.ExitConfig, errors.New("--retry-delay must be >0"))
	}
	discovered, err := f.discovery.LookUp(ctx, f.ca, log)
	if err != nil {
		return cli.ExitWith(cli.ExitConfig, fmt.Errorf("--discovery-srv: %w", err))
	}
	endpoints, err := f.choose(discovered)
	if err != nil {
		return cli.ExitWith(cli.ExitConfig, err)
	}
	for _, e := range endpoints {
		if err := tcpproxy.RefuseOwnAddress(f.listen, e.Address); err != nil {
			return cli.ExitWith(cli.ExitConfig, err)
		}
	}
	if err := f.checkHealthPort(endpoints); err != nil {
		return cli.ExitWith(cli.ExitConfig, err)
	}
	l, err := net.Listen("tcp", f.listen)
	if err != nil {
		return cli.ExitWith(cli.ExitConfig, err)
	}
	proxy := &tcpproxy.Proxy{Listener: l, Endpoints: endpoints, RetryDelay: f.retryDelay, HealthPort: f.healthPort, Log: log}
	proxy.IgnoreHealth = f.ignoreHealth
	proxy.VerifyEndpoint = srv.Verifier(discovered)
	notifyReady(log) // connections that come before Run wait in the listener's backlog
	err = proxy.Run(ctx)
	log.Info("stopped the gateway", "address", f.listen)
	return err
}

// choose returns the endpoints from DNS, or those of --endpoints if there are none.
func (f *gatewayFlags) choose(discovered []srv.Endpoint) (out []tcpproxy.Endpoint, err error) {
	for _, e := range discovered {
		out = append(out, tcpproxy.Endpoint{Address: e.Host, Priority: e.Priority, Weight: e.Weight})
	}
	if len(out) > 0 {
		return out, nil
	}
	for _, e := range f.endpoints {
		address := clusterpin.Address(e)
		if _, _, err := net.SplitHostPort(address); err != nil {
			return nil, fmt.Errorf("error parsing endpoint %q: %w", e, err)
		}
		out = append(out, tcpproxy.Endpoint{Address: address})
	}
	if len(out) == 0 {
		return nil, errors.New("no endpoints found")
	}
	return out, nil
}

// checkHealthPort refuses a port at which one member's health would stand for another's.
func (f *gatewayFlags) checkHealthPort(endpoints []tcpproxy.Endpoint) error {
	onHost := map[string]string{}
	for _, e := range endpoints {
		host, _, err := net.SplitHostPort(e.Address)
		if f.healthPort == 0 || err != nil {
			continue
		}
		if other, found := onHost[host]; found && other != e.Address {
			return fmt.Errorf("--health-port can't tell %s from %s, because they share a host; give each member its own address, or remove the flag", other, e.Address)
		}
		onHost[host] = e.Address
	}
	return nil
}
