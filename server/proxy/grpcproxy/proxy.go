package grpcproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/server/api/historypb"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

// stopGrace is how long Stop waits for requests in progress.
const stopGrace = 5 * time.Second

// leasingIgnored is the warning for Config.LeasingPrefix.
const leasingIgnored = "--experimental-leasing-prefix is ignored, so a proxy that still leases keys won't see this proxy's writes: " +
	"stop all such proxies, and remove the flag"

// Proxy is a running proxy.
type Proxy struct {
	config        Config
	membersTLS    func() *tls.Config
	client        *clientv3.Client // connected to the members
	self          *clientv3.Client // connected to this proxy
	monitor       *steering.Monitor
	port          *port
	grpc          *grpc.Server
	web           *http.Server
	metricsServer *http.Server // nil without MetricsAddr
	cache         *cache
	metrics       *metrics
	latest        *latestRevision

	ctx    context.Context // for background work
	cancel context.CancelFunc
	work   sync.WaitGroup
	inner  *clientv3.Client
	failed chan error
}

// Start starts a proxy. With Ordering, it first waits until a member responds or ctx ends.
func Start(ctx context.Context, config Config) (*Proxy, error) {
	if err := config.check(); err != nil {
		return nil, err
	}
	source, err := config.clientTLS()
	if err != nil {
		return nil, err
	}
	membersTLS, err := config.membersTLS()
	if err != nil {
		return nil, err
	}
	p := &Proxy{config: config, membersTLS: membersTLS, latest: &latestRevision{}, cache: newCache(time.Now), failed: make(chan error, 4)}
	p.metrics = newMetrics(p.cache.size)
	p.ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	l, err := net.Listen("tcp", config.ListenAddr)
	if err != nil {
		p.cancel()
		return nil, err
	}
	config.Log.Info("listening for gRPC proxy client requests", "address", config.ListenAddr)
	if config.LeasingPrefix != "" {
		config.Log.Warn(leasingIgnored, "prefix", config.LeasingPrefix)
	}
	var secure *tls.Config
	if source != nil {
		secure = source.Server()
		go tlsfiles.Follow(p.ctx.Done(), func() { source.Files() }) // Stop must not wait for a hung file
	}
	if config.MembersFiles != (MembersFiles{}) {
		go tlsfiles.Follow(p.ctx.Done(), func() { membersTLS() })
	}
	p.monitor = steering.NewMonitor(config.Log)
	p.monitor.Off = config.IgnoreHealth
	p.port = newPort(l, secure, &p.config, p.monitor)
	stopped := context.AfterFunc(ctx, p.cancel) // while Start waits for members
	err = p.open(secure != nil)
	if !stopped() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		p.Stop()
		return nil, err
	}
	config.Log.Info("started gRPC proxy", "address", config.ListenAddr)
	return p, nil
}

// open connects to the members, creates the servers and starts serving.
func (p *Proxy) open(secure bool) (err error) {
	pin := newPin(&p.config, p.membersTLS)
	pin.Lifetime = p.ctx
	if p.client, err = dialMembers(&p.config, p.membersTLS, p.monitor, pin); err != nil {
		return err
	}
	p.work.Go(func() { logOutages(p.ctx, p.config.Log, p.client.ActiveConnection()) })
	if err := p.newGRPC(); err != nil {
		return err
	}
	if p.self, err = p.dialSelf(); err != nil {
		return err
	}
	w := newWeb(p.client, p.self, pin, p.metrics, p.membersTLS)
	p.web = &http.Server{Handler: p.config.origins().Filter(w.handler(p.config.EnablePprof)), ReadHeaderTimeout: handshakeTimeout}
	if err := p.openMetrics(w, secure); err != nil {
		return err
	}
	p.serve("client port", p.port.serve)
	p.serve("gRPC", func() error { return p.grpc.Serve(p.port.grpc) })
	p.serve("HTTP", func() error { return p.web.Serve(p.port.http) })
	if p.config.AutoSync > 0 {
		p.work.Go(func() { follow(p.ctx, &p.config, p.client) })
	}
	return nil
}

// serve runs f in the background. If f returns before the proxy stops, its error is sent to Failed.
func (p *Proxy) serve(what string, f func() error) {
	p.work.Go(func() {
		err := f()
		if p.ctx.Err() == nil {
			p.failed <- fmt.Errorf("%s: %w", what, err)
		}
	})
}

// Failed returns a channel that receives an error if one of the proxy's servers fails.
func (p *Proxy) Failed() <-chan error { return p.failed }

// Addr returns the address that the proxy listens on.
func (p *Proxy) Addr() string { return p.port.listener.Addr().String() }

// layers builds the stack of KV layers that the package comment describes.
func (p *Proxy) layers(bottom *members) (top, uncached keys, err error) {
	var k keys = bottom
	var minimum *latestRevision // nil unless reads are ordered
	if p.config.Ordering {
		if err := p.waitForRevision(k); err != nil {
			return nil, nil, err
		}
		minimum = p.latest
		k = &ordered{k, p.latest, bottom.count}
	}
	n := namespace(p.config.Namespace)
	p.inner = newInner(p.ctx, p.client, k, n)
	if n != "" {
		k = &namespaced{k, n}
	}
	return &cached{keys: k, cache: p.cache, metrics: p.metrics, latest: minimum}, k, nil
}

// waitForRevision waits for a first linearizable read, whose revision becomes the lower bound for ordered reads.
func (p *Proxy) waitForRevision(k keys) error {
	p.config.Log.Info("waiting for linearized read from cluster to recover ordering")
	for {
		_, err := k.Range(p.ctx, &pb.RangeRequest{Key: []byte("_"), KeysOnly: true})
		if err == nil || isDenied(err) { // with authentication, the first response to a client sets the bound
			return nil
		}
		p.config.Log.Warn("ordering recovery failed, retrying in 1s", "error", err.Error())
		select {
		case <-time.After(time.Second):
		case <-p.ctx.Done():
			return p.ctx.Err()
		}
	}
}

// isDenied reports whether a member rejected the caller's credentials or permissions, which shows that the cluster is
// reachable.
func isDenied(err error) bool {
	switch rpctypes.ErrorDesc(err) {
	case rpctypes.ErrorDesc(rpctypes.ErrGRPCUserEmpty), rpctypes.ErrorDesc(rpctypes.ErrGRPCPermissionDenied):
		return true
	}
	return false
}

// newGRPC creates the gRPC server and registers its services.
func (p *Proxy) newGRPC() error {
	conn, n := p.client.ActiveConnection(), namespace(p.config.Namespace)
	bottom := &members{client: pb.NewKVClient(conn), latest: p.latest, count: func() int { return len(p.client.Endpoints()) }}
	top, uncached, err := p.layers(bottom)
	if err != nil {
		return err
	}
	f := &interceptor{metrics: p.metrics, stopping: p.ctx}
	if p.config.LogCalls {
		f.log = p.config.Log
	}
	forward := &forwarder{conn: conn, cache: p.cache, namespaced: p.config.Namespace != ""}
	p.grpc = grpc.NewServer(append(p.options(), grpc.UnaryInterceptor(f.unary), grpc.StreamInterceptor(f.stream), grpc.UnknownServiceHandler(forward.handle))...)
	pb.RegisterKVServer(p.grpc, kvServer{keys: top})
	pb.RegisterWatchServer(p.grpc, watchServer{hub: &watchHub{
		ctx: p.ctx, client: pb.NewWatchClient(conn), keys: uncached, namespace: n, latest: p.latest, metrics: p.metrics, upstreams: map[caller]*watchUpstream{},
	}})
	var leases pb.LeaseServer = &leaseServer{
		client: pb.NewLeaseClient(conn), cache: p.cache, latest: p.latest,
		renewals: &renewalHub{ctx: p.ctx, client: pb.NewLeaseClient(conn), upstreams: map[caller]*renewalUpstream{}},
	}
	if n != "" {
		leases = newNamespacedLeases(leases, n)
	}
	pb.RegisterLeaseServer(p.grpc, leases)
	v3lockpb.RegisterLockServer(p.grpc, &lockServer{client: v3lockpb.NewLockClient(conn), namespace: n, cache: p.cache})
	v3electionpb.RegisterElectionServer(p.grpc, &electionServer{client: v3electionpb.NewElectionClient(conn), namespace: n, cache: p.cache})
	historypb.RegisterHistoryServer(p.grpc, &historyServer{client: historypb.NewHistoryClient(conn), members: bottom, namespace: n})
	registerCluster(p.grpc, &clusterServer{members: pb.NewClusterClient(conn), advertise: p.config.AdvertiseURL, resolver: p.startResolver()})
	return nil
}

// startResolver starts the discovery of other proxies. It returns nil without ResolverPrefix.
func (p *Proxy) startResolver() *resolver {
	c := &p.config
	if c.ResolverPrefix == "" {
		return nil
	}
	r := &resolver{client: p.inner, prefix: c.ResolverPrefix, advertise: c.AdvertiseURL, ttl: c.ResolverTTL, log: c.Log}
	p.work.Go(func() { r.run(p.ctx) })
	return r
}

// requestOverhead is the allowance for encoding overhead in the size limit of requests.
const requestOverhead = 512 << 10

func (p *Proxy) options() []grpc.ServerOption {
	c := &p.config
	out := []grpc.ServerOption{
		grpc.MaxRecvMsgSize(max(4<<20, c.SendBytesMax+requestOverhead)),
		grpc.ConnectionTimeout(handshakeTimeout),
	}
	if c.MaxConcurrentStreams <= math.MaxInt32 { // stream IDs run out before a higher limit, which OkHttp reads as negative
		out = append(out, grpc.MaxConcurrentStreams(c.MaxConcurrentStreams))
	}
	if c.KeepAliveMinTime > 0 {
		out = append(out, grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: c.KeepAliveMinTime}))
	}
	if c.KeepAliveInterval > 0 || c.KeepAliveTimeout > 0 {
		out = append(out, grpc.KeepaliveParams(keepalive.ServerParameters{Time: c.KeepAliveInterval, Timeout: c.KeepAliveTimeout}))
	}
	return out
}

// dialSelf connects a client to this proxy through an in-memory pipe, which needs no certificate.
func (p *Proxy) dialSelf() (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints: []string{"http://proxy"}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
				near, far := net.Pipe()
				go p.port.grpc.Give(far)
				return near, nil
			}),
		},
	})
}

// Stop ends all streams, waits for requests in progress, and releases all resources. Clients get an error that makes
// them try another endpoint.
func (p *Proxy) Stop() {
	p.cancel()
	if p.self != nil {
		p.self.Close() // returns only its context's error
	}
	p.port.close()
	p.stopServers()
	p.work.Wait()
	for _, c := range []*clientv3.Client{p.inner, p.client} {
		if c != nil {
			c.Close() // returns only its context's error
		}
	}
}

func (p *Proxy) stopServers() {
	if p.grpc != nil {
		late := time.AfterFunc(stopGrace, p.grpc.Stop)
		p.grpc.GracefulStop()
		late.Stop()
	}
	ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
	defer cancel()
	for _, s := range []*http.Server{p.web, p.metricsServer} {
		if s != nil && errors.Is(s.Shutdown(ctx), context.DeadlineExceeded) {
			s.Close()
		}
	}
}
